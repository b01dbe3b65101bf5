# bundle names its file, as JSON where that was asked for.
. "$(dirname "$0")/lib.sh"

needs_root "bundle cannot read this machine"
three_nodes
[ "${FULL:-}" ] || sed -i '/^workers:/,$d' hactl.yaml
prints b.tar hactl bundle --out b.tar
prints '{"file":"b.tar"}' hactl bundle --out b.tar -o json
tar tf b.tar | grep -q '^m1/report.txt$' || die "no report: $(tar tf b.tar)"
