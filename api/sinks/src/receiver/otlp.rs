//! OpenTelemetry logs, as JSON over HTTP.

use only1mcp_domain::audit::Severity;
use serde_json::{Value, json};

use super::Connector;
use crate::attempt::{AttemptResult, Outgoing};
use crate::batch::Item;
use crate::form::{Json as _, own};

fn attribute(key: &str, text: &str) -> Value {
    json!({"key": key, "value": {"stringValue": text}})
}

fn record(link: &Connector, item: &Item) -> Value {
    let Item { sealed, event } = item;
    let mut attributes = vec![
        json!({"key": "only1mcp.audit_index", "value": {"intValue": sealed.index.to_string()}}),
        attribute("log.record.uid", &sealed.hash.to_string()),
        attribute("only1mcp.tenant", event.tenant.as_str()),
        attribute("user.id", &event.actor.id),
    ];
    if event.action == "tools/call" {
        attributes.extend([
            attribute("mcp.method.name", &event.action),
            attribute("gen_ai.tool.name", &event.resource.id),
        ]);
    }
    let severity = match event.severity {
        Severity::Info => 9,
        Severity::Notice => 10,
        Severity::Warning => 13,
        Severity::Critical => 18,
    };
    json!({
        "timeUnixNano": format!("{}000000", event.log_time.0),
        "observedTimeUnixNano": format!("{}000000", link.now_ms()),
        "severityNumber": severity,
        "severityText": event.severity.name(),
        "eventName": format!("only1mcp.{}", event.kind.name()),
        "body": {"stringValue": link.line(item, own::document(link, item))},
        "attributes": attributes,
    })
}

pub(super) async fn send(link: &Connector, items: &[Item]) -> AttemptResult {
    let records: Vec<Value> = items.iter().map(|item| record(link, item)).collect();
    let body = json!({"resourceLogs": [{
        "resource": {"attributes": [attribute("service.name", "only1mcp")]},
        "scopeLogs": [{"scope": {"name": "only1mcp.audit"}, "logRecords": records}],
    }]});
    let answer =
        link.ask(link.authorized(Outgoing::post(&link.url("", "/v1/logs"), &body), "Bearer")).await?;
    let rejected = answer.at("/partialSuccess/rejectedLogRecords");
    // The protocol forbids retrying rejected records and does not identify them.
    if let (Some(count @ 1..), Some(first), Some(last)) =
        (rejected.as_u64().or_else(|| rejected.text("").parse().ok()), items.first(), items.last())
    {
        link.remark(format!(
            "rejected {count} of the events {} to {}",
            first.sealed.index, last.sealed.index
        ));
    }
    Ok(())
}
