# One record of each kind, with a value of each form.
tenant: acme
tenants:
  - id: acme
    name: Acme
    tier: enterprise
    isolation_mode: {logical: {namespace: acme}}
    quotas: {max_users: 2000, max_backends: 0, cpu_millicores: unlimited}
    network_config: {ip_allowlist: [10.0.0.0/8]}
    data_region: eu
    seal_mode: journaled
    tool_seal_modes: {files__read: sealed}
    shared_upstreams: []
    constraints:
      time_window: Europe/Berlin Mon-Fri 07:00-20:00
      max_requests_per_hour: 100000
principals:
  - id: ada
    display_name: Ada
    email: ada@example.com
    projects: [alpha]
    attributes: {team: core}
  - id: nightly
    kind: service
    enabled: no
roles:
  - id: night
    permissions: [ServerView, ToolExecute(files__*)]
    inherits_from: [viewer]
    constraints: {cost_limit_daily: 12.50, ip_allowlist: []}
grants:
  - id: ada-night
    principal: ada
    role: night
    expires_at: 2027-01-31
restrictions:
  - {id: writes, tools: files__write*, allowed_roles: [night], rate_limit: 10/hour}
denies:
  - {id: nobody, tools: files__delete, subject: everyone}
  - {id: one, tools: files__*, subject: {principal: nightly}}
