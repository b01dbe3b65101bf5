#compdef hactl
# zsh completion for hactl, which knows itself what can follow.
_hactl() {
	local line word
	local -a offers values
	for line in "${(@f)$(${~words[1]} complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)}"; do
		word=${line%%$'\t'*}
		case $word in
		'') ;;
		:FILE) compset -P '--*='; _files ;;
		:DIR) compset -P '--*='; _files -/ ;;
		*=) values+=("${word//:/\\:}:${line#*$'\t'}") ;;
		*) offers+=("${word//:/\\:}:${line#*$'\t'}") ;;
		esac
	done
	compset -P '--*='
	_describe -V hactl offers -- values -S ''
}
if [[ $zsh_eval_context[-1] == loadautofunc ]]; then _hactl "$@"; else compdef _hactl hactl; fi
