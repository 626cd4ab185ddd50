# For `promtool test rules`: availability measured on calls.
rule_files: [../availability.yaml]
evaluation_interval: 2m
group_eval_order: [only1mcp-availability, only1mcp-availability-by-month, only1mcp-availability-of-calls]
tests:
  - name: failed calls miss the target while nodes are ready, across nodes and restarts, by each tenant's own target
    interval: 1m
    input_series:
      - { series: 'only1mcp_tenant_ready{tenant="acme"}', values: 1x20 }
      - { series: 'only1mcp_tenant_calls_total{instance="a", tenant="acme"}', values: 0x4 10000+10000x4 50000x10 }
      - { series: 'only1mcp_tenant_calls_total{instance="b", tenant="acme"}', values: 0x4 25000 0 25000x13 }
      - { series: 'only1mcp_tenant_call_failures_total{instance="b", tenant="acme"}', values: 0x4 20 0 10x13 }
      - { series: 'only1mcp_tenant_calls_total{tenant="globex"}', values: 0x4 100000x15 }
      - { series: 'only1mcp_tenant_call_failures_total{tenant="globex"}', values: 0x4 30x15 }
      - { series: 'only1mcp:uptime_sla{tenant="globex"}', values: 0.999x20 }
      - { series: 'only1mcp_tenant_calls_total{tenant="initech"}', values: 0x4 100000x15 }
      - { series: 'only1mcp_tenant_calls_total{tenant="idle"}', values: 0x20 }
    promql_expr_test:
      - expr: sum(only1mcp:tenant_availability:month)
        eval_time: 20m
        exp_samples: [{ labels: '{}', value: 1 }]
      - expr: round(10000 * only1mcp:tenant_call_availability:month)
        eval_time: 20m
        exp_samples:
          - { labels: '{tenant="acme", month="1970-01"}', value: 9997 }
          - { labels: '{tenant="globex", month="1970-01"}', value: 9997 }
          - { labels: '{tenant="initech", month="1970-01"}', value: 10000 }
      - expr: round(sum by (tenant) (only1mcp:tenant_left_calls:month))
        eval_time: 20m
        exp_samples:
          - { labels: '{tenant="acme"}', value: -20 }
          - { labels: '{tenant="globex"}', value: 70 }
          - { labels: '{tenant="initech"}', value: 10 }
