# Makes every rule of docs/monitoring/alerts.yml fire. Each test also has a series that is well, which must not fire.
rule_files: [../../docs/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - { series: 'qdfs_map_version{instance="s"}', values: "1x120" }
      - { series: 'qdfs_partitions{state="unreadable"}', values: "3x120" }
      - { series: 'qdfs_partitions{state="unwritable"}', values: "0x120" }
      - { series: 'qdfs_partitions{state="short"}', values: "9x120" }
      - { series: 'qdfs_node_failures_tolerated{instance="s"}', values: "0x120" }
      - { series: 'qdfs_cluster_ok{instance="s"}', values: "0x120" }
      - { series: 'qdfs_node_failures_tolerated{job="other"}', values: "0x120" }
      - { series: 'qdfs_cluster_ok{job="other"}', values: "1x120" }
      - { series: 'qdfs_stripes{state="whole"}', values: "900x120" }
      - { series: 'qdfs_stripes{state="short"}', values: "40x120" }
      - { series: 'qdfs_stripes{state="last"}', values: "500-4x120" }
      - { series: 'qdfs_stripes{state="unreadable"}', values: "7x120" }
      - { series: 'qdfs_unrepaired_copies{instance="a"}', values: "2x120" }
      - { series: 'qdfs_unrepaired_copies{instance="b"}', values: "2x30 0x90" }
      - { series: 'qdfs_alarms{instance="a",kind="disk-full"}', values: "1x120" }
      - { series: 'qdfs_alarms{instance="a",kind="divergent"}', values: "1x120" }
      - { series: 'qdfs_alarms{instance="b",kind="forged"}', values: "1x120" }
      - { series: 'qdfs_alarms{instance="b",kind="damaged-database"}', values: "1x120" }
      - { series: 'qdfs_stored_files{instance="a"}', values: "1x120" }
      - { series: 'qdfs_node_up{node="dn-1"}', values: "1x120" }
      - { series: 'qdfs_node_up{node="dn-2"}', values: "0x120" }
      - { series: 'qdfs_repair_waiting_nodes{reason="space"}', values: "2x120" }
      - { series: 'qdfs_repair_waiting_nodes{reason="placement"}', values: "0x120" }
      - { series: 'qdfs_node_held{node="dn-1"}', values: "0x120" }
      - { series: 'qdfs_node_held{node="dn-2"}', values: "1x120" }
      - { series: 'qdfs_catch_up_behind{instance="a"}', values: "5x120" }
      - { series: 'qdfs_catch_up_behind{instance="b"}', values: "500-4x120" }
      - { series: 'qdfs_webhook_delay_seconds{instance="g",webhook="index"}', values: "0+60x120" }
      - { series: 'qdfs_webhook_delay_seconds{instance="g",webhook="other"}', values: "0x120" }
      - { series: 'qdfs_mirror_age_seconds{instance="g",bucket="photos"}', values: "0+60x120" }
      - { series: 'qdfs_mirror_age_seconds{instance="g",bucket="other"}', values: "3x120" }
      - { series: 'qdfs_mirror_age_limit_seconds{instance="g",bucket="photos"}', values: "900x120" }
      - { series: 'qdfs_mirror_age_limit_seconds{instance="g",bucket="other"}', values: "900x120" }
      - { series: 'qdfs_mirror_cannot_begin{instance="g",bucket="photos"}', values: "0x120" }
      - { series: 'qdfs_mirror_cannot_begin{instance="g",bucket="backups"}', values: "1x120" }
      - { series: 'qdfs_mirror_unreadable{instance="g",bucket="photos"}', values: "2x120" }
      - { series: 'qdfs_mirror_unreadable{instance="g",bucket="other"}', values: "0x120" }
      - { series: 'qdfs_mirror_stopped{instance="g",bucket="photos"}', values: "1x120" }
      - { series: 'qdfs_mirror_stopped{instance="g",bucket="other"}', values: "0x120" }
    alert_rule_test:
      - alertname: QdfsMirrorIncomplete
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, bucket: backups }
            exp_annotations:
              summary: "The mirror of the bucket backups cannot begin, or its key may not read everything"
              description: "Run: qdfs mirror status"
          - exp_labels: { severity: warning, bucket: photos }
            exp_annotations:
              summary: "The mirror of the bucket photos cannot begin, or its key may not read everything"
              description: "Run: qdfs mirror status"
      - alertname: QdfsMirrorBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, bucket: photos }
            exp_annotations:
              summary: "The copy in the bucket photos is 20m 0s behind its source"
              description: "Run: qdfs mirror status"
      - alertname: QdfsMirrorStopped
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, bucket: photos }
            exp_annotations:
              summary: "The mirror of the bucket photos has stopped: the copy is full, or its source looks damaged or replaced"
              description: "Run: qdfs mirror status"
      - alertname: QdfsWebhookBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, instance: g, webhook: index }
            exp_annotations:
              summary: "The webhook index has not accepted a notification for 20m 0s"
              description: "The log of g says why. Notifications wait until the web server or broker accepts them (docs/guides/buckets.md#notifications)."
      - alertname: QdfsFilesUnavailable
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, state: unreadable }
            exp_annotations: { summary: "3 of 1,024 partitions are unreadable", description: "Run: qdfs doctor" }
      - alertname: QdfsNoRedundancyLeft
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "If one more DataNode fails, some files cannot be read or written"
              description: "Run: qdfs doctor"
      - alertname: QdfsStripesUnreadable
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, state: unreadable }
            exp_annotations:
              summary: "Large files cannot be read: 7 chunks have too few shards within reach"
              description: "Run: qdfs doctor"
      - alertname: QdfsShardsNotRebuilt
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, state: short }
            exp_annotations: { summary: "40 chunks lack shards, which are not being rebuilt", description: "Run: qdfs storage" }
      - alertname: QdfsBadCopies
        eval_time: 61m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: "2 copies on a are damaged, missing or outdated, and are not repaired"
              description: "Run: qdfs doctor"
      - alertname: QdfsDiskFull
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, kind: disk-full }
            exp_annotations:
              summary: "The disk of a is full, so it refuses new data"
              description: "Add disks (see docs/operations/scaling.md). Deleted files take up space until they leave the trash (--tombstone-grace)."
      - alertname: QdfsDatabaseDamaged
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, instance: b, kind: damaged-database }
            exp_annotations: { summary: "The database of b is damaged", description: "Run: qdfs doctor" }
      - alertname: QdfsBrokenInto
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, instance: b, kind: forged }
            exp_annotations:
              summary: "b was given a forged cluster map: a DataNode is probably compromised"
              description: "Run: qdfs doctor"
      - alertname: QdfsNoDataNode
        eval_time: 60m
        exp_alerts: []
      - alertname: QdfsNodeDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, node: dn-2 }
            exp_annotations:
              summary: "dn-2 is down"
              description: "After 10 minutes, others take its place if there are enough. Run: qdfs doctor"
      - alertname: QdfsRepairWaits
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, reason: space }
            exp_annotations:
              summary: "Repair or rebalancing waits (reason: space), so some files may lack a copy"
              description: "Run: qdfs doctor"
      - alertname: QdfsNodeFlapping
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, node: dn-2 }
            exp_annotations: { summary: "dn-2 comes and goes", description: "Look at its machine and its network." }
      - alertname: QdfsSuperNodeAbsent
        eval_time: 60m
        exp_alerts: []
      - alertname: QdfsFarBehind
        eval_time: 50m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: "a is 5 changes behind, and does not catch up"
              description: "Run: qdfs doctor"
      - alertname: QdfsAlarm
        eval_time: 61m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, kind: divergent }
            exp_annotations:
              summary: "a has raised the alarm divergent"
              description: "docs/reference/monitoring.md#alarms says what it means."

  - interval: 1m
    input_series:
      - { series: 'qdfs_operation_duration_seconds_count{operation="put",outcome="done"}', values: "0+90x60" }
      - { series: 'qdfs_operation_duration_seconds_count{operation="put",outcome="QUORUM_UNAVAILABLE"}', values: "0+10x60" }
      - { series: 'qdfs_operation_duration_seconds_bucket{operation="put",le="1.024"}', values: "0+90x60" }
      - { series: 'qdfs_operation_duration_seconds_bucket{operation="put",le="2.048"}', values: "0+100x60" }
      - { series: 'qdfs_operation_duration_seconds_bucket{operation="put",le="+Inf"}', values: "0+100x60" }
      - { series: 'qdfs_flush_duration_seconds_bucket{instance="a",le="0.128"}', values: "0+90x60" }
      - { series: 'qdfs_flush_duration_seconds_bucket{instance="a",le="0.256"}', values: "0+100x60" }
      - { series: 'qdfs_flush_duration_seconds_bucket{instance="a",le="+Inf"}', values: "0+100x60" }
      - { series: 'qdfs_flush_duration_seconds_bucket{instance="b",le="0.002"}', values: "0+100x60" }
      - { series: 'qdfs_flush_duration_seconds_bucket{instance="b",le="+Inf"}', values: "0+100x60" }
    alert_rule_test:
      - alertname: QdfsFailedOperations
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "10% of the reads and changes fail", description: "Run: qdfs doctor" }
      - alertname: QdfsSlowWrites
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "1 % of the puts take more than 1.946s", description: "Run: qdfs top" }
      - alertname: QdfsSlowDisk
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: "1 % of the flushes on a take more than 243.2ms"
              description: "Check the disk. The others wait for it only if W needs it."
      - alertname: QdfsSuperNodeAbsent
        eval_time: 6m
        exp_alerts: []
      - alertname: QdfsNoDataNode
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "No DataNode reports: no file can be read or written, or Prometheus does not reach them"
              description: "Run: qdfs doctor"

  - interval: 1m
    input_series:
      - { series: 'qdfs_supernode_leads{instance="a"}', values: "0x20" }
      - { series: 'qdfs_supernode_leads{instance="b"}', values: "1x9 0x10" }
      - { series: 'qdfs_supernode_up{instance="b",supernode="sn-2"}', values: "1x9" }
      - { series: 'qdfs_supernode_up{instance="b",supernode="sn-3"}', values: "0x9" }
    alert_rule_test:
      - alertname: QdfsSuperNodeDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, supernode: sn-3 }
            exp_annotations: { summary: "sn-3 is down", description: "Run: qdfs doctor" }
      - alertname: QdfsNoLeader
        eval_time: 9m
        exp_alerts: []
      - alertname: QdfsNoLeader
        eval_time: 13m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "No SuperNode leads: the cluster cannot change"
              description: "Run: qdfs doctor"

  - interval: 1m
    input_series:
      - { series: 'qdfs_supernode_leads{instance="a"}', values: "0x20" }
      - { series: 'qdfs_standby_cluster_available{instance="a"}', values: "0x20" }
      - { series: 'qdfs_supernode_leads{instance="b"}', values: "1x9 stale" }
    alert_rule_test:
      - alertname: QdfsFilesUnavailableWithoutLeader
        eval_time: 9m
        exp_alerts: []
      - alertname: QdfsFilesUnavailableWithoutLeader
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "Some or all files cannot be read or written, and no SuperNode leads"
              description: "Run: qdfs doctor"

  - interval: 1h
    input_series:
      - { series: 'qdfs_free_bytes{instance="a"}', values: "1000-10x60" }
      - { series: 'qdfs_free_bytes{instance="b"}', values: "1000-1x60" }
    alert_rule_test:
      - alertname: QdfsDiskFullInFourDays
        eval_time: 20h
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: "The disk of a is full in four days if it goes on like this"
              description: "Add disks (see docs/operations/scaling.md). Deleted files take up space until they leave the trash (--tombstone-grace)."

  - interval: 4m
    input_series:
      - { series: 'qdfs_alarms{instance="a",kind="scrub-late"}', values: "1x450" }
      - { series: 'qdfs_alarms{instance="a",kind="clock"}', values: "1x5" }
      - { series: 'qdfs_alarms{instance="a",kind="cluster-time"}', values: "1x5" }
      - { series: 'qdfs_map_version{instance="s"}', values: "1x450" }
    alert_rule_test:
      - alertname: QdfsClockWrong
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, kind: clock }
            exp_annotations:
              summary: "The clock of a differs from the cluster time"
              description: "Set the clock of its machine. Run: qdfs doctor"
      - alertname: QdfsClusterTimeInDoubt
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, kind: cluster-time }
            exp_annotations:
              summary: "a cannot verify the time, so expiry and the end of object locks may be delayed"
              description: "Run: qdfs doctor"
      - alertname: QdfsScrubLate
        eval_time: 25h
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, kind: scrub-late }
            exp_annotations:
              summary: "The disk of a was not verified within the scrub period"
              description: "Choose a longer --scrub-period."
      - alertname: QdfsNoBackup
        eval_time: 28h
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "The files of the store have no backup"
              description: "Run: qdfs backup --to TARGET"

  - name: two gateways report the same disks, and one of them is lost
    interval: 1m
    input_series:
      - {
          series: 'qdfs_flush_duration_seconds_bucket{instance="a",server="dn-1",le="0.128",place="dn-1 (a:/d)"}',
          values: "0+90x8 stale",
        }
      - {
          series: 'qdfs_flush_duration_seconds_bucket{instance="a",server="dn-1",le="0.256",place="dn-1 (a:/d)"}',
          values: "0+100x8 stale",
        }
      - {
          series: 'qdfs_flush_duration_seconds_bucket{instance="a",server="dn-1",le="+Inf",place="dn-1 (a:/d)"}',
          values: "0+100x8 stale",
        }
      - {
          series: 'qdfs_alarms{instance="a",server="dn-1",machine="a",place="dn-1 (a:/d)",kind="disk-full"}',
          values: "1x8 stale",
        }
      - {
          series: 'qdfs_flush_duration_seconds_bucket{instance="b",server="dn-1",le="0.128",place="dn-1 (a:/d)"}',
          values: "0+90x60",
        }
      - {
          series: 'qdfs_flush_duration_seconds_bucket{instance="b",server="dn-1",le="0.256",place="dn-1 (a:/d)"}',
          values: "0+100x60",
        }
      - {
          series: 'qdfs_flush_duration_seconds_bucket{instance="b",server="dn-1",le="+Inf",place="dn-1 (a:/d)"}',
          values: "0+100x60",
        }
      - { series: 'qdfs_alarms{instance="b",server="dn-1",machine="a",place="dn-1 (a:/d)",kind="disk-full"}', values: "1x60" }
      - { series: 'qdfs_flush_duration_seconds_bucket{instance="b",server="dn-2",le="0.002"}', values: "0+9000x60" }
      - { series: 'qdfs_flush_duration_seconds_bucket{instance="b",server="dn-2",le="+Inf"}', values: "0+9000x60" }
    alert_rule_test:
      - alertname: QdfsSlowDisk
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, server: dn-1, place: "dn-1 (a:/d)" }
            exp_annotations:
              summary: "1 % of the flushes on dn-1 (a:/d) take more than 243.2ms"
              description: "Check the disk. The others wait for it only if W needs it."
      - alertname: QdfsDiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, server: dn-1, machine: a, place: "dn-1 (a:/d)", kind: disk-full }
            exp_annotations:
              summary: "The disk of dn-1 (a:/d) is full, so it refuses new data"
              description: "Add disks (see docs/operations/scaling.md). Deleted files take up space until they leave the trash (--tombstone-grace)."

  - name: the machine c is lost, b loses a disk and its SuperNode, and the gateway g has no machine
    interval: 1m
    input_series:
      - { series: 'up{job="qdfs",instance="a"}', values: "1x20" }
      - { series: 'up{job="qdfs",instance="c"}', values: "1 0x20" }
      - { series: 'up{job="qdfs",instance="g"}', values: "0x20" }
      - { series: 'qdfs_s3_machine_info{instance="c",machine="c"}', values: "1 stale" }
      - { series: 'qdfs_machine_up{instance="a",machine="b"}', values: "1x20" }
      - { series: 'qdfs_machine_up{instance="a",machine="c"}', values: "0x20" }
      - { series: 'qdfs_server_scraped{instance="a",server="dn-2",machine="b",place="dn-2 (b:/d)"}', values: "0x20" }
      - { series: 'qdfs_node_up{instance="a",server="sn-1",node="dn-2",machine="b",place="dn-2 (b:/d)"}', values: "0x9 stale" }
      - { series: 'qdfs_supernode_up{instance="a",server="sn-1",supernode="sn-2",machine="b"}', values: "0x9 stale" }
      - { series: 'qdfs_server_scraped{instance="a",server="dn-3",machine="c",place="dn-3 (c:/d)"}', values: "0x20" }
      - { series: 'qdfs_node_up{instance="a",server="sn-1",node="dn-3",machine="c",place="dn-3 (c:/d)"}', values: "0x9 stale" }
      - { series: 'qdfs_supernode_up{instance="a",server="sn-1",supernode="sn-3",machine="c"}', values: "0x9 stale" }
      - { series: 'qdfs_stored_files{instance="a",server="dn-1"}', values: "1x20" }
    alert_rule_test:
      - alertname: QdfsMachineDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: warning, machine: c }
            exp_annotations:
              summary: "The machine c is down, or none of its servers answers"
              description: "Run: qdfs doctor"
      - alertname: QdfsGatewayDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: warning, job: qdfs, instance: g }
            exp_annotations:
              summary: "The gateway g is down, or refuses Prometheus"
              description: "Prometheus shows the error on its page of targets."
      - alertname: QdfsSuperNodeDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: warning, supernode: sn-2, machine: b }
            exp_annotations:
              summary: "sn-2 (b) is down"
              description: "Run: qdfs doctor"
      - alertname: QdfsNodeDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: warning, node: dn-2, machine: b, place: "dn-2 (b:/d)" }
            exp_annotations:
              summary: "dn-2 (b:/d) is down"
              description: "After 10 minutes, others take its place if there are enough. Run: qdfs doctor"
      - alertname: QdfsNodeDown
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, node: dn-2, machine: b, place: "dn-2 (b:/d)" }
            exp_annotations:
              summary: "dn-2 (b:/d) is down"
              description: "After 10 minutes, others take its place if there are enough. Run: qdfs doctor"
      - alertname: QdfsSuperNodeAbsent
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "No SuperNode answers: files cannot be listed"
              description: "Run: qdfs doctor"

  - name: a gateway that is cut off takes the others for dead
    interval: 1m
    input_series:
      - { series: 'qdfs_machine_up{instance="a",machine="b"}', values: "0x20" }
      - { series: 'qdfs_server_scraped{instance="a",server="dn-2",machine="b"}', values: "0x20" }
      - { series: 'qdfs_machine_up{instance="b",machine="b"}', values: "1x20" }
      - { series: 'qdfs_server_scraped{instance="b",server="dn-2",machine="b"}', values: "1x20" }
    alert_rule_test:
      - alertname: QdfsMachineDown
        eval_time: 9m
        exp_alerts: []
      - alertname: QdfsNodeDown
        eval_time: 9m
        exp_alerts: []

  - interval: 1m
    input_series:
      - { series: 'qdfs_s3_certificate_start_timestamp_seconds{instance="g"}', values: "0x120" }
      - { series: 'qdfs_s3_certificate_expiry_timestamp_seconds{instance="g"}', values: "3600x120" }
      - { series: 'qdfs_s3_certificate_start_timestamp_seconds{instance="well"}', values: "0x120" }
      - { series: 'qdfs_s3_certificate_expiry_timestamp_seconds{instance="well"}', values: "86400x120" }
    alert_rule_test:
      - alertname: QdfsCertificateExpiresSoon
        eval_time: 50m
        exp_alerts:
          - exp_labels: { severity: warning, instance: g }
            exp_annotations:
              summary: "The HTTPS certificate of g expires in 10m 0s"
              description: "Renew the files of --tls-cert and --tls-key. Run: qdfs doctor"
      - alertname: QdfsCertificateInvalid
        eval_time: 61m
        exp_alerts:
          - exp_labels: { severity: critical, instance: g }
            exp_annotations:
              summary: "The HTTPS certificate of g has expired, or is not valid yet"
              description: "Renew the files of --tls-cert and --tls-key. Run: qdfs doctor"

  - name: a directory that is down, and one that fails a single check
    interval: 1m
    input_series:
      - { series: 'qdfs_ldap_check_failed{instance="g"}', values: "0 1x10" }
      - { series: 'qdfs_ldap_check_failed{instance="well"}', values: "0 0 0 0 1 0x6" }
    alert_rule_test:
      - alertname: QdfsLdapFailing
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, instance: g }
            exp_annotations:
              summary: "g cannot check the people of the LDAP directory"
              description: "Sign-ins may fail, and people who have left keep their access. Run: qdfs doctor"

  - name: a bad provisioning file
    interval: 1m
    input_series:
      - { series: 'qdfs_provision_failed{instance="g"}', values: "0x10 1x10" }
    alert_rule_test:
      - alertname: QdfsProvisionFailed
        eval_time: 5m
        exp_alerts: []
      - alertname: QdfsProvisionFailed
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "A server has started without applying its provisioning file"
              description: "Run: qdfs doctor"

  - name: backups of the store
    interval: 1m
    input_series:
      - { series: 'qdfs_map_version{instance="s"}', values: "1x1500" }
      - { series: 'qdfs_store_backup_success_timestamp_seconds{target="/good"}', values: "1x1500" }
      - { series: 'qdfs_store_backup_age_seconds{target="/bad"}', values: "172800x120" }
      - { series: 'qdfs_store_backup_age_seconds{target="/good"}', values: "3600x120" }
      - { series: 'qdfs_store_backup_age_limit_seconds{target="/bad"}', values: "129600x120" }
      - { series: 'qdfs_store_backup_age_limit_seconds{target="/good"}', values: "129600x120" }
      - { series: 'qdfs_store_backup_failed{target="/bad"}', values: "1x120" }
      - { series: 'qdfs_store_backup_failed{target="/good"}', values: "0x120" }
      - { series: 'qdfs_store_backup_pinned{target="/bad"}', values: "1x120" }
      - { series: 'qdfs_store_backup_pinned{target="/good"}', values: "0x120" }
      - { series: 'qdfs_store_backup_warnings{target="/bad"}', values: "1x120" }
      - { series: 'qdfs_store_backup_warnings{target="/good"}', values: "0x120" }
    alert_rule_test:
      - alertname: QdfsNoBackup
        eval_time: 25h
        exp_alerts: []
      - alertname: QdfsBackupOverdue
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, target: /bad }
            exp_annotations:
              summary: "No backup to /bad has succeeded for 2d 0h 0m 0s"
              description: "Run: qdfs doctor"
      - alertname: QdfsBackupFailed
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, target: /bad }
            exp_annotations:
              summary: "The latest backup to /bad has failed or is incomplete"
              description: "Run: qdfs doctor"
      - alertname: QdfsBackupAtRisk
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, target: /bad }
            exp_annotations:
              summary: "The latest backup has found damage or another problem in /bad"
              description: "Run: qdfs doctor"
      - alertname: QdfsBackupPinned
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, target: /bad }
            exp_annotations:
              summary: "The backup in /bad has a pinned generation, because the store may have lost data"
              description: "Run: qdfs doctor"
  - interval: 1m
    input_series:
      - { series: 'qdfs_bucket_used_bytes{bucket="full"}', values: 95x20 }
      - { series: 'qdfs_bucket_quota_bytes{bucket="full"}', values: 100x20 }
      - { series: 'qdfs_bucket_used_bytes{bucket="roomy"}', values: 85x20 }
      - { series: 'qdfs_bucket_quota_bytes{bucket="roomy"}', values: 100x20 }
      - { series: 'qdfs_bucket_used_bytes{bucket="unlimited"}', values: 500x20 }
    alert_rule_test:
      - alertname: QdfsQuotaNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, bucket: full }
            exp_annotations:
              summary: "The bucket full uses 95% of its quota"
              description: "Delete objects or old versions, or run: qdfs bucket set NAME --quota SIZE"
