# fish completion for hactl, which knows itself what can follow.
function __hactl_complete
	set -l words (commandline -opc) (commandline -ct)
	set words[1] (string replace -r -- '^~/' $HOME/ $words[1])
	set -l option (string match -r -- '^--[^=]*=' $words[-1])
	for offer in ($words[1] complete -- $words[2..-1] 2>/dev/null)
		switch $offer
		case :FILE
			__fish_complete_path (string replace -- "$option" '' $words[-1]) | string replace -r '^' -- "$option"
		case :DIR
			__fish_complete_directories (string replace -- "$option" '' $words[-1]) | string replace -r '^' -- "$option"
		case '*'
			echo "$option$offer"
		end
	end
end
complete -c hactl -f -a '(__hactl_complete)'
