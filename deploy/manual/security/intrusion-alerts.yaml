# Recommended intrusion watches; see intrusion-detection.md. Replay them before you apply them:
#
#   only1mcp ctl alert replay -f intrusion-alerts.yaml --tenant TENANT --from 30d
#   only1mcp ctl apply -f intrusion-alerts.yaml --tenant TENANT
#
# Add `sinks: [ID]` to each alert. Without sinks, an alert appears only in the console, in `ctl alert show` and in the
# audit trail. None of them revokes a key: add `revoke_key: true` where a replay shows no false alarms.
alerts:
  - id: decoys
    watch: decoy
    severity: critical

  - id: revoked-keys
    watch: revoked_key
    # Often a client that was forgotten in a rotation.
    severity: notice

  - id: dormant-keys
    watch: dormant_key
    threshold: 30 # days

  - id: refused-tools
    watch: refused_tools
    threshold: 10 # distinct tools
    window: 10m

  - id: new-networks
    watch: new_network
    learning: 1d
    # People travel. Limit it to service accounts with a filter such as {actor: 'ci-*|agent-*'}, and raise the severity.
    severity: notice

  - id: result-volume
    watch: result_volume
    threshold: 500 # percent of the busiest of the last 28 days
    bytes_min: 50000000
    learning: 7d
