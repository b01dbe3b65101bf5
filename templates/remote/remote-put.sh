# Installs the files of a tar stream on stdin, all or none.
# In: hactl_files (a line "SHA256 MODE PATH" for each), hactl_roots (the topmost of their
# directories, one per line, with a slash at the end). The stream contains ROOT/REST as
# ROOT/.hactl.$hactl_nonce/REST.
# Prints "changed NUMBER" for each file that it replaced or created.
# Starting processes costs most here. Each tool therefore runs once for all files, tar creates the
# directories, and new directories move with their content.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
LC_ALL=C
export PATH LC_ALL
umask 077
set -f
# Lists have one item per line, and split into words if unquoted.
IFS='
'
nl=$IFS
fresh=.hactl.$hactl_nonce
dirs="" there="" there_sums="" open="" private="" made="" stages="" nears="" bases="" items="" changed=""
staged="" staged_sums="" old="" olds="" begun=""

fail() {
	printf '%s\n' "$*" >&2
	exit 1
}

# Restores the old version of each file that was moved, or deletes it if there was none.
undo() {
	# shellcheck disable=SC2086 # a list
	set -- $staged
	for file in $changed; do
		path=${file#* } place=$1
		before=${path%/*}/$fresh.old/${path##*/}
		shift
		if [ -e "$place" ]; then
			continue
		elif [ -e "$before" ] || [ -L "$before" ]; then
			mv -f "$before" "$path"
		else
			rm -f "$path"
		fi
	done
}

clean() {
	[ "$1" = 0 ] || [ -z "$begun" ] || undo
	# shellcheck disable=SC2086 # lists
	[ -z "$stages" ] || rm -rf $stages
	# shellcheck disable=SC2086
	[ "$1" = 0 ] || [ -z "$made" ] || rmdir $made 2>/dev/null
}

finish() {
	status=$?
	trap '' HUP INT TERM PIPE
	clean "$status"
	printf '\n%s %d\n' "$hactl_nonce" "$status" >&2
	printf '\n%s %d\n' "$hactl_nonce" "$status"
}

# has LIST ITEM
has() {
	case "$nl$1" in *"$nl$2$nl"*) return 0 ;; esac
	return 1
}

