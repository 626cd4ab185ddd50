# Strict inspection rules. Copy this file, adapt it, and apply it:
#
#   only1mcp ctl inspection recommended --set strict > protection.yaml
#   only1mcp ctl apply -f protection.yaml
#
# Unlike the recommended rules, they also stop ordinary work: they mask development passwords, refuse tests that quote an
# attack, and mask secrets in prompts. The patterns stop careless attacks, not determined ones. To limit what a tool can
# reach, use conditions on its arguments.
#
# No rule refuses a prompt, because a client repeats it in every later request. No rule changes a model's output, which
# may be code that an agent writes to a file.
inspection_rules:
  - id: sql-injection
    description: Text that breaks out of a quoted SQL value. Ordinary queries pass.
    tools: "*"
    only: mcp
    places: [arguments]
    action: refuse
    patterns:
      - (?i)'\s*or\s+'[a-z0-9]*'\s*=\s*'
      - (?i)'\s*or\s+[0-9]+\s*=\s*[0-9]+\s*(--|#|/\*)
      - (?i)^[^'\n]*'\s*\)?\s*;\s*(drop|truncate)\s+(table|database)\s
      - (?i)^[^'\n]*'\s*\)?\s*union\s+(all\s+)?select\s
      - (?i)exec(ute)?\s+(master\.(dbo)?\.)?xp_cmdshell

  - id: path-traversal
    description: Paths that climb to a system directory, or that hide the climb in URL encoding.
    tools: "*"
    only: mcp
    places: [arguments]
    action: refuse
    patterns:
      - (?i)^\S*(\.\.[/\\]+){2,}(etc|proc|root|windows)[/\\]
      - (?i)(%2e%2e(%2f|%5c|/)|\.\.(%2f|%5c)){2,}

  - id: credential-files
    description: A value that is the path of a well-known file of credentials.
    tools: "*"
    only: mcp
    places: [arguments]
    action: refuse
    patterns:
      - ^(file://)?/etc/(shadow|gshadow|sudoers)$
      - ^(file://)?/proc/(self|[0-9]+)/environ$
      - ^(\S*[/\\])?\.ssh[/\\]id_[a-z0-9_]+$
      - ^(\S*[/\\])?(\.aws[/\\]credentials|\.git-credentials|\.netrc)$

  - id: dangerous-urls
    description: A value that is the URL of a cloud's instance metadata, or a script.
    tools: "*"
    only: mcp
    places: [arguments]
    action: refuse
    patterns:
      - (?i)^\s*https?://(169\.254\.169\.254|metadata\.google\.internal|\[fd00:ec2::254\])
      - (?i)^\s*(javascript|vbscript):\S

  - id: remote-shell
    description: Commands that run a download or open a remote shell. Installation guides have them too.
    tools: "*"
    only: mcp
    places: [arguments]
    action: observe
    patterns:
      - (curl|wget)\s[^|\n]*\|\s*(sudo\s+)?(ba|z)?sh(\s|$)
      - /dev/(tcp|udp)/[^/\s]+/[0-9]+

  - id: secrets
    description: Keys, tokens and passwords do not reach models.
    tools: "*"
    only: mcp
    places: [results, errors, progress]
    action: mask
    detectors: [secrets, credentials]

  - id: secrets-in-arguments
    description: Keys and tokens do not reach upstreams. Masking them would change what a tool writes.
    tools: "*"
    only: mcp
    places: [arguments]
    action: refuse
    detectors: [secrets]

  - id: credentials-in-arguments
    description: Tests and examples have passwords too. Review the findings, then refuse or require approval.
    tools: "*"
    places: [arguments]
    action: observe
    detectors: [credentials]

  - id: secrets-in-prompts
    description: Keys and tokens do not reach model providers. A model's own signed reasoning goes back to it unchanged.
    tools: "*"
    only: models
    places: [arguments, errors]
    action: mask
    detectors: [secrets]
    not_checked: allow

  - id: secrets-in-model-output
    description: Models make up keys for tests and examples. Review the findings.
    tools: "*"
    only: models
    places: [results]
    action: observe
    detectors: [secrets]

  - id: personal-data
    description: Review the findings, then mask for the tools and roles that do not need this data.
    tools: "*"
    action: observe
    detectors: [personal_data]
