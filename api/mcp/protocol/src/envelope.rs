//! The client information that each request carries instead of a handshake.

use http::HeaderMap;
use only1mcp_domain::limits;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::headers::{Mirrored, mismatch};
use crate::initialize::client_of;
use crate::json::{Message, RawObject, RequestId, RpcError, code};
use crate::list_kind::ListKind;
use crate::method::Method;
use crate::modern::{CAPABILITIES, CLIENT_INFO, LOG_LEVEL, PROTOCOL_VERSION, TASKS};
use crate::version::Version;

pub const LOG_LEVELS: [&str; 8] =
    ["debug", "info", "notice", "warning", "error", "critical", "alert", "emergency"];

pub struct Envelope {
    pub id: Box<RawValue>,
    pub method: String,
    /// JSON, with its keys in order.
    pub capabilities: String,
    /// Name and version.
    pub client: [String; 2],
    /// The least severe messages that the client wants; `None`: none.
    pub log_level: Option<usize>,
    pub progress: Option<Box<RawValue>>,
}

pub fn severity(level: &str) -> Option<usize> {
    LOG_LEVELS.iter().position(|known| *known == level)
}

pub fn missing_capability(required: Value) -> RpcError {
    RpcError::new(code::MISSING_CAPABILITY, format!("the client has to declare the capability {required}"))
        .with_data(json!({"requiredCapabilities": required}))
}

pub fn check_headers(
    headers: &HeaderMap,
    method: &str,
    params: &RawObject,
    mirrored: &[Mirrored],
) -> Result<(), RpcError> {
    mismatch(headers, method, params, mirrored).map_or(Ok(()), |name| Err(differs(name.as_str())))
}

fn differs(header: &str) -> RpcError {
    RpcError::new(code::HEADER_MISMATCH, format!("the header {header} is missing, or differs from the body"))
}

impl Envelope {
    /// Checks a request and takes out of it what an upstream of an earlier version would stumble over.
    pub fn take(headers: &HeaderMap, id: &RequestId, message: &mut Message) -> Result<Self, RpcError> {
        let (method, mut params) = (message.method().to_owned(), message.params().unwrap_or_default());
        let mut meta = params.object("_meta").unwrap_or_default();
        let invalid = |name| RpcError::new(code::INVALID_PARAMS, format!("params._meta has no valid {name}"));
        let version = meta.text(PROTOCOL_VERSION).ok_or_else(|| invalid(PROTOCOL_VERSION))?;
        let stated = meta
            .object(CAPABILITIES)
            .filter(|stated| stated.size() <= limits::ROW_BYTES_MAX)
            .ok_or_else(|| invalid(CAPABILITIES))?;
        if headers.get("mcp-protocol-version").is_none_or(|named| *named != version) {
            return Err(differs("mcp-protocol-version"));
        }
        if version != Version::SESSIONLESS.text() {
            let data = json!({"supported": Version::supported(), "requested": version});
            return Err(
                RpcError::new(code::UNSUPPORTED_VERSION, "unsupported protocol version").with_data(data)
            );
        }
        check_headers(headers, &method, &params, &[])?;
        match method.as_str() {
            "tasks/get" | "tasks/update" | "tasks/cancel" => {
                let declared = stated.object("extensions").and_then(|all| all.object(TASKS));
                declared.ok_or_else(|| missing_capability(json!({"extensions": {TASKS: {}}})))?;
            }
            "server/discover" | "subscriptions/listen" => {}
            other
                if ListKind::of_method(other).is_some()
                    || Method::of(other).is_some_and(|call| !call.is_subscription()) => {}
            other => return Err(RpcError::no_such_method(other)),
        }
        let envelope = Self {
            id: id.raw.clone(),
            method,
            capabilities: meta.sorted(CAPABILITIES).to_string(),
            client: client_of(&meta.object(CLIENT_INFO).unwrap_or_default()),
            log_level: meta
                .text(LOG_LEVEL)
                .map(|level| severity(&level).ok_or_else(|| invalid(LOG_LEVEL)))
                .transpose()?,
            progress: meta.get("progressToken").map(ToOwned::to_owned),
        };
        [PROTOCOL_VERSION, CAPABILITIES, CLIENT_INFO].into_iter().for_each(|name| meta.remove(name));
        params.remove("task");
        message.object.read_as("params", params.with("_meta", meta.to_raw()));
        Ok(envelope)
    }

    pub fn declares(&self, capability: &str) -> bool {
        RawObject::parse(self.capabilities.as_str()).is_ok_and(|all| all.source(capability).is_some())
    }

    /// Whether the request asks for messages before its result.
    pub fn wants_notifications(&self) -> bool {
        self.progress.is_some() || self.log_level.is_some() || self.method == "subscriptions/listen"
    }
}
