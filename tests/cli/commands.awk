# Prints the commands in Markdown pages, one a line, without their comments: indented blocks, and those fenced as sh.
#   -v heading=TEXT   only below the headings that contain TEXT
#   -v except=REGEX   leaves out each fenced block that matches
FNR == 1 { wanted = heading == ""; fence = "" }
/^ *```/ {
	if (fence != "" && wanted && (except == "" || block !~ except))
		printf "%s", block
	fence = fence == "" ? $1 : ""
	block = ""
	next
}
fence == "" && /^#/ { wanted = heading == "" || index($0, heading) }
fence == "" ? !/^    / : fence !~ /^```(sh|bash|shell)$/ { next }
{
	sub(/^ +/, "")
	sub(/(^| +)# .*/, "")
	command = command $0
	if (sub(/\\$/, "", command) || command == "")
		next
	if (fence != "")
		block = block command "\n"
	else if (wanted)
		print command
	command = ""
}
