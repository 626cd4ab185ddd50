//! The Common Event Format. Values are cut before they are escaped, so that no escape is cut in two.
//! Source: ArcSight, "Implementing ArcSight Common Event Format".

use std::net::IpAddr;

use only1mcp_domain::audit::{AuditEvent, Severity};
use serde_json::Value;

use super::{Json as _, cut};

/// Key, label, our field, and the longest value.
const EXTENSIONS: [(&str, &str, &str, usize); 14] = [
    ("suser", "", "/actor", 1_023),
    ("sproc", "", "/details/agent", 1_023),
    ("act", "", "/action", 63),
    ("outcome", "", "/outcome", 63),
    ("reason", "", "/reason", 1_023),
    ("msg", "", "/details/title", 1_023),
    ("cs1", "item", "/item", 4_000),
    ("cs2", "event_hash", "/event_hash", 4_000),
    ("cs3", "tenant", "/tenant", 4_000),
    ("cs4", "call", "/call", 4_000),
    ("cs5", "impersonator", "/impersonator", 4_000),
    ("flexString1", "finding", "/details/finding 1", 1_023),
    ("flexString2", "geo_location", "/personal/geo_location", 1_023),
    ("requestClientApplication", "", "/personal/user_agent", 1_023),
];

pub(crate) fn line(event: &AuditEvent, own: &Value) -> String {
    let severity = match event.severity {
        Severity::Info => 1,
        Severity::Notice => 3,
        Severity::Warning => 6,
        Severity::Critical => 9,
    };
    let (version, kind, name) =
        (env!("CARGO_PKG_VERSION"), event.kind.name(), escaped(own.text("/action"), '|'));
    let mut line = format!(
        "CEF:0|Only1MCP|Only1MCP|{version}|{kind}|{name}|{severity}|rt={} externalId={}",
        event.log_time.0,
        own.at("/audit_index")
    );
    let address = match own.text("/personal/ip_address").parse() {
        Ok(IpAddr::V4(_)) => ("src", ""),
        Ok(IpAddr::V6(_)) => ("c6a2", "source"),
        Err(_) => ("cs6", "source"),
    };
    for (key, label, path, bytes_max) in
        EXTENSIONS.into_iter().chain([(address.0, address.1, "/personal/ip_address", 63)])
    {
        let value = escaped(cut(own.text(path), bytes_max), '=');
        match (value.is_empty(), label) {
            (true, _) => {}
            (false, "") => line += &format!(" {key}={value}"),
            (false, _) => line += &format!(" {key}Label={label} {key}={value}"),
        }
    }
    line
}

fn escaped(text: &str, special: char) -> String {
    text.replace('\\', r"\\")
        .replace(special, &format!("\\{special}"))
        .replace('\n', r"\n")
        .replace('\r', r"\r")
}
