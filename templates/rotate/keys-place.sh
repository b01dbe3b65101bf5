# shellcheck shell=sh disable=SC2154,SC2030,SC2031
# Replaces a node's keys and certificates, and restarts what reads them. This is a job. A file keeps its owner and mode.
# In: files (lines of BASE64:PATH; without a text, the file is deleted), and pods-restart.sh as the function 'restart'.
# $pending exists from before the first change until after the restart.
set -eu
umask 077
pending=$pki/hactl-restart

# each FUNCTION: calls it with text and file.
each() { printf %s "$files" | while IFS=: read -r text file; do "$1" || exit; done; }
decode() { printf %s "$text" | base64 -d; }
stage() { [ -z "$text" ] || { decode >/dev/null && decode | file_stage "$file"; }; }
discard() { rm -f "$(file_next "$file")"; }
place() { if [ "$text" ]; then file_commit "$file"; else rm -f "$(readlink -m "$file")"; fi; }

{ each stage && echo yes >>"$pending" && sync -d "$pending"; } || { each discard; exit 1; }
trap 'systemctl start kubelet 9>&-' EXIT
systemctl stop kubelet
each place
sync -d "$pki"
restart
rm "$pending"
