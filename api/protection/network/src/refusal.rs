//! The responses to refused requests. Their bodies are JSON-RPC errors, because most clients of the port speak MCP.

use axum::Json;
use axum::http::header::RETRY_AFTER;
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use only1mcp_domain::ids::RecordId;
use only1mcp_tls::tls::Disconnect;
use serde_json::{Value, json};

use crate::activity::Action;

/// The gateway's JSON-RPC error numbers for a refusal and for an invalid header.
const REFUSED: i64 = -32003;
const INVALID_HEADER: i64 = -32000;

/// What a rule does to a request instead of serving it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Refusal {
    pub(crate) rule: RecordId,
    pub(crate) action: Action,
    pub(crate) retry_in_ms: u64,
    /// The rule applies only because this node cannot look up the client's country.
    pub(crate) lacks_country: bool,
}

impl Refusal {
    /// The connection of an HTTP proxy is never closed: other clients use it too, and the proxy would take the node for
    /// failed.
    pub(crate) fn into_response(self, is_behind_proxy: bool) -> Response {
        let rule = self.rule.as_str();
        if self.action == Action::Blocked {
            let ask = if self.lacks_country {
                "this node cannot look up your country; ask an operator to check http.country_database"
            } else {
                "connect from another network, or ask an operator to exempt yours"
            };
            let data = json!({"code": "address_blocked", "rule": rule, "ask": ask, "retry": false});
            return error(
                StatusCode::FORBIDDEN,
                REFUSED,
                &format!("refused (address_blocked): {ask}"),
                &data,
            );
        }
        let seconds = self.retry_in_ms.div_ceil(1_000).max(1);
        let ask = format!("too many requests from this address; retry in {seconds} s");
        let data = json!({"code": "address_throttled", "rule": rule, "ask": ask, "retry": true});
        let message = format!("refused (address_throttled): {ask}");
        let mut response = error(StatusCode::TOO_MANY_REQUESTS, REFUSED, &message, &data);
        response.headers_mut().insert(RETRY_AFTER, HeaderValue::from(seconds));
        if self.action == Action::Closed && !is_behind_proxy {
            response.extensions_mut().insert(Disconnect);
        }
        response
    }
}

pub(crate) fn invalid_forwarded_for() -> Response {
    let message =
        "a proxy put something other than an IP address into X-Forwarded-For; correct its configuration";
    error(StatusCode::BAD_REQUEST, INVALID_HEADER, message, &json!({"code": "forwarded_for_invalid"}))
}

fn error(status: StatusCode, code: i64, message: &str, data: &Value) -> Response {
    let error = json!({"code": code, "message": message, "data": data});
    (status, Json(json!({"jsonrpc": "2.0", "id": null, "error": error}))).into_response()
}
