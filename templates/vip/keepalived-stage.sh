# Tests staged files with keepalived, together with everything else that it will read.
# In: dir (of the configuration), conf (where hactl's file goes: keepalived.conf, or a file that it
# includes).
set -eu
cd "$dir"
test=$dir/.hactl-test
rm -rf "$test"
trap 'rm -rf "$test"' EXIT
(umask 077 && mkdir "$test")
refuse() {
	rm -f .keepalived.conf.hactl .check_apiserver.sh.hactl
	printf '%s\n' "$@" >&2
	exit 1
}

# Test a copy of the directory, with the new files in place and all paths changed to the copy.
for f in *; do [ ! -e "$f" ] || cp -a "$f" "$test/"; done
cp -p .check_apiserver.sh.hactl "$test/check_apiserver.sh"
main=$test/keepalived.conf ours=$test/keepalived.conf
case $conf in
"$dir/keepalived.conf") ;;
"$dir"/*) ours=$test/${conf#"$dir"/} ;;
*) # included from another directory: test it alone
	main=$test/.alone ours=$test/.alone
	;;
esac
mkdir -p "${ours%/*}"
cp -p .keepalived.conf.hactl "$ours"
[ "$main" != "$test/.alone" ] || grep -q '^global_defs' "$ours" || printf 'global_defs {\nenable_script_security\n}\n' >>"$ours"
find "$test" -type f -name '*.conf' -o -name .alone | while read -r f; do sed -i "s#$dir/#$test/#g" "$f"; done

program=$(sed -n 's/^notify=//p' .check_apiserver.sh.hactl)
[ -z "$program" ] || { [ -f "$program" ] && [ -x "$program" ]; } || refuse "$program does not exist, or cannot be run: vip.notify needs it on each control-plane node"
while [ "$program" ]; do # the file and each directory above it; in /tmp, only the owner can replace a file
	[ -z "$(find -L "$program" -maxdepth 0 \( ! -user root -o -perm /022 ! -perm -1000 \))" ] ||
		refuse "$program can be changed by other users than root, who runs vip.notify"
	program=${program%/*}
done

said=$(keepalived --config-test --use-file="$main" 2>&1) || refuse "keepalived rejects the new configuration:" "$said"
# If two objects have the same name, keepalived silently uses the first.
taken=$(grep -rlE '^[[:space:]]*vrrp_[a-z_]+[[:space:]]+hactl' "$test" --include='*.conf' | grep -Fvx "$ours" | head -n 1)
[ -z "$taken" ] || refuse "$dir/${taken#"$test"/} uses names that begin with hactl, which are taken by the new file: rename them there"
# Print keepalived's warnings about hactl's part.
printf '%s\n' "$said" | grep hactl | sed "s#$test/#$dir/#g" || :
