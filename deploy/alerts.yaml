# Prometheus alert rules. docs/operations/monitoring.md, "Alerts", says what to do for each.
groups:
  - name: kvorum
    rules:
      - alert: KvorumHasNoLeader
        # A member that is loading its data knows no voters yet.
        expr: kvorum_has_leader == 0 unless ignoring (kind) kvorum_members{kind="voter"} == 0
        for: 10s
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} has no leader: writes wait, then fail" }
      - alert: KvorumMemberIsStalled
        expr: kvorum_stalled_seconds > 30
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} completes no requests; cause: {{ $labels.cause }}" }
      - alert: KvorumMemberIsDown
        expr: up{job="kvorum"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          { summary: "{{ $labels.instance }} is unreachable: the cluster tolerates fewer failures" }
      - alert: KvorumMemberIsSilent
        # A pod without an address is not scraped, so only the leader can report it.
        expr: kvorum_member_silent_seconds > 5
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.member }} does not answer its leader {{ $labels.instance }}" }
      - alert: KvorumMemberIsNotReady
        expr: kvorum_ready == 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has not been ready for 15 minutes" }
      - alert: KvorumMetricsAreMissing
        expr: absent(kvorum_has_leader)
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "no member of kvorum can be scraped" }
      - alert: KvorumShardIsUnreachable
        expr: kvorum_shards_unreachable > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} reaches no member of another shard" }
      - alert: KvorumShardLacksVoters
        expr: kvorum_shards_lacking_voters > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} reports a shard with fewer voters than intended" }
      - alert: KvorumElectsOften
        # A rolling restart takes up to one term per voter, and a loading member reports term 0.
        expr: >-
          changes((kvorum_term > 0)[10m:15s]) > 3
          unless changes((kvorum_term > 0)[10m:15s]) <= ignoring (kind) max_over_time(kvorum_members{kind="voter"}[10m])
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has seen several elections in ten minutes" }
      - alert: KvorumMemberLags
        expr: kvorum_member_lag_entries > 10000 and deriv(kvorum_member_lag_entries[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.member }} has growing replication lag" }
      - alert: KvorumDiskFailed
        expr: kvorum_disk_ok == 0
        labels: { severity: critical }
        annotations: { summary: "the disk of {{ $labels.instance }} failed a write, or hangs" }
      - alert: KvorumDiskIsFull
        expr: kvorum_disk_full == 1
        labels: { severity: critical }
        annotations: { summary: "the disk of {{ $labels.instance }} is full" }
      - alert: KvorumDiskSpaceIsLow
        expr: kvorum_disk_available_bytes < kvorum_disk_needed_bytes
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "the data volume of {{ $labels.instance }} is almost full" }
      - alert: KvorumSnapshotFailed
        expr: kvorum_snapshot_ok == 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} cannot write snapshots, so its log grows" }
      - alert: KvorumBackupFailed
        expr: kvorum_backup_ok == 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} cannot write backups" }
      - alert: KvorumLogArchiveFailed
        expr: kvorum_log_archive_ok == 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} cannot archive its log, or its archive lags" }
      - alert: KvorumRecoveryWindowIsShort
        expr: kvorum_recovery_window_short == 1
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "the recovery window of {{ $labels.instance }} is shorter than configured" }
      - alert: KvorumBackupIsOld
        # Twice the default backup-interval.
        expr: time() - kvorum_backup_time_seconds > 2 * 86400
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has had no backup for two days" }
      - alert: KvorumDataDiffers
        expr: kvorum_state_corrupt == 1 or kvorum_state_mismatch == 1
        labels: { severity: critical }
        annotations: { summary: "the data of {{ $labels.instance }} differs from that of other members" }
      - alert: KvorumDataWasRepaired
        expr: increase(kvorum_state_repairs_total[1h]) > 0
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} had corrupt data and replaced it with a snapshot" }
      - alert: KvorumDiskIsSlow
        expr: >-
          histogram_quantile(0.99, rate(kvorum_log_write_duration_seconds_bucket[5m])) > 0.05
          or kvorum_disk_delay_seconds > 0.05
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "the disk write latency of {{ $labels.instance }} has been over 50 ms" }
      - alert: KvorumLacksCpu
        expr: kvorum_cpu_delay_seconds > 0.05
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} gets too little CPU time, which delays writes" }
      - alert: KvorumMemoryIsFull
        expr: >-
          kvorum_memory_max_bytes > 0
          and kvorum_memory_used_bytes - kvorum_memory_etcd_bytes > 0.95 * kvorum_memory_max_bytes
          unless kvorum_memory_evictable == 1
          unless kvorum_memory_used_bytes - kvorum_memory_etcd_bytes - kvorum_memory_reusable_bytes < 0.9 * kvorum_memory_max_bytes
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} is near maxmemory, and cannot evict keys" }
      - alert: KvorumDatabaseIsFull
        expr: kvorum_database_almost_full == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          { summary: "Database {{ $labels.db }} on {{ $labels.instance }} is above 90 % of its limit" }
      - alert: KvorumCutsClientsOff
        expr: rate(kvorum_connections_ended_total[5m]) > 0
        for: 5m
        labels: { severity: info }
        annotations:
          { summary: "{{ $labels.instance }} rejects or disconnects clients: {{ $labels.reason }}" }
      - alert: KvorumLoginsFail
        expr: rate(kvorum_logins_failed_total[5m]) > 0.1
        for: 10m
        labels: { severity: info }
        annotations: { summary: "logins on {{ $labels.instance }} keep failing: {{ $labels.reason }}" }
      - alert: KvorumClockIsWrong
        expr: abs(kvorum_clock_offset_seconds) > 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "the clock of {{ $labels.instance }} differs from the other members'" }
      - alert: KvorumCertificateExpires
        expr: kvorum_certificate_warning_time_seconds - time() < 0
        labels: { severity: warning }
        annotations:
          { summary: "a certificate in the {{ $labels.file }} of {{ $labels.instance }} expires soon" }
