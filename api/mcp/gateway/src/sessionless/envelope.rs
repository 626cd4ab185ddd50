//! The client information that each request carries instead of a handshake.

use http::HeaderMap;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::McpSessionId;
use only1mcp_domain::{limits, secret};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::dispatch::{Dispatcher, LOG_LEVELS};
use crate::json::{Message, RawObject, RequestId, RpcError, code};
use crate::ports::CallerInfo;
use crate::protocol::headers::{Mirrored, mismatch};
use crate::protocol::modern::{CAPABILITIES, CLIENT_INFO, LOG_LEVEL, PROTOCOL_VERSION, TASKS};
use crate::protocol::{ClientCapabilities, ListKind, Method, Version, client_of};
use crate::session::TokenText;

pub(crate) struct Envelope {
    pub(crate) id: Box<RawValue>,
    pub(crate) method: String,
    /// JSON, with its keys in order.
    pub(crate) capabilities: String,
    /// Name and version.
    pub(crate) client: [String; 2],
    /// The least severe messages that the client wants; `None`: none.
    pub(super) log_level: Option<usize>,
    pub(super) progress: Option<Box<RawValue>>,
}

pub(super) fn severity(level: &str) -> Option<usize> {
    LOG_LEVELS.iter().position(|known| *known == level)
}

pub(super) fn missing_capability(required: Value) -> RpcError {
    RpcError::new(code::MISSING_CAPABILITY, format!("the client has to declare the capability {required}"))
        .with_data(json!({"requiredCapabilities": required}))
}

pub(super) fn check_headers(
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
    pub(crate) fn take(headers: &HeaderMap, id: &RequestId, message: &mut Message) -> Result<Self, RpcError> {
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

    pub(super) fn declares(&self, capability: &str) -> bool {
        RawObject::parse(self.capabilities.as_str()).is_ok_and(|all| all.source(capability).is_some())
    }
}

impl Dispatcher {
    /// Returns what a token would say of the request's session. Every node finds the same id.
    pub(crate) fn implied_session(&self, caller: &CallerInfo, envelope: &Envelope) -> Option<TokenText> {
        let identity = caller.identity.binding();
        let (server, project) = (
            caller.server.as_ref().map(|one| [one.id.as_str(), &one.upstream]),
            caller.project.as_ref().map(|id| id.as_str()),
        );
        let whose =
            format!("session {} {identity} {server:?} {project:?} {}", caller.tenant, envelope.capabilities);
        Some(TokenText {
            session: McpSessionId(
                *secret::mac(&Secret32(self.session_control.session_key()?), &whose).0.first_chunk()?,
            ),
            identity: caller.identity.clone(),
            tenant: caller.tenant.clone(),
            home: self.cluster.node(),
            version: Version::SESSIONLESS,
            capabilities: ClientCapabilities::default(),
            issued_at_ms: 0,
            expires_at_ms: self.cluster.now_ms().saturating_add(self.config.session_ms_max),
        })
    }
}
