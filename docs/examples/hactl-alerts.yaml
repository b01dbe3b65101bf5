# Alert rules for Prometheus. Let node_exporter's textfile collector read the output of
# 'hactl status -o prometheus', written every minute by a systemd timer or cron, in one file for each cluster:
#   cd /var/lib/node_exporter && { hactl status -o prometheus --cluster-label -c /etc/hactl/prod/hactl.yaml >hactl.new; [ -s hactl.new ] && mv hactl.new hactl.prom; }
# Other clusters need other file names, such as staging-hactl.new and staging-hactl.prom.
groups:
  - name: hactl
    rules:
      - alert: KubernetesEndpointDown
        expr: hactl_endpoint_up == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The API of {{ $labels.cluster }} does not answer"}
      - alert: EtcdSurvivesNoFailure
        expr: hactl_etcd_survives < 1 and hactl_etcd_survives_known == 1
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "The etcd of {{ $labels.cluster }} cannot lose a member"}
      - alert: EtcdAlmostFull
        expr: hactl_etcd_size_bytes > 0.8 * hactl_etcd_quota_bytes
        labels: {severity: warning}
        annotations: {summary: "The etcd of {{ $labels.cluster }} has used over 80 % of its quota"}
      - alert: SnapshotIsOld # without maintenance.snapshots, if the same user runs 'hactl etcd snapshot' every day
        expr: time() - hactl_etcd_snapshot_seconds > 2 * 86400 unless on (cluster) hactl_maintenance_success_seconds{task="snapshots"}
        labels: {severity: warning}
        annotations: {summary: "The last snapshot of {{ $labels.cluster }} is over two days old"}
      - alert: SnapshotIsMissing
        expr: hactl_cluster_info unless on (cluster) (hactl_etcd_snapshot_seconds or hactl_maintenance_success_seconds{task="snapshots"})
        for: 2d
        labels: {severity: warning}
        annotations: {summary: "Nothing saves snapshots of {{ $labels.cluster }}"}
      - alert: MaintenanceFails # or is overdue; the tasks are certificates, etcd, snapshots and copy, also for hosted clusters
        expr: hactl_maintenance_failing == 1
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "Maintenance ({{ $labels.task }}) fails on {{ $labels.node }} of {{ $labels.cluster }}"}
      - alert: CertificateExpires # with a short certificateValidityPeriod, rely on ClusterProblem instead
        expr: (hactl_certificate_expiry_seconds or hactl_hosted_certificate_expiry_seconds) - time() < 14 * 86400
        labels: {severity: critical}
        annotations: {summary: "A certificate of {{ $labels.cluster }} expires within 14 days"}
      - alert: ClusterProblem
        expr: hactl_problem{risk="0"} == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.cluster }} has the problem {{ $labels.code }}; run 'hactl status'"}
      - alert: StatusIsMissing # for each cluster that had metrics within a week, or if there are none at all
        expr: group by (cluster) (last_over_time(hactl_endpoint_up[7d])) unless on (cluster) hactl_endpoint_up or absent_over_time(hactl_endpoint_up[7d])
        for: 10m
        labels: {severity: warning}
        annotations: {summary: 'hactl''s metrics of {{ or $labels.cluster "all clusters" }} are missing'}
      - alert: StatusIsOld
        expr: time() - node_textfile_mtime_seconds{file=~".*hactl.prom"} > 600
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.file }} is over 10 minutes old"}
