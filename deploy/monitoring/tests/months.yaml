# For `promtool test rules`: a month boundary. For speed it evaluates once a day, and each sample counts as 15 seconds.
rule_files: [../availability.yaml]
evaluation_interval: 1d
group_eval_order: [only1mcp-availability, only1mcp-availability-by-month, only1mcp-availability-of-calls]
tests:
  - name: each month has its own downtime and length, and stays readable
    interval: 1d
    input_series:
      - { series: only1mcp_ready, values: 1x70 }
      # Down on 1 and 31 January, and on 1 February.
      - { series: 'only1mcp_tenant_ready{tenant="acme"}', values: 0 1x28 0 0 1x38 }
    promql_expr_test:
      - expr: sum by (month) (last_over_time(only1mcp:tenant_left_seconds:month[400d]))
        eval_time: 70d
        exp_samples:
          - { labels: '{month="1970-01"}', value: 238 } # 268 less 30
          - { labels: '{month="1970-02"}', value: 227 } # 242 less 15
          - { labels: '{month="1970-03"}', value: 268 }

  - name: each month has its own calls
    interval: 1d
    input_series:
      - { series: 'only1mcp_tenant_ready{tenant="acme"}', values: 1x40 }
      - { series: 'only1mcp:tenant_calls:2m{tenant="acme", month="1970-01"}', values: 10000x30 }
      - { series: 'only1mcp:tenant_call_failures:2m{tenant="acme", month="1970-01"}', values: 40 }
      - { series: 'only1mcp:tenant_calls:2m{tenant="acme", month="1970-02"}', values: _x31 10000x9 }
    promql_expr_test:
      - expr: round(sum by (month) (last_over_time(only1mcp:tenant_left_calls:month[400d])))
        eval_time: 40d
        exp_samples:
          - { labels: '{month="1970-01"}', value: -9 }
          - { labels: '{month="1970-02"}', value: 10 }
