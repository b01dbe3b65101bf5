# shellcheck shell=sh
# kubeadm's commands and flags name their counterparts, which exist, and hide nothing that hactl accepts.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

secret=q7w8e9.z1x2c3v4b5n6m7a8
# ends STATUS TEXT ARGUMENT...
ends() {
	want=$1 text=$2 status=0
	shift 2
	hactl "$@" >out 2>&1 || status=$?
	if [ "$status" != "$want" ] || ! grep -qF -- "$text" out || grep -qF "$secret" out; then
		die "$*: exit $status: $(cat out)"
	fi
}
cluster() { printf 'apiVersion: hactl/v1\nkind: Cluster\nendpoint: 192.0.2.9\ncontrolPlane: [{name: %s, address: 192.0.2.11}]\n' "$1"; }

fails 2 "hactl: init: '--pod-network-cidr' is kubeadm's flag; set 'podSubnet: CIDR' in hactl.yaml
hactl: init: '--node-name' is kubeadm's flag; set the node's 'name: NAME' in hactl.yaml" \
	hactl init --pod-network-cidr 10.244.0.0/16 --dry-run --node-name=m1
ends 2 "'hactl join NODE'" join '[fd00::9]:6443' --token $secret --control-plane --certificate-key=$secret
ends 2 "'hactl join' creates a token" join --log-file --token=$secret
ends 2 "'hactl join --print'" token create $secret --print-join-command
ends 2 "'hactl join --print'" token create --help
ends 2 "'hactl remove NODE'" reset -f
ends 2 "'hactl remove NODE'" reset m2 --yes-destroy kubernetes
ends 2 "'hactl certs renew --all'" -c missing.yaml certs renew --within 9d all
ends 2 "--log-file -" init --v=5
for line in 'init -v 5' 'init -v5' 'join m2 --v 10' 'upgrade -v 5 v1.36.2'; do eval "ends 2 '--log-file -' $line"; done
ends 2 "'hactl join --control-plane'" join --experimental-control-plane
ends 2 "--kubeadm-config FILE" config init --config kubeadm.yaml
ends 2 "'hactl upgrade --install VERSION --dry-run'" upgrade plan -o json
hactl upgrade plan -o json 2>errors | jq -e .error.kind >out || die "no error in JSON"

# Each row of the page, typed as it stands: hactl gives its advice, or takes the words.
hactl document from-kubeadm >page.md
every_nth 4 /usr/bin/python3 - <<'END'
import os, re, subprocess

def hactl(line):
    return subprocess.run([os.environ["HACTL"], *line.split()], stdin=subprocess.DEVNULL, capture_output=True, text=True)

def code(cell):
    return re.findall("`(.*?)`", cell)

rows = [line[2:-3].split(" | ") for line in open("page.md") if line.startswith("| `")]
assert len(rows) > 50
nth = int(os.environ["EVERY_NTH"])
for words, *after, advice in rows[int(os.environ["SEED"]) % nth::nth]:
    for quoted in code(advice):
        assert re.match(r"hactl |kubeadm\.\w+$|[\w.]+: \S+$", quoted), f"docs.py does not check '{quoted}'"
    for word in code(words):
        line = f"{(code(after[0]) or ['init'])[0]} {word}" if after else word
        if advice.replace("`", "'") not in hactl(line).stderr:
            usage = hactl(f"{line} x --help").stdout
            assert usage and (after or f"Usage: hactl {line} [" in usage), f"no advice for '{line}'"
END
every_nth 4 /usr/bin/python3 "$tests/cli/docs.py" page.md >out 2>&1 || die "$(cat out)"
[ ! -e "$XDG_STATE_HOME" ] || die "a run has begun"

# Nodes and values can have kubeadm's words as names. Each command ends before it connects.
cluster m1 >hactl.yaml
cluster all >all.yaml
ends 2 "'hactl certs renew --all'" certs renew all w9
ends 2 "'w9' is not a node" certs renew all w9 --conf=all.yaml
ends 2 "'w9' is not a node" -c all.yaml certs renew all w9
cluster all | ends 2 "'w9' is not a node" certs renew all w9 -c -
cluster all | ends 2 "'w9' is not a node" certs renew all w9 -c /dev/stdin
ends 2 "'w9' is not a node" exec w9 -- kubectl --kubeconfig admin.conf
cluster "'5'" | ends 2 "'5' is a control-plane node" join -v 5 -c -
cluster phase >hactl.yaml
ends 2 "'phase' is a control-plane node" join phase
rm hactl.yaml
ends 3 plan upgrade -c plan
ends 0 'Usage: hactl upgrade' upgrade plan --help
