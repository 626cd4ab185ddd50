# Like alerts.yaml, for the alerts about calls and their upstreams.
rule_files: [../alerts.yaml]
evaluation_interval: 1m
tests:
  - name: CallsRefused
    interval: 1m
    input_series:
      - { series: 'only1mcp_denials_total{reason="overloaded"}', values: 0+1x9 }
      - { series: 'only1mcp_denials_total{reason="no_permission"}', values: 0+9x9 }
    alert_rule_test:
      - { alertname: Only1mcpCallsRefused, eval_time: 5m }
      - alertname: Only1mcpCallsRefused
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, reason: overloaded }
            exp_annotations:
              summary: 'Calls are refused as overloaded'
              runbook_url: deploy/manual/operations/runbooks.md#callsrefused
  - name: AnswersWithheld
    interval: 1m
    input_series:
      - { series: 'only1mcp_calls_total{instance="a", outcome="withheld"}', values: 7x9 }
      - { series: 'only1mcp_calls_total{instance="b", outcome="withheld"}', values: 0+1x9 }
    alert_rule_test:
      - { alertname: Only1mcpAnswersWithheld, eval_time: 5m }
      - alertname: Only1mcpAnswersWithheld
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, instance: b, outcome: withheld }
            exp_annotations:
              summary: 'b keeps back answers of upstreams'
              runbook_url: deploy/manual/operations/runbooks.md#answerswithheld
  - name: UpstreamFailing
    interval: 1m
    input_series:
      - { series: 'only1mcp_upstream_calls_total{tenant="acme", upstream="notes", outcome="success"}', values: 0+89x9 }
      - { series: 'only1mcp_upstream_calls_total{tenant="acme", upstream="notes", outcome="timed_out"}', values: 0+11x9 }
      - { series: 'only1mcp_upstream_calls_total{tenant="acme", upstream="mail", outcome="tool_error"}', values: 0+91x9 }
      - { series: 'only1mcp_upstream_calls_total{tenant="acme", upstream="mail", outcome="upstream_failed"}', values: 0+9x9 }
    alert_rule_test:
      - { alertname: Only1mcpUpstreamFailing, eval_time: 5m }
      - alertname: Only1mcpUpstreamFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, tenant: acme, upstream: notes }
            exp_annotations:
              summary: 'More than a tenth of the calls of acme to notes fail'
              runbook_url: deploy/manual/operations/runbooks.md#upstreamfailing
  - name: ModelFailing
    interval: 1m
    input_series:
      - { series: 'only1mcp_model_up{instance="a", tenant="acme", upstream="east", model="big"}', values: 0x9 }
      - { series: 'only1mcp_model_up{instance="b", tenant="acme", upstream="east", model="big"}', values: 1x9 }
      - { series: 'only1mcp_model_up{instance="a", tenant="acme", upstream="west", model="big"}', values: 0x3 1x6 }
    alert_rule_test:
      - { alertname: Only1mcpModelFailing, eval_time: 4m }
      - alertname: Only1mcpModelFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, tenant: acme, upstream: east, model: big }
            exp_annotations:
              summary: 'The model big of the provider east in acme fails'
              runbook_url: deploy/manual/operations/runbooks.md#modelfailing
  - name: CallBudgetBurning
    interval: 1m
    input_series:
      - { series: 'only1mcp_tenant_calls_total{tenant="a"}', values: 0+10000x12 }
      - { series: 'only1mcp_tenant_call_failures_total{tenant="a"}', values: 0+15x8 }
      - { series: 'only1mcp:tenant_call_budget{tenant="a"}', values: 0.0001x12 }
      - { series: 'only1mcp_tenant_calls_total{tenant="b"}', values: 0+10000x12 }
      - { series: 'only1mcp_tenant_call_failures_total{tenant="b"}', values: 0+14x8 }
      - { series: 'only1mcp:tenant_call_budget{tenant="b"}', values: 0.0001x12 }
    alert_rule_test:
      - { alertname: Only1mcpCallBudgetBurning, eval_time: 5m }
      - alertname: Only1mcpCallBudgetBurning
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: critical, tenant: a }
            exp_annotations:
              summary: 'Calls of a fail much faster than its target allows'
              runbook_url: deploy/manual/operations/runbooks.md#callbudgetburning
  - name: CallBudgetSpent
    interval: 1m
    input_series:
      - { series: 'only1mcp:tenant_left_calls:month{tenant="a"}', values: 0 -1 }
      - { series: 'only1mcp:tenant_left_calls:month{tenant="recovered"}', values: -1 -1 }
      - { series: 'only1mcp:tenant_call_failures:2m{tenant="a"}', values: 1 1 }
    alert_rule_test:
      - { alertname: Only1mcpCallBudgetSpent, eval_time: 0m }
      - alertname: Only1mcpCallBudgetSpent
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, tenant: a }
            exp_annotations:
              summary: 'More calls of a have failed this month than its target allows'
              runbook_url: deploy/manual/operations/runbooks.md#callbudgetspent
