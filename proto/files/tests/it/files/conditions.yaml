# Every kind of condition on calls.
roles:
  - id: payer
    permissions: [ToolExecute(bank__*)]
    constraints:
      calls:
        upstreams: [bank]
        servers: [desk]
        environments: [staging, production]
        read_only: false
        destructive: false
        open_world: true
        arguments:
          - {tools: bank__pay, pointer: /amount, min: 0, max: 999.99}
          - {pointer: /currency, one_of: [EUR, USD]}
          - {pointer: /memo, length_min: 0, length_max: 140}
denies:
  - id: freeze
    tools: git__push
    subject: everyone
    starts_at: 2027-01-01
    expires_at: 2027-01-08
    observe: true
    when: {arguments: [{pointer: /branch, pattern: 'main|release-\d+'}, {pointer: /force, equals: true}]}
restrictions:
  - id: outside
    tools: files__write
    everyone: true
    require_approval: true
    approvers: {roles: [admin]}
    when: {arguments: [{pointer: /path, prefix: /srv/, not: true}]}
