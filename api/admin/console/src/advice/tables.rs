//! What the console offers in place of flags and commands.

/// Phrases and their replacements, in which `[text|target]` is a link. `#PATH` is a field of the record in question.
pub(super) const PHRASES: &[(&str, &str)] = &[
    (
        "give them with --header or --header-env, or use --oauth",
        "enter [a token or header|#headers], or set up [OAuth|#oauth]",
    ),
    ("The --tls flags", "The [TLS settings|#tls]"),
    ("with --tls-pin", "under [TLS pins|#tls.pins]"),
    ("with --tls-ca", "under [Certificate authority|#tls.certificate_authority]"),
    ("with --tls-cert and --tls-key", "under [Client certificate and key|#tls.client_certificate]"),
    ("with --openapi, as a file", "under [OpenAPI document|#openapi], as text"),
    (": --command npx --arg=-y --arg=SERVER", " under [Arguments|#transport.stdio.args]"),
    ("see `upstream sandbox --help`", "allow it under [Sandbox|#sandbox]"),
    ("see `ctl upstream sandbox --help`", "edit each of these [upstreams|upstreams], and turn on Sandbox"),
    ("`upstream reset`", "Reset on its page"),
    ("`upstream show`", "its page"),
    ("give --client-id", "enter the [OAuth client ID|#oauth.client_id]"),
    ("set --omit-resource", "select [Omit resource|#oauth.omit_resource]"),
    ("pass --address https://HOST", "enter the [address|#address]"),
    ("name another with --tenant", "switch to another tenant"),
    (": use --at for a future time", ""),
    ("apply them in parts, with --in-parts", "change fewer records at once"),
    (
        ", for example with `ctl apply --allow-shorter-retention`",
        " by selecting Shorten retention in the review",
    ),
    ("run `ctl login`", "log in again with one"),
    ("`ctl grant create --role admin --waive-mfa`", "[a grant|new/grant] of the role admin that waives MFA"),
    ("by `ctl principal invite`, `unlock` and `reset`", "on the [People|people] page"),
    ("run `ctl cluster upgrade finish`", "an operator finishes the upgrade on the [Cluster|cluster] page"),
    (
        "roll back: `ctl cluster upgrade finish`",
        "roll back, finish the upgrade on the [Cluster|cluster] page",
    ),
    ("run `ctl tenant update --encryption-key` with", "give the [tenant|tenants]"),
    (": only1mcp ctl price set", " on the [Tools|tools] page"),
    ("metering: only1mcp ctl price metering set", "[metering|records/metering]"),
    (": only1mcp ctl upstream tools diff", " on the [Upstreams|upstreams] page"),
    (", as in `ctl cost report --by`", ", as on the [Costs|costs] page"),
    ("in `ctl compliance status --tenant system`", "on the Compliance page of the tenant `system`"),
    (" at that node says why", " says why"),
    (
        "needs a sender `mail` in its tenant",
        "needs a mail server: [add a sender|new/sender] with the ID `mail`",
    ),
    (
        "needs a sender `sms` in its tenant",
        "needs an SMS service: [add a sender|new/sender] with the ID `sms`",
    ),
    ("record with `ctl apply`", "record on the [Advanced|records] page"),
];

/// The first words of `ctl` commands, with the title and the path of their page.
pub(super) const COMMANDS: &[(&[&str], &str, &str)] = &[
    (&["alert"], "Alerts", "alerts"),
    (&["approval"], "Approvals", "approvals"),
    (&["audit query", "audit story"], "Audit trail", "audit"),
    (&["cluster status"], "Cluster", "cluster"),
    (&["compliance evidence"], "Evidence documents", "records/evidence_document"),
    (&["compliance incident", "edit incident"], "Incidents", "compliance/incidents"),
    (&["compliance review"], "Access reviews", "compliance/reviews"),
    (&["cost report", "cost export"], "Costs", "costs"),
    (&["edit processing_activity"], "Processing activities", "records/processing_activity"),
    (&["grant create", "principal disable"], "People", "people"),
    (&["inspection findings"], "Findings", "protection/findings"),
    (&["inspection try"], "Data protection", "protection/try"),
    (&["key create", "key revoke", "key rotate"], "API keys", "keys"),
    (&["price rate"], "Exchange rates", "records/exchange_rate"),
    (&["price set", "tools"], "Tools", "tools"),
    (&["schedule run"], "Schedules", "sinks/schedules"),
    (&["secret list"], "Secret references", "secrets"),
    (&["sink list", "sink show", "sink test"], "Sinks", "sinks"),
    (&["sql"], "SQL", "sql"),
    (&["statement configure"], "Statement policies", "records/statement_policy"),
    (&["statement"], "Statements", "statements"),
    (&["tenant close", "tenant show"], "Tenants", "tenants"),
    (&["upstream create"], "Add an upstream", "add-server"),
    (&["upstream show", "upstream tools"], "Upstreams", "upstreams"),
];

/// The word before a command, and the one before its page.
pub(super) const LEADS: [(&str, &str); 4] =
    [(" with ", " on "), (" by ", " on "), ("run ", "use "), ("Run ", "Use ")];
