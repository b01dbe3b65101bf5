# hactl config init describes the cluster that the user meant.
. "$(dirname "$0")/lib.sh"

# roles ARGUMENT...: prints "controlPlane m1 workers w1"
roles() { hactl config init "$@" | grep -oE '^controlPlane|^workers|\<[mw][0-9]\>' | uniq | xargs; }
meant='controlPlane m1 m2 m3 workers w1 w2 w3'

prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers w1 w2 w3
prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers=w1,w2 w3
prints "$meant" roles --vip 10.0.0.9 m1 m2 m3 --workers w1 --workers w2,w3
prints "$meant" roles --workers w1 w2 w3 --vip 10.0.0.9 m1 m2 m3
fails 2 'hactl: all hosts after --workers are workers; name the control-plane nodes first' \
	hactl config init --vip 10.0.0.9 --workers w1,w2 m1 m2 m3
