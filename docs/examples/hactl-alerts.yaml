# Alert rules for Prometheus. Let node_exporter's textfile collector read the output of
# 'hactl status -o prometheus', written every minute by a systemd timer or cron:
#   cd /var/lib/node_exporter && { hactl status -o prometheus --cluster-label -c /etc/hactl/prod/hactl.yaml >hactl.new; [ -s hactl.new ] && mv hactl.new hactl.prom; }
groups:
  - name: hactl
    rules:
      - alert: KubernetesEndpointDown
        expr: hactl_endpoint_up == 0
        for: 1m
      - alert: EtcdSurvivesNoFailure
        expr: hactl_etcd_survives < 1 and hactl_etcd_survives_known == 1
        for: 5m
      - alert: EtcdAlmostFull
        expr: hactl_etcd_size_bytes > 0.8 * hactl_etcd_quota_bytes
      - alert: SnapshotIsOld # without maintenance.snapshots, if the same user runs 'hactl etcd snapshot' every day
        expr: time() - hactl_etcd_snapshot_seconds > 2 * 86400 unless on (cluster) hactl_maintenance_success_seconds{task="snapshots"}
      - alert: SnapshotIsMissing
        expr: absent(hactl_etcd_snapshot_seconds) and on () absent(hactl_maintenance_success_seconds{task="snapshots"})
        for: 2d
      - alert: MaintenanceFails # or is overdue; the tasks are certificates, etcd, snapshots and copy, also for hosted clusters
        expr: hactl_maintenance_failing == 1
        for: 30m
      - alert: CertificateExpires # with a short certificateValidityPeriod, rely on ClusterProblem instead
        expr: (hactl_certificate_expiry_seconds or hactl_hosted_certificate_expiry_seconds) - time() < 14 * 86400
      - alert: ClusterProblem
        expr: hactl_problem{risk="0"} == 1
        for: 5m
      - alert: StatusIsMissing
        expr: absent(hactl_endpoint_up)
        for: 10m
      - alert: StatusIsOld
        expr: time() - node_textfile_mtime_seconds{file=~".*hactl.prom"} > 600
