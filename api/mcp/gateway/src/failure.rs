//! The errors that clients get for an upstream's failure.

use only1mcp_domain::hash::Sha3;
use only1mcp_mcp_protocol::json::{RawObject, RpcError, code};
use only1mcp_mcp_sessions::Session;
use only1mcp_mcp_upstreams::{NODE_LOST, UpstreamError};
use serde_json::json;

pub(crate) fn upstream_failure(error: &UpstreamError, upstream: &str, session: Option<&Session>) -> RpcError {
    let (number, code) = match error {
        UpstreamError::LoginRequired { url } => {
            return ask_to_log_in(upstream, url, session);
        }
        UpstreamError::Ended { how } if how == NODE_LOST => return RpcError::node_lost(),
        UpstreamError::TimedOut => (code::TIMED_OUT, "upstream_timeout"),
        UpstreamError::StateLost => (code::UPSTREAM, "upstream_state_lost"),
        UpstreamError::HomeUnavailable { .. } => (code::UPSTREAM, "upstream_home_unavailable"),
        UpstreamError::HomeLost { .. } => (code::UPSTREAM, "upstream_home_lost"),
        _ => (code::UPSTREAM, "upstream_failed"),
    };
    let data = if matches!(error, UpstreamError::Unavailable { .. }) {
        serde_json::json!({"code": code, "upstream": upstream, "circuit_open": true})
    } else {
        serde_json::json!({"code": code, "upstream": upstream})
    };
    RpcError::new(number, format!("upstream {upstream} {error}")).with_data(data)
}

/// A client that cannot open addresses for servers shows the message.
fn ask_to_log_in(upstream: &str, url: &str, session: Option<&Session>) -> RpcError {
    let opens = session
        .and_then(|session| RawObject::of(&session.capabilities)?.object("elicitation")?.object("url"));
    let number = if opens.is_some() { code::URL_REQUIRED } else { code::REFUSED };
    let (id, message) =
        (Sha3::digest(url.as_bytes()).to_string(), format!("Log in at {upstream} to use its tools."));
    RpcError::new(number, format!("upstream {upstream} needs your login: open {url} and then try again"))
        .with_data(json!({
            "code": "upstream_login_required",
            "upstream": upstream,
            "elicitations": [{"mode": "url", "elicitationId": id, "url": url, "message": message}],
        }))
}
