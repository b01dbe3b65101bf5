# shellcheck shell=sh
# Puts back what certs-renew.sh has replaced. The files keep their owners and modes.
cd /run/hactl-certs-before || exit
find . -type f | while IFS= read -r file; do cp "$file" "${file#.}" || exit; done
