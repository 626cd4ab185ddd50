//! The PagerDuty Events API v2. The alert instance key is the deduplication key.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::model::AlertStep;
use serde_json::json;

use super::Connector;
use crate::attempt::{AttemptResult, Outgoing};
use crate::form::{Notice, time};

pub(super) async fn notify(link: &Connector, notice: Notice) -> AttemptResult {
    let body = json!({
        "routing_key": link.sink.secret,
        "event_action": if notice.step == AlertStep::Resolve { "resolve" } else { "trigger" },
        "dedup_key": notice.key,
        "payload": {
            "summary": notice.title,
            "source": format!("only1mcp/{}", link.sink.tenant),
            "severity": if notice.severity == Severity::Notice { "info" } else { notice.severity.name() },
            "timestamp": time(notice.at_ms),
            "custom_details": {"text": notice.text},
        },
    });
    let answer =
        link.fetch(Outgoing::post(&link.url("https://events.pagerduty.com", "/v2/enqueue"), &body)).await;
    answer.map(drop).map_err(|failure| {
        if failure.status == 400 {
            failure.advise("check the secret, an integration's routing key")
        } else {
            failure
        }
    })
}
