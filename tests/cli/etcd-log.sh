# Which raft logs etcd 3.7.0 would crash on, and the writes that end that.
# shellcheck disable=SC2015 # 'A && B || die' is meant
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

mkdir -p data/member/snap data/member/wal bin
look() { how=check dir=$PWD/data sh "$templates/upgrade/etcd-log.sh"; }
expect() { said=$(look) && [ "$said" = "$1" ] || die "$2: '$said'"; }
snapshot() { printf '\377\0{"Path":"/0/members","Value":""},{"Path":"%s","ExpireTime":"0001-01-01T00:00:00Z","Value":"%s"}\0' "$2" "$3" >"data/member/snap/$1.snap"; }

printf 'v3\0entries\0' >data/member/wal/0.wal
expect '' 'a young cluster that never had etcd 3.5'
printf '\377PUT\032/0/members/8e9e05c52164694d/attributes\0' >data/member/wal/1.wal
expect old 'a young cluster that had it'
snapshot 02-0003 /1 ''
expect old 'a restored cluster that had it'
snapshot 02-2711 /0/version 3.5.0
expect old 'a raft snapshot of 3.5'
snapshot 03-4e22 /0/version 3.6.0
expect '' 'a later one of 3.6'
rm -r data/member/snap/* data/member/wal
! look 2>/dev/null || die "a log that cannot be read counts as new"

cat >bin/curl <<'END'
#!/bin/sh
echo "$*" >>called
[ "$(cat /dev/fd/3 -)" = CERTKEY ] && [ ! -e refuses ]
END
chmod +x bin/curl
write() { PATH=$PWD/bin:$PATH how=write url=https://127.0.0.1:2379 ca=CA cert=CERT key=KEY entries=2000 sh "$templates/upgrade/etcd-log.sh"; }
write || die "the writes fail"
[ "$(grep -c 'deleterange?\[1-100\]$' called)" = 20 ] && ! grep KEY called || die "$(cat called)"
touch refuses
! write || die "a failure is silent"
