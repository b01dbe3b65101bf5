# bash completion for hactl, which knows itself what can follow.
_hactl() {
	local word
	COMPREPLY=()
	while IFS=$'\t' read -r word _; do
		case $word in
		:FILE) compopt -o default ;;
		:DIR) compopt -o dirnames ;;
		*=) compopt -o nospace; COMPREPLY+=("$word") ;;
		*) COMPREPLY+=("$word") ;;
		esac
	done < <("${COMP_WORDS[0]/#\~\//$HOME/}" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -F _hactl hactl
