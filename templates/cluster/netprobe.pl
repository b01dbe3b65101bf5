# Tests whether the network passes the traffic of a cluster. Runs for a few seconds, on all nodes at
# the same time. Listens on unused ports, connects to those of the other nodes, sends them packets
# of protocol 112 (VRRP), and reports who else sends VRRP. Uses only perl-base.
# ARGV: seconds, own address, its interface, ports to listen on, ADDRESS/PORT to connect to, peers
# to send protocol 112 to, a word that marks our packets. Lists are separated by commas. Without
# peers, nothing is sent.
use strict;
use warnings;
use Errno qw(EINPROGRESS EAGAIN EINTR ECONNREFUSED);
use Fcntl qw(F_SETFL O_NONBLOCK);
use Socket qw(:DEFAULT inet_pton inet_ntop pack_sockaddr_in6 unpack_sockaddr_in6 pack_ip_mreq pack_ipv6_mreq
	IPPROTO_IP IPPROTO_IPV6 IP_ADD_MEMBERSHIP IPV6_JOIN_GROUP IPV6_UNICAST_HOPS IP_TTL);

my ($seconds, $own, $interface, $ports, $targets, $peers, $word) = @ARGV;
my $family = $own =~ /:/ ? AF_INET6 : AF_INET;

sub now {	# Time::HiRes is not in perl-base
	open(my $f, '<', '/proc/uptime') or die "/proc/uptime: $!\n";
	return (split ' ', <$f>)[0];
}

sub address {
	my ($host, $port) = @_;
	my $bytes = inet_pton($host =~ /:/ ? AF_INET6 : AF_INET, $host) or return;
	return $host =~ /:/ ? pack_sockaddr_in6($port, $bytes) : pack_sockaddr_in($port, $bytes);
}

my %listeners;	# fileno => socket
my @accepted;	# kept open, so that the client closes first
for my $port (split /,/, $ports) {
	socket(my $s, $family, SOCK_STREAM, 0) or next;
	setsockopt($s, SOL_SOCKET, SO_REUSEADDR, 1);
	fcntl($s, F_SETFL, O_NONBLOCK);
	if (bind($s, address($own, $port)) && listen($s, 128)) {
		$listeners{fileno $s} = $s;
	} else {
		print "net_listen=$port $!\n";
	}
}

# Join VRRP's multicast group, to receive the adverts of others.
my ($raw, %spoke, %heard);
if (socket($raw, $family, SOCK_RAW, 112)) {
	fcntl($raw, F_SETFL, O_NONBLOCK);
	if ($family == AF_INET) {
		setsockopt($raw, IPPROTO_IP, IP_ADD_MEMBERSHIP, pack_ip_mreq(inet_pton(AF_INET, '224.0.0.18'), inet_pton(AF_INET, $own)))
			or print "net_error=no VRRP group: $!\n";
	} else {
		# /sys may belong to another network namespace, and perl-base has no if_nametoindex
		my $request = pack('a16x24', $interface);
		my $index = ioctl($raw, 0x8933, $request) ? unpack('x16i', $request) : 0;	# SIOCGIFINDEX
		setsockopt($raw, IPPROTO_IPV6, IPV6_JOIN_GROUP, pack_ipv6_mreq(inet_pton(AF_INET6, 'ff02::12'), $index))
			or print "net_error=no VRRP group: $!\n";
	}
} else {
	print "net_error=no socket of protocol 112: $!\n";
	undef $raw;
}

# A second socket for sending, because one bound to an address does not receive multicast.
my $sender;
undef $sender unless $raw && socket($sender, $family, SOCK_RAW, 112) && bind($sender, address($own, 0));
if ($sender && $family == AF_INET) { setsockopt($sender, IPPROTO_IP, IP_TTL, 255) }
elsif ($sender) { setsockopt($sender, IPPROTO_IPV6, IPV6_UNICAST_HOPS, 255) }

# Virtual router 0 does not exist, so a running keepalived ignores these packets.
my $probe = pack('C8', 0x31, 0, 0, 0, 0, 0, 0, 0) . "hactl $word";

