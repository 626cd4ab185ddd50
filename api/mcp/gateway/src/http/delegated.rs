//! Requests of callers that the admin API has authenticated. Each gets a session of its own, which ends with it, and is then
//! dispatched like any client's.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use futures_util::TryStreamExt as _;
use http::StatusCode;
use only1mcp_domain::activity::Caller;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{ApiKeyId, McpSessionId, PrincipalId, ProjectId, TenantId};
use only1mcp_domain::placement::TenantPlacement;
use only1mcp_mcp_protocol::json::{
    Line, Message, RawObject, RpcError, code, number, request, response, string, too_deep,
};
use only1mcp_mcp_protocol::{ClientCapabilities, Version};
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_sessions::{EndReason, Session, SessionLimitReached, SessionStore, TokenText};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use tokio::time::timeout;

use crate::http::Frontend;
use crate::http::access::{random_id, request_id};
use crate::http::reply::last_message;
use crate::ports::{CallerInfo, ForwardError, Forwarded, Identity, SessionPermit};
use crate::request::{Client, Reply, Sender};

/// The method of such a request between nodes. No client's request is forwarded with it.
pub(super) const DELEGATED: &str = "delegated-request";
/// The client's name in the audit trail.
const CLIENT_NAME: &str = "only1mcp-admin-api";

#[derive(Serialize, Deserialize)]
pub(crate) enum Operation {
    List {
        upstream: Option<String>,
        include_hidden: bool,
    },
    Call {
        name: String,
        arguments: Box<RawValue>,
        timeout_ms: u64,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        purpose: String,
    },
}

/// Nodes of different versions exchange it as JSON.
#[derive(Serialize, Deserialize)]
pub(crate) struct DelegatedRequest {
    tenant: String,
    caller_tenant: String,
    principal: String,
    key: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    agent: Option<String>,
    project: Option<String>,
    ip: Option<IpAddr>,
    user_agent: String,
    request_id: String,
    operation: Operation,
}

impl DelegatedRequest {
    pub(crate) fn new(caller: Caller, tenant: &TenantId, operation: Operation) -> Self {
        Self {
            tenant: tenant.to_string(),
            caller_tenant: caller.tenant.to_string(),
            principal: caller.principal.to_string(),
            key: caller.key.map(|key| key.to_string()).unwrap_or_default(),
            project: caller.project.map(|project| project.to_string()),
            agent: caller.agent.map(|agent| agent.to_string()),
            ip: caller.ip,
            user_agent: caller.user_agent,
            request_id: caller.request_id,
            operation,
        }
    }

    /// Returns `None` for a caller without a key.
    fn caller(&self) -> Option<CallerInfo> {
        let identity = Identity::of_key(
            TenantId::new(&self.caller_tenant).ok()?,
            PrincipalId::new(&self.principal).ok()?,
            ApiKeyId::new(&self.key).ok()?,
        );
        Some(CallerInfo {
            tenant: TenantId::new(&self.tenant).ok()?,
            project: self.project.as_deref().map(ProjectId::new).transpose().ok()?,
            purpose: match &self.operation {
                Operation::Call { purpose, .. } => purpose.clone(),
                Operation::List { .. } => String::new(),
            },
            ip: self.ip.map(|ip| ip.to_canonical()),
            user_agent: self.user_agent.clone(),
            request_id: request_id(&self.request_id),
            ..CallerInfo::new(Identity { agent: self.agent.as_deref().map(AgentId::named), ..identity })
        })
    }
}

/// Closes a session, and so cancels its call, also if the request is dropped.
struct SessionGuard<'a>(&'a SessionStore, McpSessionId);

impl Drop for SessionGuard<'_> {
    fn drop(&mut self) {
        self.0.close_session(self.1, &EndReason::SessionClosed);
    }
}

impl Frontend {
    /// Returns a JSON-RPC response.
    pub(crate) async fn answer_delegated(
        self: &Arc<Self>,
        request: DelegatedRequest,
        is_forwarded: bool,
    ) -> Bytes {
        self.run_delegated(request, is_forwarded).await.unwrap_or_else(|error| error.to_response(None))
    }

    async fn run_delegated(
        self: &Arc<Self>,
        request: DelegatedRequest,
        is_forwarded: bool,
    ) -> Result<Bytes, RpcError> {
        let caller = request.caller().ok_or_else(|| RpcError::reason(Reason::KeyUnknown))?;
        if !self.placement.runs_here(&caller.tenant) {
            return match is_forwarded {
                true => Err(RpcError::reason(Reason::Stale)),
                false => self.delegate_to_own_node(&caller.tenant, &request).await,
            };
        }
        if self.lifecycle.is_draining() {
            return Err(RpcError::reason(Reason::Draining));
        }
        let _awaited_at_shutdown = self.lifecycle.calls.token();
        let is_call = matches!(request.operation, Operation::Call { .. });
        let session = self.open_delegated_session(caller, is_call).await?;
        let _guard = SessionGuard(&self.store, session.id);
        match request.operation {
            Operation::List { upstream, include_hidden } => {
                let tools = self.catalog.inventory(&session, upstream.as_deref(), include_hidden).await;
                Ok(response(&number(1), tools))
            }
            Operation::Call { name, arguments, timeout_ms, .. } => {
                let message = self.call_message(&name, arguments)?;
                let late = "the call was canceled at the request's deadline: check whether it took effect";
                let answer = timeout(ms(timeout_ms), Box::pin(self.call_in(session, message))).await;
                answer.unwrap_or_else(|_| Err(RpcError::new(code::TIMED_OUT, late)))
            }
        }
    }

