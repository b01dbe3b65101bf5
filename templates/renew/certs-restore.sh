# shellcheck shell=sh
# Puts back what certs-renew.sh has replaced. If a file has changed since, all stay: a key must match its certificate.
kept=/run/hactl-certs-before
[ "$(files_kept)" ] || { echo "$kept has no copies" >&2 && exit 1; }
left=$(files_foreign | head -n 1)
[ -z "$left" ] || { echo "$left has changed since the renewal" >&2 && exit 1; }
left=$(files_restore)
[ -z "$left" ] || { echo "cannot write $left" >&2 && exit 1; }
