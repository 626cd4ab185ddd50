//! The labels of the fields whose meaning depends on a sink's type or an alert's watch.

use only1mcp_domain::model::{AlertSource, SinkType};
use only1mcp_files::editor::Draft;

use crate::records::{Custom, Wording};

pub(crate) const SINK_EDITOR: Custom = Custom { wording: sink, ..Custom::NONE };
pub(crate) const ALERT_EDITOR: Custom =
    Custom { wording: alert, above: super::in_alert::offer, ..Custom::NONE };

fn sink(draft: &Draft, path: &str) -> Wording {
    use SinkType::*;
    let Some(kind) = SinkType::parse(draft.text("type")) else { return Wording::default() };
    let (label, hint, is_required) = match (path, kind) {
        ("secret", Slack) => ("Webhook URL", "From Incoming Webhooks in your Slack app.", true),
        ("secret", Teams) => ("Webhook URL", "From the channel's webhook workflow.", true),
        ("secret", PagerDuty) => ("Integration key", "From an Events API v2 integration.", true),
        ("secret", Splunk) => ("HEC token", "The token of the HTTP Event Collector.", true),
        ("secret", Datadog) => ("API key", "An API key of the organization.", true),
        ("secret", Jira) => ("API token", "Without a user, a personal access token.", true),
        ("secret", ServiceNow) => ("Password or token", "Without a user, a token.", true),
        ("secret", Otlp) => ("Password or token", "Without a user, a token.", false),
        ("secret", Elastic) => ("Password or API key", "Without a user, an API key.", false),
        ("secret", Postgres) => ("Password", "The password of the user.", false),
        ("secret", S3) => ("Secret access key", "Not needed with the node's identity.", false),
        ("secret", Webhook) => ("Signing secret", "`whsec_` and 32 bytes in base64.", true),
        ("user", S3) => ("Access key ID", "Not needed with the node's identity.", false),
        ("user", Jira) => ("User", "For Jira Cloud, the account's email address.", false),
        ("user", _) => ("User", "The account that the gateway logs in with.", kind == Postgres),
        ("url", Syslog) => ("Address", "`tls://HOST:PORT`. Operators may also use tcp and udp.", true),
        ("url", Beats) => ("Address", "`tls://HOST:PORT`. Operators may also use tcp.", true),
        ("url", Postgres) => ("Database URL", "`postgres://HOST:PORT/DATABASE`", true),
        ("url", S3) => ("Bucket", "`s3://BUCKET` or `s3://BUCKET/PREFIX`", true),
        ("url", File) => ("Directory", "`file:///PATH` on the nodes. For operators only.", true),
        ("url", Webhook) => ("URL", "Where events are posted.", true),
        ("url", Datadog | PagerDuty) => ("URL", "Only for a region other than the default.", false),
        ("url", _) => ("URL", "The receiver's base URL, as `https://HOST`.", true),
        ("to", Mail) => ("Recipients", "Email addresses.", true),
        ("to", Sms) => ("Recipients", "Phone numbers with country codes.", true),
        ("project", Jira) => ("Project key", "Such as `OPS`.", true),
        ("query_secret", Splunk) => ("Search token", "For reconciliation.", false),
        ("query_secret", Datadog) => ("Application key", "For reconciliation.", false),
        ("bytes_max", Syslog) => ("Maximum message size", "In bytes.", false),
        ("bytes_max", File) => ("Maximum file size", "In bytes. A full file is rotated.", false),
        _ => return Wording::default(),
    };
    // A disabled sink may be incomplete.
    let is_required = is_required && draft.text("enabled") == "true";
    Wording { label: Some(label), hint: Some(hint), is_required, ..Wording::default() }
}

fn alert(draft: &Draft, path: &str) -> Wording {
    use AlertSource::*;
    let watch = AlertSource::parse(draft.text("watch")).unwrap_or(Events);
    let shown_if = |applies: bool| Wording { is_hidden: !applies, ..Wording::default() };
    let (label, hint) = match (path, watch) {
        ("threshold", Events) => ("Threshold (events)", "Matching events within the window. Empty: 1."),
        ("threshold", Budget) => ("Threshold (percent of the budget)", "Empty: 90."),
        ("threshold", Capacity) => ("Threshold (percent of the limit)", "Empty: 80."),
        ("threshold", Certificate) => ("Threshold (days until expiry)", "Empty: 30."),
        ("threshold", Spike | AverageSpike) => {
            ("Threshold (percent of a usual day)", "Above 100. Empty: 200.")
        }
        ("threshold", DormantKey) => ("Threshold (days without use)", "Empty: 30."),
        ("threshold", RefusedTools) => {
            ("Threshold (distinct tools)", "Refused within the window. Empty: 10.")
        }
        ("threshold", ResultVolume) => ("Threshold (percent of the busiest day)", "Empty: 500."),
        ("window", Events) => ("Window", "The time in which events are counted. Empty: `5m`."),
        ("window", RefusedTools) => ("Window", "The time in which tools are counted. Empty: `10m`."),
        ("window", FirstUse) => ("Remember uses for", "Empty: `90d`."),
        ("window", SinkLag) => ("Behind for", "Empty: `15m`."),
        ("window", NodeLost) => ("Unreachable for", "Empty: `30s`."),
        ("window", RevokedKey) => ("Resolve after", "The time without a recurrence. Empty: `1d`."),
        ("window", _) if watch.is_of_intrusions() => {
            ("Resolve after", "The time without a recurrence. Empty: `1h`.")
        }
        ("increase_min", Spike) => ("Minimum increase (USD)", "Above a usual day. Empty: 10."),
        ("increase_min", AverageSpike) => ("Minimum increase (USD)", "Above a usual day. Empty: 0."),
        ("threshold" | "window" | "increase_min", _) => return shown_if(false),
        ("revoke_key", _) => return shown_if(watch.is_of_intrusions() && watch != RevokedKey),
        ("learning", _) => return shown_if(watch.learns()),
        ("bytes_min", _) => return shown_if(watch == ResultVolume),
        ("group_by", _) => return shown_if(matches!(watch, Events | FirstUse) || watch.is_of_spikes()),
        _ => return Wording::default(),
    };
    Wording { label: Some(label), hint: Some(hint), is_main: path == "increase_min", ..Wording::default() }
}
