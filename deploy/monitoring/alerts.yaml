# Alert rules for Prometheus. Each has a runbook, and a test in tests/alerts.yaml. A cluster is a pair of `job`, whose name
# begins with only1mcp, and `namespace`. PromiseAtRisk and CallBudget* need availability.yaml.
groups:
  - name: only1mcp-cluster
    rules:
      - alert: Only1mcpClusterSilent
        expr: |
          group by (job, namespace) (up{job=~"only1mcp.*"} or last_over_time(only1mcp_ready[1d]))
          unless on (job, namespace) only1mcp_ready
          or absent(up{job=~"only1mcp.*"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No node gives metrics: the cluster is down, or cannot be scraped'
          runbook_url: deploy/manual/operations/runbooks.md#clustersilent
      - alert: Only1mcpNoQuorum
        expr: min by (job, namespace) (only1mcp_freshness_seconds) > 5
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: 'No node of {{ $labels.job }} reaches a majority: calls are refused'
          runbook_url: deploy/manual/operations/runbooks.md#noquorum
      - alert: Only1mcpNoNodeReady
        expr: |
          max by (job, namespace) (only1mcp_ready) == 0
          unless min by (job, namespace) (only1mcp_freshness_seconds) > 5
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No node of {{ $labels.job }} is ready: the load balancer sends no calls'
          runbook_url: deploy/manual/operations/runbooks.md#nonodeready
      - alert: Only1mcpQuorumAtRisk
        expr: |
          sum by (job, namespace) (only1mcp_raft_voter * only1mcp_ready)
          == floor(max by (job, namespace) (only1mcp_raft_voters) / 2) + 1
          < max by (job, namespace) (only1mcp_raft_voters)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'The next voter that {{ $labels.job }} loses stops all calls'
          runbook_url: deploy/manual/operations/runbooks.md#quorumatrisk
      - alert: Only1mcpNodeDown
        expr: up{job=~"only1mcp.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} gives no metrics'
          runbook_url: deploy/manual/operations/runbooks.md#nodedown
      - alert: Only1mcpEntriesOverwritten
        expr: max by (job, namespace) (only1mcp_raft_overwritten_members) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} lost acknowledged writes that a stopped member still has'
          runbook_url: deploy/manual/operations/runbooks.md#entriesoverwritten
      - alert: Only1mcpNodeNotReady
        expr: only1mcp_ready == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} takes no calls'
          runbook_url: deploy/manual/operations/runbooks.md#nodenotready
      - alert: Only1mcpNodeBehind
        expr: |
          max by (job, namespace) (only1mcp_raft_committed_index)
          - on (job, namespace) group_right () only1mcp_raft_applied_index > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is {{ $value }} entries behind'
          runbook_url: deploy/manual/operations/runbooks.md#nodebehind
      - alert: Only1mcpLeaderUnstable
        expr: max by (job, namespace) (changes(only1mcp_raft_term[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} elects again and again'
          runbook_url: deploy/manual/operations/runbooks.md#leaderunstable
      - alert: Only1mcpCommitsSlow
        expr: histogram_quantile(0.99, rate(only1mcp_commit_seconds_bucket[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Calls at {{ $labels.instance }} wait more than a second for their record'
          runbook_url: deploy/manual/operations/runbooks.md#commitsslow

  - name: only1mcp-hosts
    rules:
      - alert: Only1mcpClockStrays
        expr: abs(only1mcp_clock_offset_seconds) > 0.5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is more than half a second from the cluster's"
          runbook_url: deploy/manual/operations/runbooks.md#clockstrays
      - alert: Only1mcpClockJumpUnconfirmed
        expr: only1mcp_clock_unconfirmed_seconds > 86400
        labels: { severity: warning }
        annotations:
          summary: "Retention on {{ $labels.instance }} waits for a jump of log time to be confirmed"
          runbook_url: deploy/manual/operations/runbooks.md#clockjumpunconfirmed
      - alert: Only1mcpCertificateEnds
        expr: only1mcp_certificate_left_seconds < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.kind }} of port {{ $labels.port }} of {{ $labels.instance }} ends within 14 days'
          runbook_url: deploy/manual/operations/runbooks.md#certificateends
      - alert: Only1mcpTaskFailing
        expr: only1mcp_tasks_failing > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has a background task that died'
          runbook_url: deploy/manual/operations/runbooks.md#taskfailing
      - alert: Only1mcpTaskHung
        expr: only1mcp_task_hung > 0
        labels: { severity: warning }
        annotations:
          summary: 'The task {{ $labels.task }} hangs on {{ $labels.instance }}'
          runbook_url: deploy/manual/operations/runbooks.md#taskhung
      - alert: Only1mcpDerivedDataFailing
        expr: only1mcp_derived_failing > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot update its {{ $labels.kind }}'
          runbook_url: deploy/manual/operations/runbooks.md#deriveddatafailing
      - alert: Only1mcpLogLinesDropped
        expr: increase(only1mcp_log_lines_dropped_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot write its log'
          runbook_url: deploy/manual/operations/runbooks.md#loglinesdropped
      - alert: Only1mcpDiskFills
        expr: >-
          only1mcp_disk_free_bytes < 2 * 2^30 or only1mcp_disk_low == 1
          or max without (bound) (only1mcp_capacity_used{bound="disk_bytes"} / only1mcp_capacity_limit) >= 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} runs out of disk space
            {{- with printf "only1mcp_disk_left_seconds{instance=%q} / 86400 < Inf" $labels.instance | query }}
            in {{ . | first | value | printf "%.1f" }} days{{ end }}
          runbook_url: deploy/manual/operations/runbooks.md#diskfills
      - alert: Only1mcpLimitNear
        expr: >-
          max by (job, namespace, bound, tenant) (
            only1mcp_capacity_used{bound!="disk_bytes"} / only1mcp_capacity_limit
          ) >= 0.8
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.bound }}{{ with $labels.tenant }} of {{ . }}{{ end }} is at {{ $value | humanizePercentage }}
          runbook_url: deploy/manual/operations/runbooks.md#limitnear
      - alert: Only1mcpDiskDamaged
        expr: only1mcp_scrub_faults_total > 0 or only1mcp_files_repaired_total > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} found damage in its data directory'
          runbook_url: deploy/manual/operations/runbooks.md#diskdamaged
      - alert: Only1mcpRestartBlocked
        expr: only1mcp_restart_blocked > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} could not start again'
          runbook_url: deploy/manual/operations/runbooks.md#restartblocked
      - alert: Only1mcpGenerationLocked
        expr: only1mcp_generations_locked > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} lacks the key to personal data'
          runbook_url: deploy/manual/operations/runbooks.md#generationlocked
      - alert: Only1mcpKeysNotRenewed
        expr: increase(only1mcp_keys_not_renewed_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} could not get a key that was due'
          runbook_url: deploy/manual/operations/runbooks.md#keysnotrenewed
      - alert: Only1mcpTenantKeyLocked
        expr: only1mcp_tenant_keys_locked > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} lacks a tenant's key, and refuses its calls"
          runbook_url: deploy/manual/operations/runbooks.md#tenantkeylocked

  - name: only1mcp-calls
    rules:
      # Silent when no node is ready at all: other alerts report that once, not for every tenant.
      - alert: Only1mcpTenantUnavailable
        expr: |
          max by (job, namespace, tenant) (only1mcp_tenant_ready) == 0
          and on (job, namespace) only1mcp_ready == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No ready node runs the calls of {{ $labels.tenant }}'
          runbook_url: deploy/manual/operations/runbooks.md#tenantunavailable
      - alert: Only1mcpPromiseAtRisk
        expr: |
          only1mcp:tenant_left_seconds:month < only1mcp:tenant_down_seconds:month
          and last_over_time(only1mcp:tenant_down[1h])
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.tenant }} has had more than half of the downtime that this month allows'
          runbook_url: deploy/manual/operations/runbooks.md#promiseatrisk
      # At 14.4 times the allowed share, an hour uses 2 % of a month's budget. The short window ends the alert quickly.
      - alert: Only1mcpCallBudgetBurning
        expr: |
          sum by (job, namespace, tenant) (rate(only1mcp_tenant_call_failures_total[1h]))
          / sum by (job, namespace, tenant) (rate(only1mcp_tenant_calls_total[1h])) > 14.4 * only1mcp:tenant_call_budget
          and sum by (job, namespace, tenant) (rate(only1mcp_tenant_call_failures_total[5m]))
          / sum by (job, namespace, tenant) (rate(only1mcp_tenant_calls_total[5m])) > 14.4 * only1mcp:tenant_call_budget
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Calls of {{ $labels.tenant }} fail much faster than its target allows'
          runbook_url: deploy/manual/operations/runbooks.md#callbudgetburning
      - alert: Only1mcpCallBudgetSpent
        expr: only1mcp:tenant_left_calls:month < 0 and last_over_time(only1mcp:tenant_call_failures:2m[1h])
        labels: { severity: warning }
        annotations:
          summary: 'More calls of {{ $labels.tenant }} have failed this month than its target allows'
          runbook_url: deploy/manual/operations/runbooks.md#callbudgetspent
      - alert: Only1mcpCallsRefused
        expr: |
          sum by (job, namespace, reason) (rate(only1mcp_denials_total{
            reason=~"stale|overloaded|audit_unavailable|budget_unavailable|disk_low"
          }[2m])) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Calls are refused as {{ $labels.reason }}'
          runbook_url: deploy/manual/operations/runbooks.md#callsrefused
      - alert: Only1mcpAnswersWithheld
        expr: rate(only1mcp_calls_total{outcome="withheld"}[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} keeps back answers of upstreams'
          runbook_url: deploy/manual/operations/runbooks.md#answerswithheld
      - alert: Only1mcpUpstreamFailing
        expr: |
          sum by (job, namespace, tenant, upstream) (rate(only1mcp_upstream_calls_total{outcome=~"upstream_failed|timed_out"}[5m]))
          / sum by (job, namespace, tenant, upstream) (rate(only1mcp_upstream_calls_total[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'More than a tenth of the calls of {{ $labels.tenant }} to {{ $labels.upstream }} fail'
          runbook_url: deploy/manual/operations/runbooks.md#upstreamfailing
      - alert: Only1mcpModelFailing
        expr: min by (job, namespace, tenant, upstream, model) (only1mcp_model_up) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The model {{ $labels.model }} of the provider {{ $labels.upstream }} in {{ $labels.tenant }} fails'
          runbook_url: deploy/manual/operations/runbooks.md#modelfailing
      - alert: Only1mcpLedgerBroken
        expr: only1mcp_ledger_broken_total > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} found a contradiction in the counting of a limit'
          runbook_url: deploy/manual/operations/runbooks.md#ledgerbroken

  - name: only1mcp-records
    rules:
      - alert: Only1mcpRecoveryPointOld
        expr: |
          max by (job, namespace) (only1mcp_backup_interval_seconds) > 0
          unless on (job, namespace) only1mcp_backup_recovery_point_age_seconds <= 2 * only1mcp_backup_interval_seconds + 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The recovery point of {{ $labels.job }} is overdue or unknown'
          runbook_url: deploy/manual/operations/runbooks.md#recoverypointold
      - alert: Only1mcpBackupFailing
        expr: max by (job, namespace) (only1mcp_backup_failures) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Scheduled backups of {{ $labels.job }} are failing'
          runbook_url: deploy/manual/operations/runbooks.md#backupfailing
      - alert: Only1mcpBackupOld
        expr: |
          max by (job, namespace) (only1mcp_backup_timestamp_seconds) == 0
          or time() - max by (job, namespace) (only1mcp_backup_timestamp_seconds) > 26 * 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has had no backup for 26 hours'
          runbook_url: deploy/manual/operations/runbooks.md#backupold
      - alert: Only1mcpCheckpointsLate
        expr: only1mcp_audit_checkpoint_age_seconds > 10
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Audit events at {{ $labels.instance }} wait for a majority's signatures"
          runbook_url: deploy/manual/operations/runbooks.md#checkpointslate
      - alert: Only1mcpSegmentsLacking
        expr: only1mcp_audit_segments_lacking > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} lacks parts of the audit trail'
          runbook_url: deploy/manual/operations/runbooks.md#segmentslacking
      - alert: Only1mcpArchiveFailing
        expr: increase(only1mcp_archive_failures_total[10m]) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot use the archive'
          runbook_url: deploy/manual/operations/runbooks.md#archivefailing
      - alert: Only1mcpDeliveryFailing
        expr: max by (job, namespace, kind, tenant, id) (only1mcp_delivery_failing) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.kind }} {{ $labels.id }} of {{ $labels.tenant }} takes no events'
          runbook_url: deploy/manual/operations/runbooks.md#deliveryfailing
      - alert: Only1mcpSinkBehind
        expr: only1mcp_sink_lag > 100000
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'A sink of {{ $labels.instance }} is more than 100,000 events behind'
          runbook_url: deploy/manual/operations/runbooks.md#sinkbehind
      - alert: Only1mcpFolderNotApplied
        expr: max by (job, namespace) (only1mcp_folder_failed + only1mcp_folder_differences) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} differs from the directory that it follows'
          runbook_url: deploy/manual/operations/runbooks.md#foldernotapplied
