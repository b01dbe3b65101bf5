# shellcheck shell=sh
# What 'hactl version' prints, where its commit comes from, which compiler make needs, and that 'make uninstall' undoes 'make install'.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"
top=$tests/..

hactl version >text
prints "hactl $(sed -n 's/^VERSION := //p' "$top/Makefile")" head -n 1 text
grep -Eqx 'commit ([0-9a-f]{12}(-modified)?|unknown)' text || die "no commit: $(cat text)"
prints 5 grep -Ec '^(jansson|libcurl|libssh2|libyaml|openssl) [0-9]+\.[^ ]+$' text
hactl version -o json >data
prints "$(cat text)" jq -r '{hactl: .version, commit} + .libraries | to_entries[] | "\(.key) \(.value)"' data

export GIT_CONFIG_GLOBAL=/dev/null
mkdir -p clone/packaging clone/unpacked
cp "$top/.gitattributes" clone
sed "s/^commit=.*/commit='\$Format"":%H\$'/" "$top/packaging/commit" | install /dev/stdin clone/packaging/commit
prints unknown clone/packaging/commit
(cd clone && git init -q && git add . && git -c user.name=a -c user.email=a@b.invalid commit -qm first)
commit=$(git -C clone rev-parse HEAD | cut -c -12)
prints "$commit" clone/packaging/commit
echo >>clone/.gitattributes
prints "$commit-modified" clone/packaging/commit
git -C clone archive HEAD | tar -xC clone/unpacked
prints "$commit" clone/unpacked/packaging/commit

# A compiler that claims to be the GCC in CLAIM.
# shellcheck disable=SC2016 # the script expands it
printf '#!/bin/sh\nexec %s -U__clang_major__ -U__GNUC__ -D__GNUC__=$CLAIM "$@"\n' "${CC:-cc}" | install /dev/stdin claims
made_with() { CLAIM=$1 MAKEFLAGS='' make -C "$top" B="$work/other" CC="$work/claims" "$2"; }
! made_with 15 all >said 2>&1 || die "an old compiler builds it"
grep -q 'needs GCC 16' said || die "an old compiler: $(cat said)"
! grep '^  CC' said || die "an old compiler is not refused at once"
made_with 16 "$work/other/flags" >said
made_with 15 "$work/other/flags" >said || die "after a build, sudo's older compiler is refused"

mkdir -p built root/usr/bin
for name in hactl hactl.schema.json "$top"/man/*.in; do touch "built/$(basename "$name" .in)"; done
touch root/usr/bin/other
made() { MAKEFLAGS='' make -s -C "$top" -o all B="$work/built" DESTDIR="$work/root" PREFIX=/usr "$@"; }
made install
for file in bin/hactl share/hactl/hactl.schema.json share/man/man5/hactl.yaml.5 share/zsh/site-functions/_hactl; do
	[ -f "root/usr/$file" ] || die "$file is not installed"
done
! made uninstall PREFIX="/usr/bin/other $work/x" 2>/dev/null || die "a PREFIX with a space is split"
made uninstall
prints root/usr/bin/other find root -type f -o -name '*hactl*'
