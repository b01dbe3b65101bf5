# The command and the test in CONTRIBUTING.md work, and its way through the code exists.
top=$(cd "$(dirname "$0")/../.." && pwd)
. "$(dirname "$0")/lib.sh"

sed -n 's/^| `\([^`]*\/[^`]*\)` | `\([a-z_]*\)` |.*/\1 \2/p' "$top/CONTRIBUTING.md" >way
[ -s way ] || die "no way to kubeadm join in CONTRIBUTING.md"
while read -r file function; do
	grep -Eq "^([a-z].* )?$function\(" "$top/$file" || die "$file does not define $function"
done <way

example() { sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{/^\`\`\`/d;p}" "$top/CONTRIBUTING.md"; }
# Under another name, because a reader may have added the command.
example c | sed s/hello/example/g >hello.c
example sh | sed s/hello/example/g >hello.sh
grep -q cmd_example hello.c && grep -q 'hactl example' hello.sh || die "no example in CONTRIBUTING.md"
sed 's/^static const struct cli_cmd .const commands.*/extern const struct cli_cmd cmd_example;\n&\n\t\&cmd_example,/' "$top/cmd/main.c" >main.c

build=$(dirname "$HACTL")
sanitize=
! nm "$HACTL" | grep -q __asan_init || sanitize='-fsanitize=address,undefined -no-pie'
# shellcheck disable=SC2046,SC2086 # lists of flags
${CC:-cc} -std=gnu23 -D_GNU_SOURCE -Wall -Wextra -Werror $sanitize $(printf -- '-I%s ' "$top"/pkg/*/) -I"$top/cmd" -o hactl main.c hello.c \
	$(cd "$top" && ls cmd/*.c | sed "/main\\.c/d; s|.*|$build/&|; s|c\$|o|") "$build"/*.o "$build/libhactl.a" \
	$(pkg-config --cflags --libs yaml-0.1 libssh2 openssl libcurl jansson) -pthread || die "the example does not compile"
mkdir tests
ln -s "$tests/cli/lib.sh" "$tests/ssh" tests
ln -s "$tests/cli" .
cp hello.sh tests
needs_root "the example cannot run"
HACTL=$work/hactl sh tests/hello.sh || die "the example's test fails"