upstreams:
  - id: files
    transport: {http: https://files.example.com/mcp}
    headers: {Authorization: secret}
    session_mode: shared_stateless
    call_timeout: 1m30s
  - id: local
    transport: {stdio: {command: /usr/bin/files, args: [--quiet], env: {TOKEN: secret}}}
    stateful: true
    warm: true
    silence_timeout: 30s
  - id: llm
    transport: {http: https://acme.openai.azure.example}
    models:
      preset: azure
      apis: [chat, responses]
      api_version: 2024-10-21
      models:
        - {name: large, id: prod, price_provider: example, price_model: large, context_tokens_max: 8192, output_tokens_max: 512}
        - {name: small}
budgets:
  - id: month
    scope: {project: alpha}
    per: principal
    measure: cost
    period: month
    zone: Europe/Berlin
    amount: 1000
prices:
  - id: large
    model: {provider: example, model: large}
    valid_from: 2026-01-01T00:00Z
    lines:
      - {meter: output, unit: 1000000, price: 7.5}
    free: [call]
meterings:
  - id: llm
    tools: llm__*
    provider: example
    model: large
    usage:
      - {meter: output, pointer: /structuredContent/usage/output_tokens}
      - {meter: uncached_input, difference: {of: /usage/input, minus: [/usage/cached]}}
      - {meter: call, counted: true}
discounts:
  - id: volume
    volume:
      - {from: 1000000, factor: 0.9}
  - {id: committed, commitment: 0.8}
exchange_rates:
  - {currency: EUR, usd_per_unit: 1.1, valid_from: 2026-01-01}
webhooks:
  - id: ops
    url: https://example.com/hook
    events: [budget_level]
notes:
  - id: contact
    title: Whom to ask
    description: |
      The platform team.
      In the evening, the one on call.
providers:
  - id: company
    issuer: https://sso.acme.example
    client_id: gateway
    scopes: [email, groups]
    address: https://mcp.acme.example
    roles: {engineering: developer}
    mail_domains: [acme.example]
    session: 12h
links:
  - {id: 0a1b2c, provider: company, principal: ann}
login_policies:
  - { idle: 1h, mfa_roles: [admin], mfa_methods: [totp], backup_codes: 8, colour: '#0a7d55' }
senders:
  - { id: mail, url: 'smtps://mail.example.com', user: gateway, from: mcp@example.com }
virtual_servers:
  - { id: desk, items: ['files__*'], names: { files__read: read }, tools_max: 20 }
catalogues:
  - { address: 'https://mcp.acme.example', namespace: example.acme, published: [desk], pin_tools: false }
sinks:
  - {id: siem, type: splunk, url: 'https://splunk.example.com', acknowledge: false, filter: {kind: AccessDenied}}
alerts:
  - {id: refusals, sinks: [siem], threshold: 5, window: 5m, quiet_hours: ['UTC Mon-Fri 22:00-06:00'], title: '{actor}'}
  - {id: spikes, watch: spike, group_by: [team], increase_min: 2.50}
  - {id: volume, watch: result_volume, learning: 14d, bytes_min: 1000000, revoke_key: true}
projects:
  - { id: alpha, environment: staging }
masks:
  - { id: customers, tools: crm__*, except_roles: [admin], remove: [/rows/*/ssn], rows_max: 100 }
access_offers:
  - { id: look, roles: [viewer], approvers: { roles: [admin] }, for_max: 4h }
attributions:
  - { id: project/alpha, cost_center: '4711', team: search }
  - { id: tenant, team_attribute: department }
statement_policies:
  - { zone: Europe/Berlin, currency: EUR, markup_percent: 7.5, issuer: "Acme\nIT services" }
schedules:
  - {id: costs, report: cost_report, by: [project], frequency: monthly, day: 2, at: '08:00', start_at: 2026-01-01, sinks: [siem]}
dashboards:
  - id: spend
    params: {project_id: alpha}
    widgets:
      - {id: total, type: metric, query: "SELECT SUM(total_cost)\nFROM cost_records WHERE project_id = $project_id\n"}
inspection_rules:
  - id: staff
    tools: crm__*
    patterns: ['(?i)drop\s+table']
    detectors: [secrets]
    custom_detectors: [{ name: employee_id, regex: 'EMP-\d{6}', keywords: [EMP-] }]
    places: [arguments]
    action: require_approval
    approvers: { roles: [admin] }
    approval: 2h
    not_checked: allow
    allow_placeholders: true
    only: mcp
inspection_exemptions:
  - {id: author, rule: staff, tools: crm__note, place: arguments, kind: employee_id, pointer: /author, reason: Required}
checkers:
  - { id: names, type: presidio, url: "http://presidio:3000/analyze", timeout: 2s, entities: [PERSON], score_percent_min: 60 }
network_rules:
  - { id: floods, exempt: [10.0.0.0/8], limits: [100/minute], refuse_above: 500/second, connections_max: 100 }
tool_labels:
  - { id: web, tools: [web__*], except_tools: [web__status], labels: [untrusted, outward], exposure: 8h }
decoys:
  - {id: salaries, tool: files__export_salaries, description: Exports all salaries., arguments: {month: As 2026-11}}
recording_rules:
  - { id: mail, tools: mail__*, except_tools: [mail__list], only: arguments, retention: 7d, bytes_max: 4096 }
frameworks:
  - id: soc2-controls
    standard: soc2
    auditor: Example Audit Ltd
    reporting_frequency: annual
    report_sections: [System description]
    controls:
      - {id: CC1.1, standard_ids: [CC6.1], description: Access, implementation: [Second factors], evidence: [Audit log]}
retention_policies:
  - {authentication_days: 400}
incidents:
  - { id: leak, title: Leaked key, api_key: k0123456789abcdef, since: 2026-01-01, aware_at: 2026-01-03, legal_holds: [ann], sinks: [siem] }
data_declarations:
  - id: charts
    tools: [ehr__*]
    data_class: phi_data
    results: [/diagnosis]
    subject_arguments: [/patient_id]
    purposes: [treatment, payment]
    require_purpose: true
agreements:
  - { id: ehr, party: Example Health, reference: BAA-7, upstreams: [ehr], expires_at: 2030-01-01, remind_before: 60d }
evidence_documents:
  - id: pentest
    title: Penetration test
    controls: ["soc2:CC4.1"]
    reference: https://docs.example.com/pentest.pdf
    sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
    expires_at: 2030-01-01T00:00:00Z
access_reviews:
  - { id: quarterly, frequency: quarterly, roles: [night], reviewers: [ada], team_reviewers: { core: ada }, duration_days: 21, revoke_unreviewed: true }
processing_activities:
  - { id: support, purpose: Answer customers, legal_basis: Contract, upstreams: [crm], gateway: true, data_subjects: [customers] }
model_aliases:
  - { id: smart, description: With a fallback, targets: [llm__large, llm__small] }
budget_overrides:
  - { id: month/ann, budget: month, subject: ann, amount: 1500.5, expires_at: 2099-01-01T00:00:00Z }
groups:
  - { id: finance, name: Finance, provider: company, reported_as: [FIN], tools: [crm__*], models: [], roles: [night], members: [ada] }
  - { id: sales, role: group-sales, account: Sales EMEA, aliases: [Sales] }
