# For `promtool test rules`: each alert is silent at its bound or before its time, and fires once that is exceeded.
rule_files: [../alerts.yaml]
evaluation_interval: 1m
tests:
  - name: ClusterSilent
    interval: 1m
    input_series:
      - { series: 'up{job="only1mcp", instance="a"}', values: 1 1 0x9 }
      - { series: 'only1mcp_ready{job="only1mcp", instance="a"}', values: 1 1 stale }
      - { series: 'up{job="only1mcp-2", instance="b"}', values: 0x9 }
      - { series: 'only1mcp_ready{job="only1mcp-2", instance="c"}', values: 1x9 }
    alert_rule_test:
      - { alertname: Only1mcpClusterSilent, eval_time: 2m }
      - alertname: Only1mcpClusterSilent
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: only1mcp }
            exp_annotations:
              summary: 'No node gives metrics: the cluster is down, or cannot be scraped'
              runbook_url: deploy/manual/operations/runbooks.md#clustersilent
  - name: NoQuorum
    interval: 1m
    input_series:
      - { series: 'only1mcp_freshness_seconds{job="only1mcp", instance="a"}', values: 5 5 5 6+60x5 }
      - { series: 'only1mcp_freshness_seconds{job="only1mcp", instance="b"}', values: 6+60x9 }
    alert_rule_test:
      - { alertname: Only1mcpNoQuorum, eval_time: 2m }
      - alertname: Only1mcpNoQuorum
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, job: only1mcp }
            exp_annotations:
              summary: 'No node of only1mcp reaches a majority: calls are refused'
              runbook_url: deploy/manual/operations/runbooks.md#noquorum
  - name: NoNodeReady
    interval: 1m
    input_series:
      - { series: 'only1mcp_ready{job="only1mcp", instance="a"}', values: 1 1 1 0x6 }
      - { series: 'only1mcp_ready{job="only1mcp", instance="b"}', values: 0x9 }
      - { series: 'only1mcp_freshness_seconds{job="only1mcp", instance="a"}', values: 0x5 60x3 }
    alert_rule_test:
      - { alertname: Only1mcpNoNodeReady, eval_time: 2m }
      - alertname: Only1mcpNoNodeReady
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, job: only1mcp }
            exp_annotations:
              summary: 'No node of only1mcp is ready: the load balancer sends no calls'
              runbook_url: deploy/manual/operations/runbooks.md#nonodeready
      - { alertname: Only1mcpNoNodeReady, eval_time: 8m }
  - name: QuorumAtRisk
    interval: 1m
    input_series:
      - { series: 'only1mcp_raft_voters{job="only1mcp", instance="a"}', values: 3x15 }
      - { series: 'only1mcp_raft_voter{job="only1mcp", instance="a"}', values: 1x15 }
      - { series: 'only1mcp_raft_voter{job="only1mcp", instance="b"}', values: 1x15 }
      - { series: 'only1mcp_raft_voter{job="only1mcp", instance="c"}', values: 1x15 }
      - { series: 'only1mcp_raft_voter{job="only1mcp", instance="learner"}', values: 0x15 }
      - { series: 'only1mcp_ready{job="only1mcp", instance="a"}', values: 1x15 }
      - { series: 'only1mcp_ready{job="only1mcp", instance="b"}', values: 1x15 }
      - { series: 'only1mcp_ready{job="only1mcp", instance="c"}', values: 1x6 stale }
      - { series: 'only1mcp_ready{job="only1mcp", instance="learner"}', values: 1x15 }
      - { series: 'only1mcp_raft_voters{job="only1mcp-alone"}', values: 1x15 }
      - { series: 'only1mcp_raft_voter{job="only1mcp-alone"}', values: 1x15 }
      - { series: 'only1mcp_ready{job="only1mcp-alone"}', values: 1x15 }
    alert_rule_test:
      - { alertname: Only1mcpQuorumAtRisk, eval_time: 11m }
      - alertname: Only1mcpQuorumAtRisk
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: critical, job: only1mcp }
            exp_annotations:
              summary: 'The next voter that only1mcp loses stops all calls'
              runbook_url: deploy/manual/operations/runbooks.md#quorumatrisk
  - name: NodeDown
    interval: 1m
    input_series:
      - { series: 'up{job="only1mcp", instance="a"}', values: 1x3 }
      - { series: 'up{job="only1mcp", instance="b"}', values: 0x3 }
      - { series: 'up{job="other"}', values: 0x3 }
    alert_rule_test:
      - { alertname: Only1mcpNodeDown, eval_time: 0m }
      - alertname: Only1mcpNodeDown
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, job: only1mcp, instance: b }
            exp_annotations:
              summary: 'b gives no metrics'
              runbook_url: deploy/manual/operations/runbooks.md#nodedown
  - name: EntriesOverwritten
    interval: 1m
    input_series:
      - { series: 'only1mcp_raft_overwritten_members{job="only1mcp", instance="a"}', values: 0 1 }
    alert_rule_test:
      - { alertname: Only1mcpEntriesOverwritten, eval_time: 0m }
      - alertname: Only1mcpEntriesOverwritten
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, job: only1mcp }
            exp_annotations:
              summary: 'only1mcp lost acknowledged writes that a stopped member still has'
              runbook_url: deploy/manual/operations/runbooks.md#entriesoverwritten
  - name: NodeNotReady
    interval: 1m
    input_series:
      - { series: 'only1mcp_ready{instance="a"}', values: 1x3 }
      - { series: 'only1mcp_ready{instance="b"}', values: 0x3 }
    alert_rule_test:
      - { alertname: Only1mcpNodeNotReady, eval_time: 0m }
      - alertname: Only1mcpNodeNotReady
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'b takes no calls'
              runbook_url: deploy/manual/operations/runbooks.md#nodenotready
  - name: NodeBehind
    interval: 1m
    input_series:
      - { series: 'only1mcp_raft_committed_index{instance="c"}', values: 20000x12 }
      - { series: 'only1mcp_raft_applied_index{instance="a"}', values: 10000x12 }
      - { series: 'only1mcp_raft_applied_index{instance="b"}', values: 9999x12 }
    alert_rule_test:
      - { alertname: Only1mcpNodeBehind, eval_time: 9m }
      - alertname: Only1mcpNodeBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'b is 10001 entries behind'
              runbook_url: deploy/manual/operations/runbooks.md#nodebehind
  - name: LeaderUnstable
    interval: 1m
    input_series:
      - { series: 'only1mcp_raft_term{job="only1mcp"}', values: 1+1x9 }
    alert_rule_test:
      - { alertname: Only1mcpLeaderUnstable, eval_time: 5m }
      - alertname: Only1mcpLeaderUnstable
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: only1mcp }
            exp_annotations:
              summary: 'only1mcp elects again and again'
              runbook_url: deploy/manual/operations/runbooks.md#leaderunstable
  - name: CommitsSlow
    interval: 1m
    input_series:
      - { series: 'only1mcp_commit_seconds_bucket{instance="a", le="1.0"}', values: 0+100x15 }
      - { series: 'only1mcp_commit_seconds_bucket{instance="b", le="1.0"}', values: 0+98x15 }
      - { series: 'only1mcp_commit_seconds_bucket{instance="a", le="5.0"}', values: 0+100x15 }
      - { series: 'only1mcp_commit_seconds_bucket{instance="b", le="5.0"}', values: 0+100x15 }
      - { series: 'only1mcp_commit_seconds_bucket{instance="a", le="+Inf"}', values: 0+100x15 }
      - { series: 'only1mcp_commit_seconds_bucket{instance="b", le="+Inf"}', values: 0+100x15 }
    alert_rule_test:
      - { alertname: Only1mcpCommitsSlow, eval_time: 10m }
      - alertname: Only1mcpCommitsSlow
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'Calls at b wait more than a second for their record'
              runbook_url: deploy/manual/operations/runbooks.md#commitsslow
  - name: ClockStrays
    interval: 1m
    input_series:
      - { series: 'only1mcp_clock_offset_seconds{instance="a"}', values: 0.5x3 }
      - { series: 'only1mcp_clock_offset_seconds{instance="b"}', values: -0.6x3 }
    alert_rule_test:
      - { alertname: Only1mcpClockStrays, eval_time: 0m }
      - alertname: Only1mcpClockStrays
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: "The clock of b is more than half a second from the cluster's"
              runbook_url: deploy/manual/operations/runbooks.md#clockstrays
  - name: ClockJumpUnconfirmed
    interval: 1m
    input_series:
      - { series: 'only1mcp_clock_unconfirmed_seconds{instance="a"}', values: 86400 86401 }
    alert_rule_test:
      - { alertname: Only1mcpClockJumpUnconfirmed, eval_time: 0m }
      - alertname: Only1mcpClockJumpUnconfirmed
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: "Retention on a waits for a jump of log time to be confirmed"
              runbook_url: deploy/manual/operations/runbooks.md#clockjumpunconfirmed
  - name: CertificateEnds
    interval: 1m
    input_series:
      - { series: 'only1mcp_certificate_left_seconds{instance="b", port="peer", kind="certificate"}', values: 1209600-60x3 }
    alert_rule_test:
      - { alertname: Only1mcpCertificateEnds, eval_time: 0m }
      - alertname: Only1mcpCertificateEnds
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, port: peer, kind: certificate }
            exp_annotations:
              summary: 'The certificate of port peer of b ends within 14 days'
              runbook_url: deploy/manual/operations/runbooks.md#certificateends
  - name: DiskFills
    interval: 1m
    input_series:
      - { series: 'only1mcp_disk_free_bytes{instance="a"}', values: 2147483648x9 }
      - { series: 'only1mcp_disk_free_bytes{instance="b"}', values: 2147483647x9 }
    alert_rule_test:
      - { alertname: Only1mcpDiskFills, eval_time: 4m }
      - alertname: Only1mcpDiskFills
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'b runs out of disk space'
              runbook_url: deploy/manual/operations/runbooks.md#diskfills
  - name: DiskFills, with a higher disk_low_bytes
    interval: 1m
    input_series:
      - { series: 'only1mcp_disk_low{instance="a"}', values: 0x9 }
      - { series: 'only1mcp_disk_low{instance="b"}', values: 1x9 }
      - { series: 'only1mcp_disk_free_bytes{instance="a"}', values: 9e9x9 }
      - { series: 'only1mcp_disk_free_bytes{instance="b"}', values: 9e9x9 }
    alert_rule_test:
      - { alertname: Only1mcpDiskFills, eval_time: 4m }
      - alertname: Only1mcpDiskFills
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'b runs out of disk space'
              runbook_url: deploy/manual/operations/runbooks.md#diskfills
  - name: TaskFailing
    interval: 1m
    input_series:
      - { series: 'only1mcp_tasks_failing{instance="a"}', values: 0x9 }
      - { series: 'only1mcp_tasks_failing{instance="b"}', values: 0 0 1x7 }
    alert_rule_test:
      - { alertname: Only1mcpTaskFailing, eval_time: 1m }
      - alertname: Only1mcpTaskFailing
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'b has a background task that died'
              runbook_url: deploy/manual/operations/runbooks.md#taskfailing
  - name: DerivedDataFailing
    interval: 1m
    input_series:
      - { series: 'only1mcp_derived_failing{instance="a", kind="cost_totals"}', values: 1x9 0x10 }
      - { series: 'only1mcp_derived_failing{instance="b", kind="cost_totals"}', values: 1x20 }
    alert_rule_test:
      - { alertname: Only1mcpDerivedDataFailing, eval_time: 14m }
      - alertname: Only1mcpDerivedDataFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, kind: cost_totals }
            exp_annotations:
              summary: 'b cannot update its cost_totals'
              runbook_url: deploy/manual/operations/runbooks.md#deriveddatafailing
  - name: TaskHung
    interval: 1m
    input_series:
      - { series: 'only1mcp_task_hung{instance="b", task="signing"}', values: _ _ 1x7 }
    alert_rule_test:
      - { alertname: Only1mcpTaskHung, eval_time: 1m }
      - alertname: Only1mcpTaskHung
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, task: signing }
            exp_annotations:
              summary: 'The task signing hangs on b'
              runbook_url: deploy/manual/operations/runbooks.md#taskhung
  - name: LogLinesDropped
    interval: 1m
    input_series:
      - { series: 'only1mcp_log_lines_dropped_total{instance="a"}', values: 0x9 }
      - { series: 'only1mcp_log_lines_dropped_total{instance="b"}', values: 0 0 1x7 }
    alert_rule_test:
      - { alertname: Only1mcpLogLinesDropped, eval_time: 1m }
      - alertname: Only1mcpLogLinesDropped
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'b cannot write its log'
              runbook_url: deploy/manual/operations/runbooks.md#loglinesdropped
  - name: DiskFills, at 80 %
    interval: 1m
    input_series:
      - { series: 'only1mcp_capacity_used{instance="a", bound="disk_bytes"}', values: 79x9 }
      - { series: 'only1mcp_capacity_limit{instance="a", bound="disk_bytes"}', values: 100x9 }
      - { series: 'only1mcp_capacity_used{instance="b", bound="disk_bytes"}', values: 80x9 }
      - { series: 'only1mcp_capacity_limit{instance="b", bound="disk_bytes"}', values: 100x9 }
      - { series: 'only1mcp_capacity_used{instance="c", bound="disk_bytes"}', values: 90x9 }
      - { series: 'only1mcp_capacity_limit{instance="c", bound="disk_bytes"}', values: 100x9 }
      - { series: 'only1mcp_capacity_used{instance="a", bound="sessions"}', values: 99x9 }
      - { series: 'only1mcp_capacity_limit{instance="a", bound="sessions"}', values: 100x9 }
      - { series: 'only1mcp_disk_left_seconds{instance="b"}', values: 1080000x9 }
      - { series: 'only1mcp_disk_left_seconds{instance="c"}', values: Inf Inf Inf Inf Inf Inf }
    alert_rule_test:
      - { alertname: Only1mcpDiskFills, eval_time: 4m }
      - alertname: Only1mcpDiskFills
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'b runs out of disk space in 12.5 days'
              runbook_url: deploy/manual/operations/runbooks.md#diskfills
          - exp_labels: { severity: warning, instance: c }
            exp_annotations:
              summary: 'c runs out of disk space'
              runbook_url: deploy/manual/operations/runbooks.md#diskfills
  - name: LimitNear
    interval: 1m
    input_series:
      - { series: 'only1mcp_capacity_used{instance="a", bound="max_users", tenant="acme"}', values: 80x19 }
      - { series: 'only1mcp_capacity_limit{instance="a", bound="max_users", tenant="acme"}', values: 100x19 }
      - { series: 'only1mcp_capacity_used{instance="b", bound="max_users", tenant="acme"}', values: 80x19 }
      - { series: 'only1mcp_capacity_limit{instance="b", bound="max_users", tenant="acme"}', values: 100x19 }
      - { series: 'only1mcp_capacity_used{instance="a", bound="max_users", tenant="globex"}', values: 79x19 }
      - { series: 'only1mcp_capacity_limit{instance="a", bound="max_users", tenant="globex"}', values: 100x19 }
      - { series: 'only1mcp_capacity_used{instance="a", bound="sessions"}', values: 95x19 }
      - { series: 'only1mcp_capacity_limit{instance="a", bound="sessions"}', values: 100x19 }
      - { series: 'only1mcp_capacity_used{instance="a", bound="disk_bytes"}', values: 95x19 }
      - { series: 'only1mcp_capacity_limit{instance="a", bound="disk_bytes"}', values: 100x19 }
    alert_rule_test:
      - { alertname: Only1mcpLimitNear, eval_time: 14m }
      - alertname: Only1mcpLimitNear
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, bound: max_users, tenant: acme }
            exp_annotations:
              summary: 'max_users of acme is at 80%'
              runbook_url: deploy/manual/operations/runbooks.md#limitnear
          - exp_labels: { severity: warning, bound: sessions }
            exp_annotations:
              summary: 'sessions is at 95%'
              runbook_url: deploy/manual/operations/runbooks.md#limitnear
  - name: DiskDamaged
    interval: 1m
    input_series:
      - { series: 'only1mcp_scrub_faults_total{instance="a"}', values: 0x3 }
      - { series: 'only1mcp_scrub_faults_total{instance="b"}', values: 0 1 }
    alert_rule_test:
      - { alertname: Only1mcpDiskDamaged, eval_time: 0m }
      - alertname: Only1mcpDiskDamaged
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, instance: b }
            exp_annotations:
              summary: 'b found damage in its data directory'
              runbook_url: deploy/manual/operations/runbooks.md#diskdamaged
  - name: KeysNotRenewed
    interval: 1m
    input_series:
      - { series: 'only1mcp_keys_not_renewed_total{instance="a"}', values: 1x3 }
      - { series: 'only1mcp_keys_not_renewed_total{instance="b"}', values: 0 0 1 }
    alert_rule_test:
      - { alertname: Only1mcpKeysNotRenewed, eval_time: 1m }
      - alertname: Only1mcpKeysNotRenewed
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'b could not get a key that was due'
              runbook_url: deploy/manual/operations/runbooks.md#keysnotrenewed
  - name: TenantKeyLocked
    interval: 1m
    input_series:
      - { series: 'only1mcp_tenant_keys_locked{instance="a"}', values: 0x3 }
      - { series: 'only1mcp_tenant_keys_locked{instance="b"}', values: 1x3 }
    alert_rule_test:
      - { alertname: Only1mcpTenantKeyLocked, eval_time: 0m }
      - alertname: Only1mcpTenantKeyLocked
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, instance: b }
            exp_annotations:
              summary: "b lacks a tenant's key, and refuses its calls"
              runbook_url: deploy/manual/operations/runbooks.md#tenantkeylocked
  - name: TenantUnavailable
    interval: 1m
    input_series:
      - { series: 'only1mcp_ready{job="only1mcp", instance="a"}', values: 1x3 }
      - { series: 'only1mcp_tenant_ready{job="only1mcp", instance="a", tenant="acme"}', values: 0x3 }
      - { series: 'only1mcp_tenant_ready{job="only1mcp", instance="a", tenant="globex"}', values: 0x3 }
      - { series: 'only1mcp_tenant_ready{job="only1mcp", instance="b", tenant="globex"}', values: 1x3 }
      - { series: 'only1mcp_ready{job="only1mcp-down"}', values: 0x3 }
      - { series: 'only1mcp_tenant_ready{job="only1mcp-down", tenant="acme"}', values: 0x3 }
    alert_rule_test:
      - { alertname: Only1mcpTenantUnavailable, eval_time: 0m }
      - alertname: Only1mcpTenantUnavailable
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, job: only1mcp, tenant: acme }
            exp_annotations:
              summary: 'No ready node runs the calls of acme'
              runbook_url: deploy/manual/operations/runbooks.md#tenantunavailable
  - name: PromiseAtRisk
    interval: 1m
    input_series:
      - { series: 'only1mcp:tenant_left_seconds:month{tenant="acme"}', values: 134 133 }
      - { series: 'only1mcp:tenant_down_seconds:month{tenant="acme"}', values: 134 135 }
      - { series: 'only1mcp:tenant_down{tenant="acme"}', values: 0 }
      - { series: 'only1mcp:tenant_left_seconds:month{tenant="long-ago"}', values: 0 0 }
      - { series: 'only1mcp:tenant_down_seconds:month{tenant="long-ago"}', values: 268 268 }
    alert_rule_test:
      - { alertname: Only1mcpPromiseAtRisk, eval_time: 0m }
      - alertname: Only1mcpPromiseAtRisk
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, tenant: acme }
            exp_annotations:
              summary: 'acme has had more than half of the downtime that this month allows'
              runbook_url: deploy/manual/operations/runbooks.md#promiseatrisk
  - name: LedgerBroken
    interval: 1m
    input_series:
      - { series: 'only1mcp_ledger_broken_total{instance="a"}', values: 0x3 }
      - { series: 'only1mcp_ledger_broken_total{instance="b"}', values: 0 1 }
    alert_rule_test:
      - { alertname: Only1mcpLedgerBroken, eval_time: 0m }
      - alertname: Only1mcpLedgerBroken
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, instance: b }
            exp_annotations:
              summary: 'b found a contradiction in the counting of a limit'
              runbook_url: deploy/manual/operations/runbooks.md#ledgerbroken
  - name: RecoveryPointOld
    interval: 1m
    input_series:
      - { series: 'only1mcp_backup_interval_seconds{job="only1mcp"}', values: 60x20 }
      - { series: 'only1mcp_backup_recovery_point_age_seconds{job="only1mcp"}', values: 0+60x20 }
    alert_rule_test:
      - { alertname: Only1mcpRecoveryPointOld, eval_time: 12m }
      - alertname: Only1mcpRecoveryPointOld
        eval_time: 13m
        exp_alerts:
          - exp_labels: { severity: warning, job: only1mcp }
            exp_annotations:
              summary: 'The recovery point of only1mcp is overdue or unknown'
              runbook_url: deploy/manual/operations/runbooks.md#recoverypointold
  - name: RecoveryPointOld, unknown
    interval: 1m
    input_series:
      - { series: 'only1mcp_backup_interval_seconds{job="only1mcp"}', values: 60x20 }
      - { series: 'only1mcp_backup_interval_seconds{job="only1mcp-2"}', values: 0x20 }
    alert_rule_test:
      - { alertname: Only1mcpRecoveryPointOld, eval_time: 4m }
      - alertname: Only1mcpRecoveryPointOld
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: only1mcp }
            exp_annotations:
              summary: 'The recovery point of only1mcp is overdue or unknown'
              runbook_url: deploy/manual/operations/runbooks.md#recoverypointold
  - name: BackupFailing
    interval: 1m
    input_series:
      - { series: 'only1mcp_backup_failures{job="only1mcp"}', values: 1x20 }
      - { series: 'only1mcp_backup_failures{job="only1mcp-2"}', values: 0x20 }
    alert_rule_test:
      - { alertname: Only1mcpBackupFailing, eval_time: 14m }
      - alertname: Only1mcpBackupFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: only1mcp }
            exp_annotations:
              summary: 'Scheduled backups of only1mcp are failing'
              runbook_url: deploy/manual/operations/runbooks.md#backupfailing
  - name: BackupOld
    interval: 1m
    input_series:
      - { series: 'only1mcp_backup_timestamp_seconds{job="only1mcp", instance="a"}', values: 0x61 }
      - { series: 'only1mcp_backup_timestamp_seconds{job="only1mcp-2", instance="b"}', values: 0x61 }
      - { series: 'only1mcp_backup_timestamp_seconds{job="only1mcp-2", instance="c"}', values: 1x61 }
    alert_rule_test:
      - { alertname: Only1mcpBackupOld, eval_time: 59m }
      - alertname: Only1mcpBackupOld
        eval_time: 60m
        exp_alerts:
          - exp_labels: { severity: warning, job: only1mcp }
            exp_annotations:
              summary: 'only1mcp has had no backup for 26 hours'
              runbook_url: deploy/manual/operations/runbooks.md#backupold
  - name: BackupOld, taken a minute less than 26 hours before the start
    interval: 1m
    input_series:
      - { series: 'only1mcp_backup_timestamp_seconds{job="only1mcp"}', values: -93540x62 }
    alert_rule_test:
      - { alertname: Only1mcpBackupOld, eval_time: 61m }
      - alertname: Only1mcpBackupOld
        eval_time: 62m
        exp_alerts:
          - exp_labels: { severity: warning, job: only1mcp }
            exp_annotations:
              summary: 'only1mcp has had no backup for 26 hours'
              runbook_url: deploy/manual/operations/runbooks.md#backupold
  - name: CheckpointsLate
    interval: 1m
    input_series:
      - { series: 'only1mcp_audit_checkpoint_age_seconds{instance="a"}', values: 10x3 }
      - { series: 'only1mcp_audit_checkpoint_age_seconds{instance="b"}', values: 11x3 }
    alert_rule_test:
      - { alertname: Only1mcpCheckpointsLate, eval_time: 0m }
      - alertname: Only1mcpCheckpointsLate
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: "Audit events at b wait for a majority's signatures"
              runbook_url: deploy/manual/operations/runbooks.md#checkpointslate
  - name: SegmentsLacking
    interval: 1m
    input_series:
      - { series: 'only1mcp_audit_segments_lacking{instance="a"}', values: 1x58 0 0 }
      - { series: 'only1mcp_audit_segments_lacking{instance="b"}', values: 1x60 }
    alert_rule_test:
      - { alertname: Only1mcpSegmentsLacking, eval_time: 59m }
      - alertname: Only1mcpSegmentsLacking
        eval_time: 60m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'b lacks parts of the audit trail'
              runbook_url: deploy/manual/operations/runbooks.md#segmentslacking
  - name: ArchiveFailing
    interval: 1m
    input_series:
      - { series: 'only1mcp_archive_failures_total{instance="a"}', values: 0+2x30 60x40 }
      - { series: 'only1mcp_archive_failures_total{instance="b"}', values: 0+2x70 }
    alert_rule_test:
      - { alertname: Only1mcpArchiveFailing, eval_time: 59m }
      - alertname: Only1mcpArchiveFailing
        eval_time: 62m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'b cannot use the archive'
              runbook_url: deploy/manual/operations/runbooks.md#archivefailing
  - name: DeliveryFailing
    interval: 1m
    input_series:
      - { series: 'only1mcp_delivery_failing{kind="sink", tenant="acme", id="siem"}', values: 1+1x15 }
      - { series: 'only1mcp_delivery_failing{kind="sink", tenant="acme", id="mended"}', values: 1x9 stale }
    alert_rule_test:
      - { alertname: Only1mcpDeliveryFailing, eval_time: 14m }
      - alertname: Only1mcpDeliveryFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, kind: sink, tenant: acme, id: siem }
            exp_annotations:
              summary: 'The sink siem of acme takes no events'
              runbook_url: deploy/manual/operations/runbooks.md#deliveryfailing
  - name: SinkBehind
    interval: 1m
    input_series:
      - { series: 'only1mcp_sink_lag{instance="a"}', values: 100000x15 }
      - { series: 'only1mcp_sink_lag{instance="b"}', values: 100001x15 }
    alert_rule_test:
      - { alertname: Only1mcpSinkBehind, eval_time: 14m }
      - alertname: Only1mcpSinkBehind
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: 'A sink of b is more than 100,000 events behind'
              runbook_url: deploy/manual/operations/runbooks.md#sinkbehind
  - name: FolderNotApplied
    interval: 1m
    input_series:
      - { series: 'only1mcp_folder_failed{job="only1mcp"}', values: 1x7 0x8 }
      - { series: 'only1mcp_folder_differences{job="only1mcp"}', values: 0x7 2x8 }
    alert_rule_test:
      - { alertname: Only1mcpFolderNotApplied, eval_time: 14m }
      - alertname: Only1mcpFolderNotApplied
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: only1mcp }
            exp_annotations:
              summary: 'only1mcp differs from the directory that it follows'
              runbook_url: deploy/manual/operations/runbooks.md#foldernotapplied
  - name: RestartBlocked
    interval: 1m
    input_series:
      - { series: 'only1mcp_restart_blocked{instance="a"}', values: 0 1x6 }
    alert_rule_test:
      - { alertname: Only1mcpRestartBlocked, eval_time: 5m }
      - alertname: Only1mcpRestartBlocked
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: 'a could not start again'
              runbook_url: deploy/manual/operations/runbooks.md#restartblocked
  - name: GenerationLocked
    interval: 1m
    input_series:
      - { series: 'only1mcp_generations_locked{instance="a"}', values: 0 1x6 }
    alert_rule_test:
      - { alertname: Only1mcpGenerationLocked, eval_time: 5m }
      - alertname: Only1mcpGenerationLocked
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: 'a lacks the key to personal data'
              runbook_url: deploy/manual/operations/runbooks.md#generationlocked
