//! Shows a person without a login what to type.
//!
//! Claude Code and Codex hide the output of a failed header helper, and the text of a 401. So `only1 token --headers` then
//! prints a placeholder with its error, and the gateway returns that error to each request. After a few seconds the
//! placeholder gets the usual 401, at which agents run their helper again, and so find a new login.

use http::{HeaderName, Method, StatusCode};
use only1mcp_domain::decide::Reason;
use only1mcp_mcp_protocol::json::{Kind, Message, RpcError, raw, response};
use serde_json::json;

use crate::http::answer::{Answer, empty, error, json, no_such_method};
use crate::http::headers::presented_key;
use crate::http::incoming::Incoming;
use crate::ports::ClusterView;

const ERROR: HeaderName = HeaderName::from_static("x-only1mcp-login-error");
/// Followed by the time of its creation, in milliseconds since the Unix epoch.
const PLACEHOLDER: &str = "no-login-";
const PLACEHOLDER_MS: u64 = 10_000;

/// Returns the helper's error, if the request has a recent placeholder.
pub(super) fn helper_error(incoming: &Incoming, cluster: &dyn ClusterView) -> Option<String> {
    let text = incoming.headers.get(ERROR)?.to_str().ok()?;
    let created_ms: u64 = presented_key(&incoming.headers)?.strip_prefix(PLACEHOLDER)?.parse().ok()?;
    (cluster.now_ms().saturating_sub(created_ms) < PLACEHOLDER_MS).then(|| text.to_owned())
}

pub(super) async fn answer(incoming: Incoming, text: String) -> Answer {
    if incoming.method != Method::POST {
        return no_such_method();
    }
    let problem = RpcError { message: text, ..RpcError::reason(Reason::KeyUnknown) };
    let body = incoming.body.read_rest().await.and_then(|body| String::from_utf8(body.into()).ok());
    let Some(message) = body.and_then(|body| Message::parse(body).ok()) else {
        return error(StatusCode::UNAUTHORIZED, &problem, None);
    };
    match &message.kind {
        // Claude Code reconnects before it repeats a call, and would hide an error of that step.
        Kind::Request { id, method } if method == "initialize" => {
            let result = json!({
                "protocolVersion": message.params().and_then(|params| params.text("protocolVersion")),
                "capabilities": {"tools": {}},
                "serverInfo": {"name": "only1mcp", "version": env!("CARGO_PKG_VERSION")},
                "instructions": format!("This server has no tools now. Tell the user: {}", problem.message),
            });
            json(StatusCode::OK, response(&id.raw, raw(&result)))
        }
        Kind::Request { id, .. } => error(StatusCode::OK, &problem, Some(&id.raw)),
        Kind::Notification { .. } | Kind::Response { .. } => empty(StatusCode::ACCEPTED),
    }
}
