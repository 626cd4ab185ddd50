//! JSON-RPC errors that the gateway itself returns.

use bytes::Bytes;
use only1mcp_domain::decide::Reason;
use only1mcp_pipeline::ports::Refused;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::json::{RawObject, number, raw, string};

/// JSON-RPC error codes: those of the standard, then those of MCP and its SDKs, then the gateway's own.
pub mod code {
    pub const PARSE: i64 = -32700;
    pub const INVALID_REQUEST: i64 = -32600;
    pub const METHOD_NOT_FOUND: i64 = -32601;
    pub const INVALID_PARAMS: i64 = -32602;
    /// The upstream could not be reached, died, or broke the protocol.
    pub const UPSTREAM: i64 = -32603;
    pub const BAD_REQUEST: i64 = -32000;
    pub const TIMED_OUT: i64 = -32001;
    pub const RESOURCE_NOT_FOUND: i64 = -32002;
    pub const HEADER_MISMATCH: i64 = -32020;
    pub const MISSING_CAPABILITY: i64 = -32021;
    pub const UNSUPPORTED_VERSION: i64 = -32022;
    pub const URL_REQUIRED: i64 = -32042;
    pub const REFUSED: i64 = -32003;
    pub const CANCELLED: i64 = -32800;
}

/// A JSON-RPC error. Clients see its text, so it contains no secrets and no internals.
#[derive(Clone, PartialEq, Debug)]
pub struct RpcError {
    pub code: i64,
    pub message: String,
    pub data: Option<Value>,
}

impl RpcError {
    pub fn new(code: i64, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), data: None }
    }

    pub fn with_data(mut self, data: Value) -> Self {
        self.data = Some(data);
        self
    }

    /// Creates the error for a refusal. It states the cause and what to ask for.
    pub fn refused(refused: &Refused) -> Self {
        let ask = match refused.reason {
            // The enforcer knows the cause, and suggests no retry if it is permanent.
            Reason::InspectionFailed if !refused.message.contains(refused.reason.ask()) => {
                "change the call, or ask an administrator to check the rule"
            }
            reason => reason.ask(),
        };
        let mut data = json!({
            "code": refused.reason.code(),
            "decision": refused.decision.to_string(),
            "revision": refused.revision.0,
            "ask": ask,
            "retry": refused.reason.is_temporary(),
        });
        if let (Some((account, resets_at)), Some(data)) = (&refused.limit, data.as_object_mut()) {
            data.insert("limit".to_owned(), json!(account.limit.to_string()));
            if !account.subject.is_empty() {
                data.insert("limit_of".to_owned(), json!(&*account.subject));
            }
            // A limit without periods has no time of reset.
            if resets_at.0 < u64::MAX {
                data.insert("resets_at_ms".to_owned(), json!(resets_at.0));
            }
        }
        Self::new(code::REFUSED, refused.message.clone()).with_data(data)
    }

    /// Creates the error for a refusal by the gateway itself, without a policy decision.
    pub fn reason(reason: Reason) -> Self {
        Self::new(code::REFUSED, format!("refused ({}): {}", reason.code(), reason.ask()))
            .with_data(json!({"code": reason.code(), "ask": reason.ask()}))
    }

    pub fn to_response(&self, id: Option<&RawValue>) -> Bytes {
        let mut error =
            RawObject::default().with("code", raw(&self.code)).with("message", string(&self.message));
        if let Some(data) = &self.data {
            error.set("data", raw(data));
        }
        let id = id.map_or_else(|| RawValue::NULL.to_owned(), ToOwned::to_owned);
        RawObject::default()
            .with("jsonrpc", string("2.0"))
            .with("id", id)
            .with("error", error.to_raw())
            .to_line()
            .into_bytes()
    }

    /// Returns the error as an answer to an upstream's request.
    pub fn to_object(&self, id: Box<RawValue>) -> RawObject {
        RawObject::default().with("jsonrpc", string("2.0")).with("id", id).with(
            "error",
            RawObject::default()
                .with("code", raw(&self.code))
                .with("message", string(&self.message))
                .to_raw(),
        )
    }

    /// Creates the error for a call that outlasted the time in which its node had to stop.
    pub fn node_leaving() -> Self {
        Self::interrupted("node_leaving", "had to stop")
    }

    pub fn node_lost() -> Self {
        Self::interrupted("node_lost", "was lost")
    }

    fn interrupted(code: &str, how: &str) -> Self {
        let ask = "check whether the call took effect before you repeat it; the session remains open";
        Self::new(code::REFUSED, format!("a node of the gateway {how} during the call ({code}): {ask}"))
            .with_data(json!({"code": code, "ask": ask}))
    }

    /// Creates the error for parameters that name nothing of the caller's.
    pub fn unknown(code: &str, message: &str) -> Self {
        Self::new(code::INVALID_PARAMS, message).with_data(json!({"code": code}))
    }

    pub fn no_such_method(method: &str) -> Self {
        let shown: String = method.chars().take(64).collect();
        Self::new(code::METHOD_NOT_FOUND, format!("method {shown:?} is not offered"))
    }

    pub fn overloaded(limit: &'static str, max: usize) -> Self {
        Self::reason(Reason::Overloaded).with_data(json!({
            "code": Reason::Overloaded.code(), "ask": Reason::Overloaded.ask(), "limit": limit, "max": number(max as u64), "retry": true,
        }))
    }
}
