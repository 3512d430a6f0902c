# Alerts for Prometheus: list this file under rule_files. What each metric says stands in ../README.md.
groups:
  - name: synod
    rules:
      - alert: SynodNodeDown
        expr: up == 0 and on (job, instance) max_over_time(synod_build_info[1d])
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            The cluster goes on as long as a majority is there. Start the node; if its disk is lost,
            start it with an empty directory, then: synod member replace NODE.
      - alert: SynodNoLeader
        expr: synod_leader == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows of no leader: its clients cannot write"
          description: >-
            A majority of the nodes is down, or the network between them is. synod status says which.
      - alert: SynodNodeDoesNotVote
        expr: synod_votes == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} only learns: it does not help to survive a failure"
          description: >-
            After a wiped disk: synod member replace NODE. A node that was added: synod member add NODE.
      - alert: SynodAlarm
        expr: max by (job, alarm) (synod_alarms) > 0
        labels: {severity: critical}
        annotations:
          summary: "alarm {{ $labels.alarm }}: writes are refused"
          description: >-
            NOSPACE: delete keys and compact, or raise the quota. CORRUPT: replace the node whose copy
            differs. Then: etcdctl alarm disarm.
      - alert: SynodDiskFull
        expr: synod_disk_full > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the disk is full"
          description: >-
            Free space on it, or delete keys and compact. Writes continue while a quorum has space.
      - alert: SynodDiskStalled
        expr: synod_disk_stalled > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a write to the log does not finish, so the node cannot vote"
          description: Check the disk. The node resumes by itself when the write ends.
      - alert: SynodFileDamaged
        expr: increase(synod_damage_found_total[1h]) > 0 or synod_repairing > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found a damaged file"
          description: The node replaces it by itself; its log says when that is done. Check the disk.
      - alert: SynodNodeCatchesUp
        expr: synod_catching_up > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has been catching up for ten minutes"
          description: Do not stop another node. Check this one's disk and its link to the leader.
      - alert: SynodStoresDiffer
        expr: max by (job) (synod_other_stores) > 0
        labels: {severity: critical}
        annotations:
          summary: "a node holds other data than the others"
          description: >-
            synod status says which node to replace. If no majority agrees, writes are refused.
      - alert: SynodCertificateEnds
        expr: synod_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} for its {{ $labels.port }} ends soon"
          description: >-
            synod cert renew FILE makes one that lasts longer. Copy it to its place: no restart is
            needed.
      - alert: SynodStoreNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the quota is used"
          description: Compact, delete keys, or raise the quota, before writes are refused.
      - alert: SynodDiskForgot
        expr: synod_replica_total{what="contradictions"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has seen a disk that lost what was durable"
          description: synod status says which node it is; synod member replace NODE.
      - alert: SynodConnectionsNearlyFull
        expr: synod_client_connections / synod_client_connections_limit > 0.9
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the client connections are in use"
          description: Raise the limit of open files, or find the client that leaks connections.
      - alert: SynodWitnessCannotVote
        expr: synod_witness_can_vote == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the witness cannot vote, so the cluster stops if either machine does"
          description: synod status says why. Check the secret, the network, and the limits of the Cloudflare plan.
      - alert: SynodWritesOnOneDisk
        expr: synod_single_copy_slots > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} may have the only copy of some acknowledged writes"
          description: Bring the other machine back, or save a snapshot with etcdctl.
      - alert: SynodManyElections
        expr: increase(etcd_server_leader_changes_seen_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has followed {{ $value | humanize }} leaders in 15 minutes"
          description: Slow disks or links, or --election is too short for them.
      - alert: SynodNodeFallsBehind
        expr: synod_peer_behind_slots > 10000 and on (job, instance) synod_leads == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.peer }} is {{ $value | humanize }} slots behind the leader"
          description: Look at its disk, its processor and the link to it.
      - alert: SynodSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (rate(synod_fsync_seconds_bucket[5m])))
          > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: one sync of the log in 100 takes {{ $value | humanizeDuration }}"
          description: Each write waits for a majority of the disks. Above a tenth of --election there are elections.
      - alert: SynodRequestsFail
        expr: >-
          sum by (job, instance) (rate(grpc_server_handled_total{grpc_code=~"Unavailable|Internal|DataLoss|DeadlineExceeded"}[5m]))
          / sum by (job, instance) (rate(grpc_server_handled_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the requests fail"
          description: Its log and synod status say why.
      - alert: SynodVersionsDiffer
        expr: count by (job) (count by (job, version, commit) (synod_build_info)) > 1
        for: 1d
        labels: {severity: info}
        annotations:
          summary: "the nodes of {{ $labels.job }} run several versions for a day"
          description: Finish the upgrade.