sub take_packet {
	while (defined(my $from = recv($raw, my $packet, 2048, 0))) {
		my $source = $family == AF_INET ? inet_ntop(AF_INET, (unpack_sockaddr_in($from))[1])
						: inet_ntop(AF_INET6, (unpack_sockaddr_in6($from))[1]);
		# IPv4 packets include their header.
		$packet = substr($packet, (ord($packet) & 15) * 4) if $family == AF_INET;
		next if length($packet) < 8;
		my ($version, $router) = unpack('CC', $packet);
		if ($router == 0) {
			$heard{$source} = 1 if substr($packet, 8) eq "hactl $word";
		} else {
			$spoke{"$source $router " . ($version >> 4)} = 1;
		}
	}
}

my @goals = map { my ($host, $port) = split m{/}; { host => $host, port => $port, result => 'timeout', again => 0 } } split /,/, $targets;

sub try {	# starts to connect, unless it is connecting or connected
	my ($g, $time) = @_;
	return if $g->{done} || $g->{socket} || $time < $g->{again};
	socket(my $s, $g->{host} =~ /:/ ? AF_INET6 : AF_INET, SOCK_STREAM, 0) or return;
	fcntl($s, F_SETFL, O_NONBLOCK);
	setsockopt($s, SOL_SOCKET, SO_LINGER, pack('ii', 1, 0));	# no TIME_WAIT
	if (connect($s, address($g->{host}, $g->{port}))) { fill($g, $s) }
	elsif ($! == EINPROGRESS) { $g->{socket} = $s }
	else { settle($g, $!) }
}

# From struct tcp_info: the state, the segment size, the path's MTU, and the bytes that were acknowledged, with the SYN.
sub state_of { unpack('C x15 L x40 L x56 Q', getsockopt($_[0], 6, 11) // '') }

sub fill {	# sends one packet of full size, which the other kernel acknowledges
	my ($g, $s) = @_;
	@$g{qw(done result full sent)} = (1, 'ok', $s, now());
	send($s, "\0" x ((state_of($s))[1] // 0), 0x4000);	# MSG_NOSIGNAL
}

sub settle {
	my ($g, $error) = @_;
	undef $g->{socket};
	$g->{again} = now() + 0.3;
	$g->{result} = $error == ECONNREFUSED ? 'refused' : "error $error";
}

my ($end, $next) = (now() + $seconds, 0);
while ((my $time = now()) < $end) {
	my ($in, $out) = ('', '');
	try($_, $time) for @goals;
	delete $_->{full} for grep { $_->{full} && ((state_of($_->{full}))[3] // 2) > 1 } @goals;
	if ($sender && $time >= $next) {
		send($sender, $probe, 0, address($_, 0)) for grep { ($_ =~ /:/ ? AF_INET6 : AF_INET) == $family } split /,/, $peers;
		$next = $time + 0.3;
	}
	vec($in, $_, 1) = 1 for keys %listeners;
	vec($in, fileno $raw, 1) = 1 if $raw;
	vec($out, fileno $_->{socket}, 1) = 1 for grep { $_->{socket} } @goals;
	next if select($in, $out, undef, 0.1) <= 0;
	for my $fd (keys %listeners) {
		while (vec($in, $fd, 1) && @accepted < 1000 && accept(my $c, $listeners{$fd})) { push @accepted, $c }
	}
	take_packet() if $raw && vec($in, fileno $raw, 1);
	for my $g (grep { $_->{socket} && vec($out, fileno $_->{socket}, 1) } @goals) {
		my $error = unpack('i', getsockopt($g->{socket}, SOL_SOCKET, SO_ERROR));
		if ($error) { settle($g, $! = $error) } else { fill($g, delete $g->{socket}) }
	}
}
print "net_open=$_->{host} $_->{port} $_->{result}\n" for @goals;
for my $g (grep { $_->{full} } @goals) {
	my ($state, undef, $mtu, $acked) = state_of($g->{full});
	print "net_large=$g->{host} $mtu\n" if $acked <= 1 && $state != 7 && now() > $g->{sent} + 1.5;	# 7: it was reset
}
print "net_heard=$_\n" for keys %heard;
print "net_vrrp=$_\n" for keys %spoke;
print "net_end=1\n";
