# Completion, as the shells themselves offer it. zsh and fish need not be there.
. "$(dirname "$0")/lib.sh"

hactl completion bash >hactl.bash
cat >hactl.yaml <<'EOF'
apiVersion: hactl/v1
kind: Cluster
endpoint: 192.0.2.9
controlPlane:
  - {name: alpha, address: 192.0.2.11}
  - {name: beta, address: 192.0.2.12}
  - {name: gamma, address: 192.0.2.13}
EOF
sed 's/alpha/delta/' hactl.yaml >other.yaml

# offers "REPLIES" WORD... : what completion makes of the last word.
cat >ask.bash <<'EOF'
compopt() { [ "$2" != default ] || COMPREPLY=(files); }
. ./hactl.bash
COMP_WORDS=("$@")
COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
COMP_WORDS[0]=$HACTL
_hactl
echo "${COMPREPLY[*]}"
EOF
export HACTL
offers() {
	want=$1
	shift
	prints "$want" bash ask.bash "$@"
}

offers 'document' hactl docu
offers 'document' hactl help docu
offers 'bash' hactl completion ba
offers 'config-man' hactl document config-
offers '--config=' hactl join --conf
offers 'man' hactl document ma
offers 'files' hactl join --config hactl
offers 'files' hactl join --config = hactl
offers 'files' hactl exec m1 -- l
offers '' hactl nonsense x
offers 'alpha' hactl join al
offers 'delta beta gamma' hactl join --config = other.yaml ''
offers 'delta' hactl -c other.yaml taint --remove d
offers 'alpha' hactl --output json join --control-plane al
offers 'delta' hactl join -c '"$PWD/other.yaml"' d
offers '' hactl join -c '$(echo other.yaml)' d
offers 'delta' hactl join -cother.yaml d
offers 'json' hactl join --output = j
offers 'init' hactl config in
offers '' hactl preflight ''
offers 'pod-token pods' hactl upgrade --skip-proof pod
offers 'old-keys' hactl keys rotate all --skip-proof=o
offers 'keepalived kubeadm' hactl config render k
offers 'keepalived kubeadm' hactl config render -c none.yaml k
offers 'alpha beta gamma' hactl config render kubeadm ''
offers 'alpha beta gamma' hactl apply --rejoin =
offers '--yes' hactl apply --ye
offers '--dry-run' hactl apply --yes --dr
offers 'beta' hactl replace alpha b
offers 'beta' hactl drill --node b

mkdir bin
ln -s "$HACTL" bin/hactl
export HOME=$PWD
prints alpha env 'HACTL=~/bin/hactl' bash ask.bash hactl join al
has_shell() {
	! command -v "$1" >/dev/null || return 0
	[ -z "${NO_SKIP:-}" ] || die "$1 is not installed"
	echo "NOT TESTED: $1 is not installed"
	return 1
}

# ---- fish
if has_shell fish; then
	hactl completion fish >hactl.fish
	fish_offers() { prints "$1" env PATH="$PWD/bin:$PATH" fish --no-config -c "source hactl.fish; complete -C '$2' | cut -f 1 | paste -s -d ' '"; }
	fish_offers 'alpha' 'hactl join al'
	fish_offers 'alpha' '~/bin/hactl join al'
	fish_offers '--output=json' 'hactl join --output=j'
	fish_offers '--config=other.yaml' 'hactl join --config=oth'
	fish_offers 'beta delta gamma' 'hactl join --config=other.yaml '
fi

# ---- zsh, on a terminal: what a tab makes of the line
if has_shell zsh; then
	hactl completion zsh >hactl.zsh
	cat >type.zsh <<'EOF'
zmodload zsh/zpty
zpty shell zsh -f -i
zpty -w shell "PS1= PATH=$PWD/bin:$PATH; autoload -U compinit; compinit -C -d $PWD/dump; . ./hactl.zsh; print rea''dy"
zpty -r shell line '*ready*'
zpty -w -n shell "$1"$'\t\C-aprint -r "<\C-e>"\n'
zpty -r shell line $'*\n<*>*'
line=${${line##*$'\n'<}%%>*}
print -r -- "$line"
EOF
	zsh_makes() { prints "$1" timeout "$PATIENCE" zsh -f type.zsh "$2"; }
	zsh_makes 'hactl join alpha' 'hactl join al'
	zsh_makes '~/bin/hactl join alpha' '~/bin/hactl join al'
	zsh_makes 'hactl join --output=json' 'hactl join --output=j'
	zsh_makes 'hactl join --config=other.yaml' 'hactl join --config=oth'
	zsh_makes 'hactl join --timeout=' 'hactl join --timeo'
fi
