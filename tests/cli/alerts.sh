# shellcheck shell=sh
# The example alerts fire for the one of two clusters that has the fault, with a severity and a summary.
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

if ! command -v promtool >/dev/null; then
	[ -z "${NO_SKIP:-}" ] || die "promtool is not installed"
	echo "NOT TESTED: the alerts, without promtool"
	exit 0
fi
rules=$tests/../docs/examples/hactl-alerts.yaml

# A series and its value, every 5 minutes until the third day. promtool's clock starts in 1970.
healthy() {
	sed "s/{/{cluster=\"$1\",/; s/,}/}/" <<-'END'
		hactl_cluster_info{} 1x600
		hactl_endpoint_up{} 1x600
		hactl_etcd_survives{} 1x600
		hactl_etcd_survives_known{} 1x600
		hactl_etcd_size_bytes{node="m1"} 10x600
		hactl_etcd_quota_bytes{node="m1"} 100x600
		hactl_etcd_snapshot_seconds{} 0x600
		hactl_maintenance_success_seconds{node="m1",task="snapshots"} 0+300x600
		hactl_maintenance_failing{node="m1",task="snapshots"} 0x600
		hactl_certificate_expiry_seconds{node="m1"} 9000000x600
		hactl_problem{code="a",risk="1"} 1x600
	END
	echo "node_textfile_mtime_seconds{file=\"$1-hactl.prom\"} 0+300x600"
}
# fires EDIT [ALERT LABELS SUMMARY]: only this one, if the sed script has changed the series of prod, or with ALL those of both.
fires() {
	printf '%s\n' '- interval: 5m' '  input_series:'
	{ healthy prod | sed "$1" && healthy staging | sed "${ALL:+$1}"; } | while read -r series values; do
		echo "  - {series: '$series', values: '$values'}"
	done
	echo "  promql_expr_test: [{expr: 'count(ALERTS) or vector(0)', eval_time: 50h, exp_samples: [{labels: '{}', value: $(($# > 1))}]}]"
	[ $# = 1 ] ||
		echo "  alert_rule_test: [{alertname: $2, eval_time: 50h, exp_alerts: [{exp_labels: {$3}, exp_annotations: {summary: \"$4\"}}]}]"
}
warning='cluster: prod, severity: warning' critical='cluster: prod, severity: critical'
{
	printf '%s\n' "rule_files: ['$rules']" 'evaluation_interval: 30m' tests:
	fires ''
	fires '/endpoint_up/s/ 1x/ 0x/' KubernetesEndpointDown "$critical" 'The API of prod does not answer'
	fires '/survives{/s/ 1x/ 0x/' EtcdSurvivesNoFailure "$critical" 'The etcd of prod cannot lose a member'
	fires '/survives/s/ 1x/ 0x/'
	fires '/size_bytes/s/ 10x/ 90x/' EtcdAlmostFull "$warning, node: m1" 'The etcd of prod has used over 80 % of its quota'
	fires '/success/d' SnapshotIsOld "$warning" 'The last snapshot of prod is over two days old'
	fires '/success/d; /snapshot_seconds/d' SnapshotIsMissing "$warning" 'Nothing saves snapshots of prod'
	fires '/failing/s/ 0x/ 1x/' MaintenanceFails "$warning, node: m1, task: snapshots" 'Maintenance (snapshots) fails on m1 of prod'
	fires '/expiry/s/ 9000000x/ 900000x/' CertificateExpires "$critical, node: m1" 'A certificate of prod expires within 14 days'
	fires 's/risk="1"/risk="0"/' ClusterProblem "$warning, code: a, risk: '0'" "prod has the problem a; run 'hactl status'"
	fires 's/x600/x100/' StatusIsMissing "$warning" "hactl's metrics of prod are missing"
	ALL=yes fires d StatusIsMissing 'severity: warning' "hactl's metrics of all clusters are missing"
	fires '/mtime/s/+300//' StatusIsOld 'file: prod-hactl.prom, severity: warning' 'prod-hactl.prom is over 10 minutes old'
} >test.yaml
promtool test rules test.yaml >said 2>&1 || die "$(cat said)"
