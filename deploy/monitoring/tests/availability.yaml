# For `promtool test rules`. Its time begins on 1 January 1970, a month in which 99.99 % allow 268 seconds.
rule_files: [../availability.yaml]
evaluation_interval: 15s
group_eval_order: [only1mcp-availability, only1mcp-availability-by-month, only1mcp-availability-of-calls]
tests:
  - name: one ready node is enough, a suspended tenant is not down, and a tenant may have its own promise
    interval: 15s
    input_series:
      - { series: 'only1mcp_ready{instance="a"}', values: 1x39 }
      - { series: 'only1mcp_tenant_ready{instance="a", tenant="acme"}', values: 1x9 0x3 1x25 }
      - { series: 'only1mcp_tenant_ready{instance="b", tenant="acme"}', values: 0x39 }
      - { series: 'only1mcp_tenant_ready{instance="a", tenant="globex"}', values: 0x19 1x19 }
      - { series: 'only1mcp_tenant_ready{instance="a", tenant="suspended"}', values: 1x9 stale }
      - { series: 'only1mcp:uptime_sla{tenant="acme"}', values: 0.999x39 }
    promql_expr_test:
      - expr: sum by (tenant, month) (only1mcp:tenant_availability:month)
        eval_time: 9m45s
        exp_samples:
          - { labels: '{tenant="acme", month="1970-01"}', value: 0.9 }
          - { labels: '{tenant="globex", month="1970-01"}', value: 0.5 }
          - { labels: '{tenant="suspended", month="1970-01"}', value: 1 }
      - expr: sum by (tenant) (only1mcp:tenant_left_seconds:month)
        eval_time: 9m45s
        exp_samples:
          - { labels: '{tenant="acme"}', value: 2618 } # 2,678 less 60
          - { labels: '{tenant="globex"}', value: -32 } # 268 less 300
          - { labels: '{tenant="suspended"}', value: 268 }

  - name: a cluster that is silent is down, also when its targets are gone, and another cluster does not hide it
    interval: 15s
    input_series:
      - { series: 'only1mcp_ready{namespace="one"}', values: 1x3 stale _x27 1x7 }
      - { series: 'only1mcp_tenant_ready{namespace="one", tenant="acme"}', values: 1x3 stale _x27 1x7 }
      - { series: 'only1mcp_ready{namespace="two"}', values: 1x39 }
      - { series: 'only1mcp_tenant_ready{namespace="two", tenant="acme"}', values: 1x39 }
    promql_expr_test:
      - expr: sum by (namespace) (only1mcp:tenant_down_seconds:month)
        eval_time: 9m45s
        exp_samples:
          - { labels: '{namespace="one"}', value: 420 }
          - { labels: '{namespace="two"}', value: 0 }

  - name: time before the first scrape is neither up nor down
    interval: 15s
    input_series:
      - { series: only1mcp_ready, values: _x8 1x3 }
      - { series: 'only1mcp_tenant_ready{tenant="acme"}', values: _x8 1 0 1 1 }
    promql_expr_test:
      - expr: sum(only1mcp:unwatched_seconds:month)
        eval_time: 2m45s
        exp_samples: [{ labels: '{}', value: 105 }]
      - expr: sum(only1mcp:tenant_availability:month)
        eval_time: 2m45s
        exp_samples: [{ labels: '{}', value: 0.75 }]
