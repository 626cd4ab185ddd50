//! OpenTelemetry logs, as JSON over HTTP.

use std::borrow::Cow;

use http::Method;
use only1mcp_domain::activity::MODEL_CALL_ACTION;
use only1mcp_domain::audit::Severity;
use serde::{Serialize, Serializer as _};

use super::Connector;
use crate::attempt::{AttemptResult, Outgoing};
use crate::batch::Item;
use crate::form::{Json as _, own};

/// A struct, because building and copying a tree of JSON values for each event is slow.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LogRecord<'a> {
    time_unix_nano: String,
    observed_time_unix_nano: String,
    severity_number: u8,
    severity_text: &'static str,
    event_name: String,
    body: AnyValue<'a>,
    attributes: Vec<Attribute<'a>>,
}

#[derive(Serialize)]
struct Attribute<'a> {
    key: &'static str,
    value: AnyValue<'a>,
}

#[derive(Serialize)]
enum AnyValue<'a> {
    #[serde(rename = "stringValue")]
    Text(Cow<'a, str>),
    /// In decimal digits.
    #[serde(rename = "intValue")]
    Integer(String),
}

/// The request around its array of records.
const BEFORE_RECORDS: &str = concat!(
    r#"{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"only1mcp"}}]},"#,
    r#""scopeLogs":[{"scope":{"name":"only1mcp.audit"},"logRecords":"#,
);
const AFTER_RECORDS: &str = "}]}]}";

fn attribute<'a>(key: &'static str, text: impl Into<Cow<'a, str>>) -> Attribute<'a> {
    Attribute { key, value: AnyValue::Text(text.into()) }
}

fn record<'a>(link: &Connector, item: &'a Item) -> LogRecord<'a> {
    let Item { sealed, event } = item;
    let mut attributes = vec![
        Attribute { key: "only1mcp.audit_index", value: AnyValue::Integer(sealed.index.to_string()) },
        attribute("log.record.uid", sealed.hash.to_string()),
        attribute("only1mcp.tenant", event.tenant.as_str()),
        attribute("user.id", &event.actor.id),
    ];
    if event.action == "tools/call" {
        attributes.extend([
            attribute("mcp.method.name", &event.action),
            attribute("gen_ai.tool.name", &event.resource.id),
        ]);
    } else if event.action == MODEL_CALL_ACTION {
        attributes.push(attribute("gen_ai.request.model", &event.resource.id));
    }
    let severity = match event.severity {
        Severity::Info => 9,
        Severity::Notice => 10,
        Severity::Warning => 13,
        Severity::Critical => 18,
    };
    LogRecord {
        time_unix_nano: format!("{}000000", event.log_time.0),
        observed_time_unix_nano: format!("{}000000", link.now_ms()),
        severity_number: severity,
        severity_text: event.severity.name(),
        event_name: format!("only1mcp.{}", event.kind.name()),
        body: AnyValue::Text(link.line(item, own::document(link, item)).into()),
        attributes,
    }
}

pub(super) async fn send(link: &Connector, items: &[Item]) -> AttemptResult {
    let mut body = Vec::from(BEFORE_RECORDS);
    // Texts and numbers can always be written to memory.
    let _ = serde_json::Serializer::new(&mut body).collect_seq(items.iter().map(|item| record(link, item)));
    body.extend_from_slice(AFTER_RECORDS.as_bytes());
    let request = Outgoing::new(Method::POST, &link.url("", "/v1/logs")).body("application/json", body);
    let answer = link.ask(link.authorized(request, "Bearer")).await?;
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
