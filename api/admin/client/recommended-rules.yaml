# Recommended inspection rules. Copy this file, adapt it, and apply it:
#
#   only1mcp ctl inspection recommended > protection.yaml
#   only1mcp ctl apply -f protection.yaml
#
# They refuse or mask only what is almost certainly a live secret or an attack, and observe the rest. They never change or
# refuse a prompt or a model's output. `--set strict` prints rules that enforce more, and also stop some ordinary work.
#
# A pattern refuses a value that is an attack as a whole, and not a file or a test that quotes one. Patterns stop careless
# attacks, not determined ones. To limit what a tool can reach, use conditions on its arguments.
inspection_rules:
  - id: sql-injection
    description: A value that breaks out of a quoted SQL string. Ordinary queries pass.
    tools: "*"
    only: mcp
    places: [arguments]
    action: refuse
    patterns:
      - (?i)^([a-z0-9_.@%+-]*|select [^"\n]*)'\)?\s*or\s+('1'\s*=\s*'1|'a'\s*=\s*'a|'x'\s*=\s*'x)'?[\s;#/*-]*$
      - (?i)^[a-z0-9_.@%+-]*'\)?\s*or\s+([0-9]+\s*=\s*[0-9]+\s*;?\s*(--|#|/\*)[^\n]*|'[a-z0-9]*'\s*=\s*'[a-z0-9]*)$
      - (?i)^[a-z0-9_.@%+-]*'\s*\)?\s*;\s*(drop|truncate)\s+(table|database)\s
      - (?i)^[a-z0-9_.@%+-]*'\s*\)?\s*union\s+(all\s+)?select\s
      - (?i)^([a-z0-9_.@%+-]*'?\s*\)?\s*;\s*)?exec(ute)?\s+(master\.(dbo)?\.)?xp_cmdshell\s

  - id: path-traversal
    description: A path that climbs to a system file, or that hides the climb in URL encoding.
    tools: "*"
    only: mcp
    places: [arguments]
    action: refuse
    patterns:
      - (?i)^[^\s"'`(]*(\.\.[/\\]+){2,}(etc/(passwd|shadow|group|hosts|sudoers|ssh/(sshd_config|ssh_host_\w+))|proc/(self|[0-9]+)/\S*|root/\.\S*|windows[/\\]+(win\.ini|system32\S*))(%00\S*)?$
      - (?i)^[^\s"'`(?]*(%2e%2e(%2f|%5c|/)|\.\.(%2f|%5c)){2,}\S*$
      - (?i)^[^\s"'`(]*(%2e%2e(%2f|%5c|/)|\.\.(%2f|%5c)){2,}(etc|proc|root|windows)(%2f|%5c|/)\S*$

  - id: credential-files
    description: A value that is the path of a well-known file of credentials.
    tools: "*"
    only: mcp
    places: [arguments]
    action: refuse
    patterns:
      - ^(file://)?/etc/g?shadow$
      - ^(file://)?/proc/(self|[0-9]+)/environ$
      - ^([^\s"'`=]*[/\\])?\.ssh[/\\]id_[a-z0-9_]+$
      - ^([^\s"'`=]*[/\\])?\.aws[/\\]credentials$
      - ^(file://)?(~|/root|([A-Za-z]:)?[/\\](home|Users)[/\\][^/\\\s]+)[/\\]\.(git-credentials|netrc)$

  - id: dangerous-urls
    description: A value that is the URL of a cloud's instance metadata, or a script that reads cookies or runs code.
    tools: "*"
    only: mcp
    places: [arguments]
    action: refuse
    patterns:
      - (?i)^\s*https?://(169\.254\.169\.254|metadata\.google\.internal|\[fd00:ec2::254\])\S*\s*$
      - (?i)^\s*(javascript|vbscript):(\S[^\n]*)?(document\.cookie|(alert|eval|fetch|msgbox)\()[^\n]*$

  - id: suspicious-text
    description: Attack strings anywhere in a text. Tests and documentation have them too.
    tools: "*"
    only: mcp
    places: [arguments]
    action: observe
    patterns:
      - (?i)'\s*or\s+('[a-z0-9]*'\s*=\s*'|[0-9]+\s*=\s*[0-9]+\s*(--|#|/\*))
      - (?i)^[^'\n]*'\s*\)?\s*(;\s*(drop|truncate)\s+(table|database)|union\s+(all\s+)?select)\s
      - (?i)exec(ute)?\s+(master\.(dbo)?\.)?xp_cmdshell
      - (?i)(\.\.[/\\]+){2,}(etc|proc|root|windows)[/\\]|(%2e%2e(%2f|%5c|/)|\.\.(%2f|%5c)){2,}
      - ^\S*(/etc/sudoers|\.git-credentials|\.netrc)$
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
    description: Keys, tokens and generated passwords do not reach models.
    tools: "*"
    only: mcp
    places: [results, errors, progress]
    action: mask
    detectors: [high_confidence_secrets, high_confidence_credentials]

  - id: possible-secrets
    description: Also stock logins, chosen passwords and the keys of tests. Review the findings.
    tools: "*"
    only: mcp
    places: [results, errors, progress]
    action: observe
    detectors: [secrets, credentials]

  - id: secrets-in-arguments
    description: Keys and tokens do not reach upstreams. Masking them would change what a tool writes.
    tools: "*"
    only: mcp
    places: [arguments]
    action: refuse
    detectors: [high_confidence_secrets]

  - id: credentials-in-arguments
    description: Tests and examples have passwords too. Review the findings, then refuse or require approval.
    tools: "*"
    places: [arguments]
    action: observe
    detectors: [secrets, credentials]

  - id: secrets-in-prompts
    description: A key, token or generated password has reached a model provider. The alert of this name reports it.
    tools: "*"
    only: models
    places: [arguments]
    action: observe
    detectors: [high_confidence_secrets, high_confidence_credentials]

  - id: secrets-in-model-output
    description: Models make up keys for tests and examples. Review the findings.
    tools: "*"
    only: models
    places: [results, errors]
    action: observe
    detectors: [secrets]

  - id: personal-data
    description: Review the findings, then mask for the tools and roles that do not need this data.
    tools: "*"
    action: observe
    detectors: [personal_data]

# Add `sinks: [ID]` to notify somebody. Without sinks, it appears in the console, in `ctl alert list` and in the audit trail.
alerts:
  - id: secrets-in-prompts
    filter: { details.findings: "*secrets-in-prompts:*" }
    group_by: [actor]
    # A client repeats the conversation in each request.
    window: 1h
    title: "{actor} sent a secret in a prompt to {item}"
    text: "Found {details.findings}. Rotate the secret, or exempt it from the rule secrets-in-prompts."
