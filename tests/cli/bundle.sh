# bundle names its file, as JSON where that was asked for.
. "$(dirname "$0")/lib.sh"

needs_root "bundle cannot read this machine"
three_nodes
[ "${FULL:-}" ] || sed -i '/^workers:/,$d' hactl.yaml
prints b.tar hactl bundle --out b.tar
prints '{"file":"b.tar"}' hactl bundle --out b.tar -o json
tar tf b.tar | grep -q '^m1/report.txt$' || die "no report: $(tar tf b.tar)"

# A log of an earlier release may have secrets, also across its lines.
logs=$(find "$XDG_STATE_HOME" -name 'bundle-*.log' -printf '%h\n' | head -n 1)
printf '%s\n' DB_PASSWORD=s3cret '- name: API_TOKEN' '  value: s3cret' 'the end' >"$logs/../m1.log"
hactl bundle --out b.tar >said 2>&1 || die "$(cat said)"
tar xOf b.tar m1/kubeadm.log >kept
grep -q 'the end' kept || die "no log: $(cat kept)"
! grep s3cret kept || die "a secret is in the bundle"
