#!/bin/sh
# Fails on words that make hactl hard to read, in its texts, comments and documents. CONTRIBUTING.md lists what to
# write instead.
cd "$(dirname "$0")/.." || exit 1
files=$(ls README.md SECURITY.md CONTRIBUTING.md docs/*.md man/* cmd/*.[ch] pkg/*/*/*.[ch] pkg/LAYERS templates/*/* Makefile)
bad() { # shellcheck disable=SC2086 # a list of files
	grep -nE "$@" $files /dev/null
	[ $? = 1 ]
}
status=0
bad -i '\b(somebody|nobody|whoever|anybody|living|anew|heeded?|shall|besides)\b|\b(at work|be had|go(es|ing)? on)\b' || status=1
bad -i '\bbr(oke|oken|eaks?)[ -]off\b|\btak(e|es|en|ing) (it |them )?(apart|away)\b|\bmend(s|ed|ing)?\b' || status=1
bad '\b(is|are) no (node|list|host|file|port|user|version|address|document)\b|: (is|are|does|do|has) (it|the|they) .*\?' || status=1
bad -i '"[^"]*\b(of (its|their) own|(is|are) not there|sorry|simply|easily|successfully|oops|time-outs?|folders?)\b|olour' || status=1
bad '"[^"]*(\b(knows|does not know|telling|just)\b|\btells? (HAProxy|clients|the|it|you)\b)[^"]*"' || status=1
[ $status = 0 ] || echo "words.sh: see CONTRIBUTING.md, Write" >&2
exit $status
