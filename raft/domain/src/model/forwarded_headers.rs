//! Which of a caller's headers may be forwarded to an upstream.

use crate::model::Handling;

/// Headers of the connection, of the message's framing, and of tracing. The gateway sets these itself.
const RESERVED: [&str; 18] = [
    "accept",
    "accept-encoding",
    "baggage",
    "connection",
    "expect",
    "forwarded",
    "host",
    "http2-settings",
    "keep-alive",
    "last-event-id",
    "origin",
    "te",
    "traceparent",
    "tracestate",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "via",
];
const RESERVED_PREFIXES: [&str; 4] = ["content-", "mcp-", "x-only1mcp-", "proxy-"];
/// Headers that can carry the caller's credential for the gateway.
pub const CREDENTIAL_HEADERS: [&str; 3] = ["authorization", "cookie", "x-api-key"];

pub fn is_reserved_header(name: &str) -> bool {
    RESERVED.contains(&name) || RESERVED_PREFIXES.iter().any(|start| name.starts_with(start))
}

impl Handling {
    /// Whether any upstream may be given this header of a caller. The name is in lower case.
    pub fn can_forward(name: &str) -> bool {
        !is_reserved_header(name) && !CREDENTIAL_HEADERS.contains(&name)
    }
}