read_list() {
	for file in $hactl_files; do
		path=${file#* * } dir=${file#* * }
		dir=${dir%/*}
		[ ! -d "$path" ] || fail "'$path' is a directory"
		has "$dirs" "$dir/" || dirs="$dirs$dir/$nl"
		if [ -f "$path" ] && [ ! -L "$path" ] && [ -O "$path" ]; then
			there="$there$path$nl"
			there_sums="$there_sums${file%% *}  $path$nl"
		fi
	done
}

# Sets modes and result, with a line for each of $there: its mode, and the output of sha256sum.
look() {
	[ -n "$there" ] || return 0
	# shellcheck disable=SC2086
	modes=$(stat -c %a $there) || modes=
	result=$(sha256sum -c 2>/dev/null <<-END
		${there_sums%"$nl"}
	END
	)
}

# root_of DIR: sets root to the root that contains DIR, or to DIR.
root_of() {
	for root in $hactl_roots; do
		root=${root%/}
		case $1/ in "$root"/*) return ;; esac
	done
	root=$1
}

# find_base DIR: sets base to the existing directory that new files in DIR move to, and top to the
# new directory in it, if any. Roots count as existing, because tar creates them.
find_base() {
	root_of "$1"
	base=$1 top=
	while [ "$base" != "$root" ] && [ ! -d "$base" ]; do
		top=$base base=${base%/*}
	done
}

# add_changed SUM NUMBER PATH
add_changed() {
	find_base "${3%/*}"
	has "$bases" "$base/" || bases="$bases$base/$nl"
	has "$items" "${top:-$3}" || items="$items${top:-$3}$nl"
	changed="$changed$2 $3$nl"
	staged="$staged$base/$fresh/${3#"$base"/}$nl"
	staged_sums="$staged_sums$1  $base/$fresh/${3#"$base"/}$nl"
}

choose() {
	look
	n=0
	# shellcheck disable=SC2086
	set -- $modes
	for file in $hactl_files; do
		n=$((n + 1))
		path=${file#* * } mode=${file#* }
		mode=${mode%% *}
		if has "$there" "$path"; then
			got=${result%%"$nl"*} result=${result#*"$nl"}
			access=${1:-}
			[ $# = 0 ] || shift
			case $access$got in "$mode/"*': OK') continue ;; esac
		fi
		add_changed "${file%% *}" "$n" "$path"
	done
}

# plan_dir DIR: adds DIR and its missing parents to $open or $private, topmost first.
plan_dir() {
	[ -n "$1" ] && [ ! -d "$1" ] || return 0
	! has "$open$private" "$1" || return 0
	plan_dir "${1%/*}"
	parent=${1%/*}
	if has "$open" "$parent"; then
		access=drwxr-x
	elif has "$private" "$parent"; then
		access=drwx------
	else
		access=$(ls -ld "${parent:-/}/.")
	fi
	case $access in
	drwx------*) private="$private$1$nl" ;;
	*) open="$open$1$nl" ;;
	esac
	made="$1$nl$made"
}

# GNU tar 1.34 does not print why it cannot create a directory, only "Cannot open: No such file".
explain() {
	for dir in $stages; do
		why=$(mkdir -p "$dir" 2>&1) || fail "$why"
	done
	fail "the files could not be unpacked beside their places"
}

# Unpacks new files below ROOT to ROOT/$fresh, and moves the others to $fresh in their base. That
# may be another file system, and a rename is atomic only within one.
unpack() {
	for dir in $dirs; do
		plan_dir "${dir%/}"
	done
	for root in $hactl_roots; do
		stages="$stages${root%/}/$fresh$nl"
	done
	tar -x -p -m -f - -C / || explain
	for base in $bases; do
		has "$stages" "$base$fresh" || nears="$nears$base$nl"
	done
	[ -z "$nears" ] || bring_near
	[ -z "$open" ] || open_dirs
}

# shellcheck disable=SC2086
bring_near() {
	for base in $nears; do
		stages="$stages$base$fresh$nl"
		set -- "$@" "$base$fresh"
	done
	mkdir -m 700 "$@" || fail "a directory cannot be made"
	for base in $nears; do
		root_of "${base%/}"
		set --
		for item in $items; do
			[ "${item%/*}/" != "$base" ] || set -- "$@" "$root/$fresh/${item#"$root"/}"
		done
		mv -f "$@" "$base$fresh" || fail "files cannot be laid beside their places in '$base'"
	done
}

# tar created them with mode 700.
open_dirs() {
	set --
	for dir in $open; do
		find_base "$dir"
		[ -z "$top" ] || dir=$base/$fresh/${dir#"$base"/}
		set -- "$@" "$dir"
	done
	chmod 755 "$@" || fail "a directory cannot be opened"
}

verify() {
	# shellcheck disable=SC2086
	set -- $changed
	result=$(sha256sum -c 2>/dev/null <<-END
		${staged_sums%"$nl"}
	END
	) && return
	for got in $result; do
		case $got in *': OK') shift ;; *) break ;; esac
	done
	fail "'${1#* }' arrived with another SHA-256: try again"
}

# shellcheck disable=SC2086
keep_old() {
	set --
	for item in $items; do
		if [ -e "$item" ] || [ -L "$item" ]; then
			old="$old$item$nl"
			has "$olds" "${item%/*}/$fresh.old" || olds="$olds${item%/*}/$fresh.old$nl"
		fi
	done
	[ -n "$old" ] || return 0
	stages="$stages$olds"
	mkdir $olds || fail "a directory cannot be made"
	for dir in $olds; do
		set --
		for item in $old; do
			[ "${item%/*}" != "${dir%/*}" ] || set -- "$@" "$item"
		done
		ln "$@" "$dir" 2>/dev/null || cp -p -P -f "$@" "$dir" || fail "files in '${dir%/*}' cannot be kept aside"
	done
}

replace() {
	set --
	for item in $items; do
		[ "${item%/*}/" != "$base" ] || set -- "$@" "$base$fresh/${item##*/}"
	done
	mv -f "$@" "$base" || fail "files in '$base' cannot be replaced"
}

trap finish EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 141' PIPE
trap 'exit 143' TERM
printf '\n%s\n' "$hactl_nonce"
printf '\n%s\n' "$hactl_nonce" >&2

for tool in tar sha256sum stat; do
	command -v "$tool" >/dev/null || fail "'$tool' is missing: install it"
done
read_list
choose
[ -n "$changed" ] || exit 0
unpack
verify
# shellcheck disable=SC2086
sync -d $staged 2>/dev/null
keep_old
begun=yes
for base in $bases; do
	replace
done
for file in $changed; do
	printf 'changed %d\n' "${file%% *}"
done
