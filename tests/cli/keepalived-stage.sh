# A staged keepalived.conf is tested together with the file of somebody else's that includes it.
templates=$(cd "$(dirname "$0")/../../templates" && pwd)
. "$(dirname "$0")/lib.sh"

needs_root "keepalived refuses the scripts of this test"
dir=$work/keepalived
mkdir -p "$dir/conf.d"
command -v keepalived >/dev/null || PATH=$PATH:/usr/sbin:/sbin
interface=$(ip -o link show up 2>/dev/null | sed -n 's/^[0-9]*: \([^:@]*\)[:@].*/\1/p' | grep -v '^lo$' | head -n 1)
if [ -z "$interface" ]; then
	[ -z "${NO_SKIP:-}" ] || die "keepalived takes no loopback interface, and there is no other"
	echo "NOT TESTED: keepalived takes no loopback interface, and there is no other"
	exit 0
fi

# user NAME: somebody's own file with a script of that name
user() {
	cat >"$dir/keepalived.conf" <<-END
		global_defs {
		  enable_script_security
		  script_user root
		}
		vrrp_script $1 {
		  script "$(realpath /bin/true)"
		  interval 3
		}
		vrrp_instance INGRESS {
		  state BACKUP
		  interface $interface
		  virtual_router_id 60
		  priority 100
		  virtual_ipaddress { 10.0.0.8/24 }
		  track_script { $1 }
		}
		include $dir/conf.d/*.conf
	END
}
# stage CONF: as hactl leaves it before the test
stage() {
	cat >"$dir/.keepalived.conf.hactl" <<-END
		$([ "$1" != "$dir/keepalived.conf" ] || printf 'global_defs {\nenable_script_security\nscript_user root\n}')
		vrrp_script hactl_check_apiserver {
		  script "$dir/check_apiserver.sh"
		  interval 1
		  user root
		}
		vrrp_instance hactl {
		  state BACKUP
		  interface $interface
		  virtual_router_id 51
		  priority 100
		  virtual_ipaddress { 10.0.0.9/24 }
		  track_script { hactl_check_apiserver }
		}
	END
	printf '#!/bin/sh\n%s\n' "${notify:-}" >"$dir/.check_apiserver.sh.hactl"
	chmod 755 "$dir/.check_apiserver.sh.hactl"
	dir=$dir conf=$1 sh "$templates/vip/keepalived-stage.sh" >said 2>&1
}

user check_apiserver
stage "$dir/conf.d/hactl.conf" || die "refused beside a script of another name: $(cat said)"
[ -e "$dir/.keepalived.conf.hactl" ] || die "the staged file is gone"
[ ! -e "$dir/.hactl-test" ] || die "the test left its folder"
[ "$(ls "$dir/conf.d")" = "" ] || die "the test put a file into the configuration that is in use"

user hactl_check_apiserver
stage "$dir/conf.d/hactl.conf" && die "accepted, although keepalived would track somebody else's script"
grep -q "keepalived.conf uses names that begin with hactl" said || die "said: $(cat said)"
[ ! -e "$dir/.keepalived.conf.hactl" ] || die "the refused file is still staged"

stage "$dir/keepalived.conf" || die "refused in place of somebody else's: $(cat said)"
notify=notify=/nowhere/follow
stage "$dir/keepalived.conf" && die "accepted with a program that is not there"
grep -q '^/nowhere/follow does not exist' said || die "said: $(cat said)"
printf '#!/bin/sh\n' >follow
chmod 777 follow
notify=notify=$work/follow
stage "$dir/keepalived.conf" && die "accepted with a program that anyone can change"
grep -q "^$work/follow can be changed by other users" said || die "said: $(cat said)"
notify=
user check_apiserver
stage "$work/elsewhere/hactl.conf" || die "refused alone: $(cat said)"
