# Tests of alerts.yaml. Run them with `promtool test rules alerts_test.yaml`.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: hourly backups from any node raise no alert, even if one fails or nodes restart
    interval: 5m
    input_series:
      # Backups at 1h and 2h, and a restart at 2h30m. The backup at 3h fails.
      - series: synod_backups_total{job="demo", instance="1"}
        values: 0x11 1x11 2x5 stale _x2 0x38 1x11
      # Backups at 4h and 5h, after which this node stays down.
      - series: synod_backups_total{job="demo", instance="2"}
        values: 0x29 stale _x2 0x14 1x11 2x1 stale
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[7h])
        eval_time: 7h
        exp_samples: []

  - name: the alert fires three hours after the last backup, and only a backup ends it
    interval: 5m
    input_series:
      # A backup at 1h, restarts at 2h and 5h, and the next backup at 6h.
      - series: synod_backups_total{job="demo", instance="1"}
        values: 0x11 1x11 stale _x2 0x32 stale _x2 0x8 1x3
      - series: synod_backups_total{job="other", instance="1"}
        values: 0+1x80
    alert_rule_test:
      - {alertname: SynodBackupTooOld, eval_time: 3h50m}
      - {alertname: SynodBackupTooOld, eval_time: 4h, exp_alerts: &tooOld [{
          exp_labels: {job: demo, severity: warning},
          exp_annotations: {
            summary: "demo has no recent backup",
            description: "Check the log of the timer or CronJob that runs \"synod backup\". If there is
              none, schedule backups."}}]}
      - {alertname: SynodBackupTooOld, eval_time: 5h10m, exp_alerts: *tooOld}
      - {alertname: SynodBackupTooOld, eval_time: 5h55m, exp_alerts: *tooOld}
      - {alertname: SynodBackupTooOld, eval_time: 6h}

  - name: a cluster that was never backed up alerts after 90 minutes, even if its nodes then stop
    interval: 5m
    input_series:
      - series: synod_backups_total{job="demo", instance="1"}
        values: 0x20 stale
    alert_rule_test:
      - {alertname: SynodBackupTooOld, eval_time: 85m}
      - {alertname: SynodBackupTooOld, eval_time: 90m, exp_alerts: *tooOld}
      - {alertname: SynodBackupTooOld, eval_time: 12h, exp_alerts: *tooOld}

  - name: lasting overload raises an alert, and a short burst does not
    interval: 15s
    input_series:
      - series: synod_overload_refusals_total{job="demo", instance="lasting"}
        values: 0+150x40
      - series: synod_overload_refusals_total{job="demo", instance="burst"}
        values: 0x4 5000x36
    promql_expr_test:
      - expr: count by (instance) (count_over_time(ALERTS{alertstate="firing"}[10m]))
        eval_time: 10m
        exp_samples: [{labels: '{instance="lasting"}', value: 1}]

  - name: a node that cannot write its log raises an alert until it can again
    interval: 1m
    input_series:
      - series: synod_disk_unwritable{job="demo", instance="failed"}
        values: 0 0 1 1 0
      - series: synod_disk_unwritable{job="demo", instance="healthy"}
        values: 0x4
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{alertname="SynodDiskUnwritable", instance="failed"}', value: 1}]
      - expr: count(ALERTS)
        eval_time: 4m
        exp_samples: []
