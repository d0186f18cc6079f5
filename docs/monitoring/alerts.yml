# Alert rules for Prometheus. Each is made to fire in test/monitoring/alerts.yml.
# Every gateway reports on all servers. So an alert about a server drops `instance`, which names the gateway, and an alert about
# the cluster also drops `server`, which names the leader. Then it fires once, and outlasts the loss of a gateway or a leader.
# A server that is scraped directly has no label `server`, and keeps its `instance`.
groups:
  - name: qdfs
    rules:
      - record: node:qdfs_alarms
        expr: max without (instance) (qdfs_alarms{server!=""}) or qdfs_alarms{server=""}
      - record: node:qdfs_catch_up_behind
        expr: max without (instance) (qdfs_catch_up_behind{server!=""}) or qdfs_catch_up_behind{server=""}
      - record: node:qdfs_free_bytes
        expr: max without (instance) (qdfs_free_bytes{server!=""}) or qdfs_free_bytes{server=""}
      - record: node:qdfs_unrepaired_copies
        expr: max without (instance) (qdfs_unrepaired_copies{server!=""}) or qdfs_unrepaired_copies{server=""}
      - record: node:qdfs_flush_duration_seconds:p99
        expr: |
          max without (instance) (histogram_quantile(0.99, rate(qdfs_flush_duration_seconds_bucket{server!=""}[5m])))
            or histogram_quantile(0.99, rate(qdfs_flush_duration_seconds_bucket{server=""}[5m]))
      - record: cluster:qdfs_stripes
        expr: max without (instance, server) (qdfs_stripes)
      - record: machine:qdfs_machine_up
        expr: max without (instance) (qdfs_machine_up)
      # --- wakes somebody: files cannot be read or written, or the next failure may take them --------------------------
      - alert: QdfsFilesUnavailable
        expr: max without (instance, server) (qdfs_partitions{state=~"unreadable|unwritable"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} of 1,024 partitions are {{ $labels.state }}"
          description: "Run: qdfs doctor"
      - alert: QdfsFilesUnavailableWithoutLeader
        # One SuperNode may be cut off from the DataNodes, so all that report must agree.
        expr: max(qdfs_standby_cluster_available) == 0 and max(qdfs_supernode_leads) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Some or all files cannot be read or written, and no SuperNode leads"
          description: "Run: qdfs doctor"
      - alert: QdfsNoDataNode
        # The alerts that count partitions and DataNodes need a SuperNode, which may be gone, too.
        expr: absent(qdfs_stored_files)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No DataNode reports: no file can be read or written, or Prometheus does not reach them"
          description: "Run: qdfs doctor"
      - alert: QdfsNoRedundancyLeft
        # With W = N, a healthy cluster tolerates no failure either. Its operator knows that.
        expr: max without (instance, server) (qdfs_node_failures_tolerated < 1 and qdfs_cluster_ok == 0)
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "If one more DataNode fails, some files cannot be read or written"
          description: "Run: qdfs doctor"
      - alert: QdfsStripesUnreadable
        expr: cluster:qdfs_stripes{state="unreadable"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Large files cannot be read: {{ $value }} chunks have too few shards within reach"
          description: "Run: qdfs doctor"
      - alert: QdfsBadCopies
        expr: node:qdfs_unrepaired_copies > 0
        for: 1h
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $value }} copies on {{ or $labels.place $labels.instance }} are damaged, missing or outdated, and are not repaired
          description: "Run: qdfs doctor"
      - alert: QdfsDiskFull
        expr: node:qdfs_alarms{kind="disk-full"} > 0
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ or $labels.place $labels.instance }} is full, so it refuses new data"
          description: "Add disks (see docs/operations/scaling.md). Deleted files take up space until they leave the trash (--tombstone-grace)."
      - alert: QdfsDatabaseDamaged
        expr: node:qdfs_alarms{kind="damaged-database"} > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The database of {{ or $labels.place $labels.instance }} is damaged"
          description: "Run: qdfs doctor"
      - alert: QdfsBrokenInto
        expr: node:qdfs_alarms{kind="forged"} > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.place $labels.instance }} was given a forged cluster map: a DataNode is probably compromised"
          description: "Run: qdfs doctor"
      - alert: QdfsFailedOperations
        # Clients try again for some seconds, so they have not seen all of these errors.
        expr: |
          sum(rate(qdfs_operation_duration_seconds_count{outcome=~"QUORUM_UNAVAILABLE|DEADLINE|OUTCOME_UNKNOWN|OVERLOADED|STORAGE_FULL"}[5m]))
            / sum(rate(qdfs_operation_duration_seconds_count[5m])) > 0.01
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the reads and changes fail"
          description: "Run: qdfs doctor"
      # --- can wait until morning ------------------------------------------------------------------------------------------
      - alert: QdfsMachineDown
        expr: machine:qdfs_machine_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The machine {{ $labels.machine }} is down, or none of its servers answers"
          description: "Run: qdfs doctor"
      - alert: QdfsGatewayDown
        # If no gateway answers, QdfsNoDataNode fires instead.
        expr: |
          up{job=~"qdfs.*"} == 0 and on () qdfs_server_scraped
            unless on (instance) (last_over_time(qdfs_s3_machine_info[7d]) and on (machine) machine:qdfs_machine_up == 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The gateway {{ $labels.instance }} is down, or refuses Prometheus"
          description: "Prometheus shows the error on its page of targets."
      - alert: QdfsNodeDown
        # The gateways also notice it while no SuperNode leads.
        expr: |
          (
            max without (instance, server) (qdfs_node_up) == 0
              or max without (instance, server) (label_replace(qdfs_server_scraped{server=~"dn-.+"}, "node", "$1", "server", "(.+)")) == 0
          ) unless on (machine) machine:qdfs_machine_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.place $labels.node }} is down"
          description: "After 10 minutes, others take its place if there are enough. Run: qdfs doctor"
      - alert: QdfsRepairWaits
        expr: max by (reason) (qdfs_repair_waiting_nodes) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Repair or rebalancing waits (reason: {{ $labels.reason }}), so some files may lack a copy"
          description: "Run: qdfs doctor"
      - alert: QdfsShardsNotRebuilt
        # A rebuild may take long. It is only an alarm if it does not advance.
        expr: cluster:qdfs_stripes{state=~"short|last"} > 0 and delta(cluster:qdfs_stripes[30m]) >= 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} chunks lack shards, which are not being rebuilt"
          description: "Run: qdfs storage"
      - alert: QdfsNodeFlapping
        expr: max without (instance, server) (qdfs_node_held) == 1 unless on (machine) machine:qdfs_machine_up == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.place $labels.node }} comes and goes"
          description: "Look at its machine and its network."
      - alert: QdfsSuperNodeAbsent
        expr: absent(qdfs_map_version) and on () qdfs_stored_files
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "No SuperNode answers: files cannot be listed"
          description: "Run: qdfs doctor"
      - alert: QdfsNoLeader
        expr: max(qdfs_supernode_leads) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "No SuperNode leads: the cluster cannot change"
          description: "Run: qdfs doctor"
      - alert: QdfsSuperNodeDown
        expr: max by (supernode, machine) (qdfs_supernode_up) == 0 unless on (machine) machine:qdfs_machine_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.supernode }}{{ with $labels.machine }} ({{ . }}){{ end }} is down"
          description: "Run: qdfs doctor"
      - alert: QdfsDiskFullInFourDays
        expr: predict_linear(node:qdfs_free_bytes[6h], 4 * 86400) < 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ or $labels.place $labels.instance }} is full in four days if it goes on like this"
          description: "Add disks (see docs/operations/scaling.md). Deleted files take up space until they leave the trash (--tombstone-grace)."
      - alert: QdfsSlowDisk
        expr: node:qdfs_flush_duration_seconds:p99 > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 % of the flushes on {{ or $labels.place $labels.instance }} take more than {{ $value | humanizeDuration }}"
          description: "Check the disk. The others wait for it only if W needs it."
      - alert: QdfsSlowWrites
        expr: histogram_quantile(0.99, sum by (le) (rate(qdfs_operation_duration_seconds_bucket{operation="put"}[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 % of the puts take more than {{ $value | humanizeDuration }}"
          description: "Run: qdfs top"
      - alert: QdfsFarBehind
        expr: node:qdfs_catch_up_behind > 0 and delta(node:qdfs_catch_up_behind[15m]) >= 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.place $labels.instance }} is {{ $value }} changes behind, and does not catch up"
          description: "Run: qdfs doctor"
      - alert: QdfsAlarm
        expr: node:qdfs_alarms{kind!~"disk-full|damaged-database|scrub-late|forged|clock|cluster-time"} > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.place $labels.instance }} has raised the alarm {{ $labels.kind }}"
          description: "docs/reference/monitoring.md#alarms says what it means."
      - alert: QdfsClockWrong
        expr: node:qdfs_alarms{kind="clock"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ or $labels.place $labels.instance }} differs from the cluster time"
          description: "Set the clock of its machine. Run: qdfs doctor"
      - alert: QdfsClusterTimeInDoubt
        expr: node:qdfs_alarms{kind="cluster-time"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.place $labels.instance }} cannot verify the time, so expiry and the end of object locks may be delayed"
          description: "Run: qdfs doctor"
      - alert: QdfsScrubLate
        expr: node:qdfs_alarms{kind="scrub-late"} > 0
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ or $labels.place $labels.instance }} was not verified within the scrub period"
          description: "Choose a longer --scrub-period."
      - alert: QdfsCertificateExpiresSoon
        # A short-lived certificate is reported only in the last fifth of its life.
        expr: >
          (qdfs_s3_certificate_expiry_timestamp_seconds - time() >= 0) < clamp_max(
          (qdfs_s3_certificate_expiry_timestamp_seconds - qdfs_s3_certificate_start_timestamp_seconds) / 5, 14 * 86400)
        labels: { severity: warning }
        annotations:
          summary: "The HTTPS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Renew the files of --tls-cert and --tls-key. Run: qdfs doctor"
      - alert: QdfsCertificateInvalid
        expr: qdfs_s3_certificate_expiry_timestamp_seconds < time() or qdfs_s3_certificate_start_timestamp_seconds > time()
        labels: { severity: critical }
        annotations:
          summary: "The HTTPS certificate of {{ $labels.instance }} has expired, or is not valid yet"
          description: "Renew the files of --tls-cert and --tls-key. Run: qdfs doctor"
      - alert: QdfsLdapFailing
        expr: qdfs_ldap_check_failed > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot check the people of the LDAP directory"
          description: "Sign-ins may fail, and people who have left keep their access. Run: qdfs doctor"
      - alert: QdfsWebhookBehind
        expr: qdfs_webhook_delay_seconds > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The webhook {{ $labels.webhook }} has not accepted a notification for {{ $value | humanizeDuration }}"
          description: "The log of {{ $labels.instance }} says why. Notifications wait until the web server or broker accepts them (docs/guides/buckets.md#notifications)."
      - alert: QdfsMirrorBehind
        # Every gateway of the copy reports the age, even if no mirror runs.
        expr: min by (bucket) (qdfs_mirror_age_seconds) > on (bucket) max by (bucket) (qdfs_mirror_age_limit_seconds)
        labels: { severity: warning }
        annotations:
          summary: "The copy in the bucket {{ $labels.bucket }} is {{ $value | humanizeDuration }} behind its source"
          description: "Run: qdfs mirror status"
      - alert: QdfsMirrorIncomplete
        expr: max by (bucket) (qdfs_mirror_cannot_begin) > 0 or max by (bucket) (qdfs_mirror_unreadable) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The mirror of the bucket {{ $labels.bucket }} cannot begin, or its key may not read everything"
          description: "Run: qdfs mirror status"
      - alert: QdfsMirrorStopped
        expr: max by (bucket) (qdfs_mirror_stopped) == 1
        labels: { severity: warning }
        annotations:
          summary: "The mirror of the bucket {{ $labels.bucket }} has stopped: the copy is full, or its source looks damaged or replaced"
          description: "Run: qdfs mirror status"
      - alert: QdfsBackupOverdue
        expr: min by (target) (qdfs_store_backup_age_seconds) > on (target) max by (target) (qdfs_store_backup_age_limit_seconds)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "No backup to {{ $labels.target }} has succeeded for {{ $value | humanizeDuration }}"
          description: "Run: qdfs doctor"
      - alert: QdfsBackupFailed
        # The schedule retries twice within this time.
        expr: max by (target) (qdfs_store_backup_failed) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The latest backup to {{ $labels.target }} has failed or is incomplete"
          description: "Run: qdfs doctor"
      - alert: QdfsBackupPinned
        expr: max by (target) (qdfs_store_backup_pinned) > 0
        labels: { severity: warning }
        annotations:
          summary: "The backup in {{ $labels.target }} has a pinned generation, because the store may have lost data"
          description: "Run: qdfs doctor"
      - alert: QdfsBackupAtRisk
        expr: max by (target) (qdfs_store_backup_warnings) > 0
        labels: { severity: warning }
        annotations:
          summary: "The latest backup has found damage or another problem in {{ $labels.target }}"
          description: "Run: qdfs doctor"
      - alert: QdfsNoBackup
        # The first series only shows that a SuperNode runs. A saved cluster map is no backup of the files.
        expr: max without (instance, server) (qdfs_map_version) unless on () qdfs_store_backup_success_timestamp_seconds > 0
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: "The files of the store have no backup"
          description: "Run: qdfs backup --to TARGET"
      - alert: QdfsProvisionFailed
        expr: max(qdfs_provision_failed) > 0
        labels: { severity: warning }
        annotations:
          summary: "A server has started without applying its provisioning file"
          description: "Run: qdfs doctor"
      - alert: QdfsQuotaNearlyFull
        expr: max by (bucket) (qdfs_bucket_used_bytes / (qdfs_bucket_quota_bytes > 0)) > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The bucket {{ $labels.bucket }} uses {{ $value | humanizePercentage }} of its quota"
          description: "Delete objects or old versions, or run: qdfs bucket set NAME --quota SIZE"
