//! Validates the headers that an upstream gets from or about the caller.

use crate::apply::validate::{Check, distinct, ensure, filled, list_of};
use crate::limits;
use crate::model::{Transport, Upstream};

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
const CREDENTIALS: [&str; 3] = ["authorization", "cookie", "x-api-key"];

pub(super) fn is_reserved(name: &str) -> bool {
    RESERVED.contains(&name) || RESERVED_PREFIXES.iter().any(|start| name.starts_with(start))
}

impl crate::model::Handling {
    /// Whether any upstream may be given this header of a caller. The name is in lower case.
    pub fn can_forward(name: &str) -> bool {
        !is_reserved(name) && !CREDENTIALS.contains(&name)
    }
}

pub(super) fn check(upstream: &Upstream) -> Check {
    let handling = &upstream.handling;
    if !handling.has_caller_headers() {
        return Ok(());
    }
    list_of("forward_headers", handling.forward_headers.len(), limits::UPSTREAM_HEADERS_MAX)?;
    let forwarded = handling.forward_headers.iter().map(|name| ("forward_headers", name));
    let identity = Some(("identity_header", &handling.identity_header)).filter(|(_, name)| !name.is_empty());
    let mut names: Vec<String> =
        upstream.headers.iter().map(|header| header.name.to_ascii_lowercase()).collect();
    names.extend(
        handling
            .oauth
            .as_ref()
            .map(|oauth| oauth.key.header_name().to_ascii_lowercase())
            .filter(|name| !names.contains(name)),
    );
    for (field, name) in forwarded.chain(identity) {
        ensure(matches!(upstream.transport, Transport::Http { .. }), field, "needs an upstream with a URL")?;
        filled(field, name, limits::NAME_BYTES_MAX)?;
        // Some servers read `_` as `-`, which would let one header pass for another.
        let is_name = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        ensure(is_name, field, "has other characters than letters, digits and -")?;
        let name = name.to_ascii_lowercase();
        let is_reserved =
            is_reserved(&name) && !(field == "identity_header" && name == "x-only1mcp-identity");
        ensure(!is_reserved, field, &format!("names {name}, which the gateway sets itself"))?;
        let is_credential = field == "forward_headers" && CREDENTIALS.contains(&&*name);
        ensure(
            !is_credential,
            field,
            &format!("names {name}: credentials for the gateway are never passed on"),
        )?;
        names.push(name);
        distinct(field, &names)?;
    }
    Ok(())
}
