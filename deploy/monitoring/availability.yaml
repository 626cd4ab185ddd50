# Availability by tenant and calendar month (UTC), against the target. A tenant is available while a ready node runs its
# calls, and the same target applies to the share of its calls that the cluster serves.
# Explained in deploy/manual/operations/monitoring.md. A cluster is a pair of `job` and `namespace`.
groups:
  - name: only1mcp-availability
    interval: 15s # The rules of the month count each sample as 15 seconds.
    rules:
      # While no node answers, the tenants last seen are down. A cluster that is no longer scraped is dropped after a day.
      - record: only1mcp:tenant_available
        expr: |
          max by (job, namespace, tenant) (
            only1mcp_tenant_ready
            or (
              0 * last_over_time(only1mcp:tenant_available[1h])
              and on (job, namespace) (up or last_over_time(only1mcp_ready[1d]))
              unless on (job, namespace) only1mcp_ready
            )
          )
          * on () group_left (month)
          label_replace(count_values("month", year() * 100 + month()), "month", "$1-$2", "month", "(....)(..)")
      # Has samples only while a tenant is down, so that a month of them is quickly counted.
      - record: only1mcp:tenant_down
        expr: only1mcp:tenant_available == 0
      - record: only1mcp:month_seconds
        expr: group by (job, namespace, month) (only1mcp:tenant_available) * scalar(days_in_month()) * 86400
      - record: only1mcp:month_elapsed_seconds
        expr: 0 * only1mcp:month_seconds + (scalar(day_of_month()) - 1) * 86400 + time() % 86400

  # These continue for ten minutes after a month's end, so that their last value covers all of it.
  - name: only1mcp-availability-by-month
    interval: 2m
    rules:
      # The availability target. A series of this name with a label `tenant` overrides it for that tenant.
      - record: only1mcp:uptime_sla
        expr: vector(0.9999)
      - record: only1mcp:tenant_down_seconds:month
        expr: |
          15 * count_over_time(only1mcp:tenant_down[32d]) and last_over_time(only1mcp:tenant_available[10m])
          or 0 * last_over_time(only1mcp:tenant_available[10m])
      - record: only1mcp:watched_seconds:month
        expr: 15 * count_over_time(only1mcp:month_seconds[32d]) and last_over_time(only1mcp:month_seconds[10m])
      - record: only1mcp:unwatched_seconds:month
        expr: clamp_min(last_over_time(only1mcp:month_elapsed_seconds[10m]) - only1mcp:watched_seconds:month, 0)
      - record: only1mcp:tenant_availability:month
        expr: 1 - only1mcp:tenant_down_seconds:month / ignoring (tenant) group_left () only1mcp:watched_seconds:month
      - record: only1mcp:tenant_promise:month
        expr: |
          0 * only1mcp:tenant_down_seconds:month + on (tenant) group_left () only1mcp:uptime_sla{tenant!=""}
          or 0 * only1mcp:tenant_down_seconds:month + on () group_left () only1mcp:uptime_sla{tenant=""}
      # How much longer the tenant may be down in this month. Below 0 the target is missed.
      - record: only1mcp:tenant_left_seconds:month
        expr: |
          round((1 - only1mcp:tenant_promise:month) * ignoring (tenant) group_left () last_over_time(only1mcp:month_seconds[10m]))
          - only1mcp:tenant_down_seconds:month

  - name: only1mcp-availability-of-calls
    interval: 2m # The first two rules count each sample as 120 seconds.
    rules:
      - record: only1mcp:tenant_calls:2m
        expr: |
          (120 * sum by (job, namespace, tenant) (rate(only1mcp_tenant_calls_total[4m])) > 0)
          * on () group_left (month)
          label_replace(count_values("month", year() * 100 + month()), "month", "$1-$2", "month", "(....)(..)")
      - record: only1mcp:tenant_call_failures:2m
        expr: |
          (120 * sum by (job, namespace, tenant) (rate(only1mcp_tenant_call_failures_total[4m])) > 0)
          * on () group_left (month)
          label_replace(count_values("month", year() * 100 + month()), "month", "$1-$2", "month", "(....)(..)")
      - record: only1mcp:tenant_calls:month
        expr: sum_over_time(only1mcp:tenant_calls:2m[32d]) and on (job, namespace, month) last_over_time(only1mcp:month_seconds[10m])
      - record: only1mcp:tenant_call_failures:month
        expr: sum_over_time(only1mcp:tenant_call_failures:2m[32d]) and only1mcp:tenant_calls:month or 0 * only1mcp:tenant_calls:month
      - record: only1mcp:tenant_call_availability:month
        expr: 1 - only1mcp:tenant_call_failures:month / only1mcp:tenant_calls:month
      # The share of calls that may fail.
      - record: only1mcp:tenant_call_budget
        expr: |
          group without (month) (only1mcp:tenant_calls:month) - on (tenant) group_left () only1mcp:uptime_sla{tenant!=""}
          or group without (month) (only1mcp:tenant_calls:month) - on () group_left () only1mcp:uptime_sla{tenant=""}
      # How many more of this month's calls so far could have failed. Below 0 the target is missed.
      - record: only1mcp:tenant_left_calls:month
        expr: |
          only1mcp:tenant_calls:month * ignoring (month) group_left () only1mcp:tenant_call_budget
          - only1mcp:tenant_call_failures:month
