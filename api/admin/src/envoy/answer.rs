//! The response to Envoy: forward the request, or reply with a JSON-RPC error like those of the gateway.

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{DecisionId, PrincipalId, Revision};
use only1mcp_proto::envoy::check_response::HttpResponse;
use only1mcp_proto::envoy::{
    CheckResponse, DeniedHttpResponse, HeaderValue, HeaderValueOption, HttpStatus, OkHttpResponse, Status,
};
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tonic::Code;

use crate::external::ExternalDenial;

const INVALID_REQUEST: i32 = -32_600;
const INTERNAL_ERROR: i32 = -32_603;
const REFUSED: i32 = -32_003;

/// The server learns who calls, and never sees the key.
pub(super) fn pass(principal: &PrincipalId) -> CheckResponse {
    let headers = vec![set("x-only1mcp-principal", principal.as_str())];
    let passed = OkHttpResponse { headers, headers_to_remove: vec!["authorization".to_owned()] };
    CheckResponse { status: Some(Status::default()), http_response: Some(HttpResponse::OkResponse(passed)) }
}

/// A refusal by the policy. Clients show the reason only if the answer to a request has the status 200.
pub(super) fn refused(
    id: Option<&RawValue>,
    item: &str,
    no: &ExternalDenial,
    decision: DecisionId,
    revision: Revision,
) -> CheckResponse {
    let (code, ask) = (no.reason.code(), ask(no.reason));
    let rule = no.rule.as_ref().map(|rule| format!(" by rule {rule}")).unwrap_or_default();
    let clause = no.clause.as_ref().map(|clause| format!(" ({clause})")).unwrap_or_default();
    let message = format!("{item} is refused ({code}){rule}: {ask}{clause}");
    let retry = no.reason == Reason::TenantKeyLocked;
    let data = json!({"code": code, "decision": decision.to_string(), "revision": revision.0, "ask": ask, "retry": retry});
    deny(if id.is_some() { 200 } else { 403 }, id, REFUSED, &message, &data)
}

/// A refusal before any rule is asked.
pub(super) fn reject_early(reason: Reason) -> CheckResponse {
    let (code, ask) = (reason.code(), reason.ask());
    let retry = matches!(reason, Reason::Stale | Reason::Overloaded);
    let data = json!({"code": code, "ask": ask, "retry": retry});
    deny(if retry { 503 } else { 401 }, None, REFUSED, &format!("refused ({code}): {ask}"), &data)
}

pub(super) fn unreadable(why: &str) -> CheckResponse {
    deny(400, None, INVALID_REQUEST, why, &json!({"code": "unreadable_request"}))
}

pub(super) fn misconfigured(why: &str) -> CheckResponse {
    deny(
        500,
        None,
        INTERNAL_ERROR,
        &format!("Envoy's route is misconfigured: {why}"),
        &json!({"code": "route_faulty"}),
    )
}

fn ask(reason: Reason) -> &'static str {
    if reason == Reason::ApprovalRequired {
        "call the tool through the gateway, which asks for the approval"
    } else {
        reason.ask()
    }
}

fn deny(status: i32, id: Option<&RawValue>, code: i32, message: &str, data: &Value) -> CheckResponse {
    let error = json!({"code": code, "message": message, "data": data});
    let body = format!(r#"{{"jsonrpc":"2.0","id":{},"error":{error}}}"#, id.map_or("null", RawValue::get));
    let mut headers = vec![set("content-type", "application/json")];
    match status {
        401 => headers.push(set("www-authenticate", "Bearer")),
        503 => headers.push(set("retry-after", "1")),
        _ => {}
    }
    let denied = DeniedHttpResponse { status: Some(HttpStatus { code: status }), headers, body };
    CheckResponse {
        status: Some(Status { code: Code::PermissionDenied.into(), message: String::new() }),
        http_response: Some(HttpResponse::DeniedResponse(denied)),
    }
}

fn set(name: &str, value: &str) -> HeaderValueOption {
    let header = HeaderValue { key: name.to_owned(), value: value.to_owned(), ..HeaderValue::default() };
    HeaderValueOption { header: Some(header) }
}