    /// A list changes nothing, so its session takes no permit and is not recorded.
    async fn open_delegated_session(
        &self,
        mut caller: CallerInfo,
        is_call: bool,
    ) -> Result<Arc<Session>, RpcError> {
        let id = random_id().ok_or_else(|| RpcError::reason(Reason::Overloaded))?;
        caller.session = Some(id);
        let check =
            || self.session_control.check_session(&caller).map_err(|refused| RpcError::refused(&refused));
        check()?;
        let mut permit: SessionPermit = Box::new(());
        if is_call {
            let acquired = self.session_control.acquire_session_permit(&caller).await;
            permit = acquired.map_err(|refused| RpcError::refused(&refused))?;
            // INVARIANT: P4 (a revocation during the wait could not end this session, which did not exist yet)
            check()?;
        }
        let issued_at_ms = self.cluster.now_ms();
        let token = TokenText {
            session: id,
            identity: caller.identity.clone(),
            tenant: caller.tenant.clone(),
            home: self.cluster.node(),
            version: Version::LATEST,
            capabilities: ClientCapabilities::default(),
            issued_at_ms,
            expires_at_ms: issued_at_ms.saturating_add(self.config.session_ms_max),
        };
        let session = Session::new(&token, caller, RawObject::default().to_raw(), 0, permit, &self.config);
        let session = self.store.sessions.insert(session, &self.config);
        let session = session.map_err(|SessionLimitReached(max)| RpcError::overloaded("sessions", max))?;
        if is_call {
            self.metrics.session_opened();
            self.session_control.session_opened(
                &session.caller,
                CLIENT_NAME,
                env!("CARGO_PKG_VERSION"),
                token.version.text(),
            );
        }
        Ok(session)
    }

    fn call_message(&self, name: &str, arguments: Box<RawValue>) -> Result<Message, RpcError> {
        let params = RawObject::default().with("name", string(name)).with("arguments", arguments);
        let text = request(number(1), "tools/call", params.to_raw()).to_raw();
        let (bytes_max, depth_max) = (self.config.body_bytes_max, self.config.json_depth_max);
        if text.get().len() > bytes_max || too_deep(text.get(), depth_max) {
            let why = format!(
                "a request must be at most {bytes_max} bytes long, and nested at most {depth_max} deep"
            );
            return Err(RpcError::new(code::INVALID_REQUEST, why));
        }
        Message::parse(text.get())
            .map_err(|_| RpcError::new(code::INVALID_PARAMS, "the arguments are not valid"))
    }

    async fn call_in(&self, session: Arc<Session>, message: Message) -> Result<Bytes, RpcError> {
        let sender = Sender {
            caller: Arc::new(session.caller.clone()),
            id: session.id,
            session: Some(session),
            is_leaving: false,
            is_sessionless: false,
            // The admin API takes results of any form.
            version: Version::SESSIONLESS,
            client: Client::Session(ClientCapabilities::default()),
        };
        match self.dispatcher.dispatch(&sender, message).await {
            Reply::Now(answer) => Ok(answer),
            Reply::Later(mut reader, call) => {
                let answer = call.until(last_message(&sender, &mut reader)).await;
                answer.map(Line::into_bytes).ok_or_else(|| RpcError::reason(Reason::SessionClosed))
            }
            Reply::Refused(_, problem) => Err(problem),
            Reply::Accepted => Err(RpcError::no_such_method("tools/call")),
        }
    }

    /// Tries the tenant's nodes until one takes the request. INVARIANT: P7
    async fn delegate_to_own_node(
        &self,
        tenant: &TenantId,
        request: &DelegatedRequest,
    ) -> Result<Bytes, RpcError> {
        let nodes = match self.placement.places().get(tenant) {
            Some(TenantPlacement::Nodes(nodes)) => nodes.clone(),
            Some(TenantPlacement::Cluster(_)) => {
                return Err(RpcError::unknown(
                    "tenant_elsewhere",
                    "the tenant has its own cluster: use that one",
                ));
            }
            None => Vec::new(),
        };
        let body = Bytes::from(serde_json::to_vec(request).unwrap_or_default());
        for node in nodes {
            let (method, body) = (DELEGATED.to_owned(), body.clone());
            let request =
                Forwarded { method, headers: Vec::new(), body, source: None, tenant: None, copy: false };
            match self.store.homes.forward(node, request).await {
                Ok(answer) if answer.status == StatusCode::OK.as_u16() => {
                    let body = answer.body.try_collect::<BytesMut>().await;
                    return body.map(BytesMut::freeze).map_err(|_| RpcError::node_lost());
                }
                Err(ForwardError::Lost(_)) => return Err(RpcError::node_lost()),
                Ok(_) | Err(ForwardError::Gone(_)) => {}
            }
        }
        Err(RpcError::unknown(
            "tenant_unreachable",
            "none of the nodes that run the tenant's calls is responding",
        ))
    }
}
