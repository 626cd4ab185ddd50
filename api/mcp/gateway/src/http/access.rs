//! Authenticates a request and determines its tenant and session, before anything else is read.

use std::net::IpAddr;
use std::sync::Arc;

use http::StatusCode;
use http::header::{HeaderName, ORIGIN, USER_AGENT};
use only1mcp_domain::agent_session::ID_FORM;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{McpSessionId, ProjectId, TenantId};
use only1mcp_domain::limits;
use only1mcp_mcp_protocol::Version;
use only1mcp_mcp_protocol::json::{RpcError, code};
use only1mcp_mcp_runtime::random;
use only1mcp_mcp_sessions::{EndReason, TokenKey, TokenText, forwardable};

use crate::http::Frontend;
use crate::http::answer::{Answer, error, unauthenticated};
use crate::http::headers::{
    PROJECT, PURPOSE, SESSION, VERSION, agent_session_id, audit_text, authority, credentials, presented_key,
    single,
};
use crate::http::incoming::Incoming;
use crate::http::origin::{Allowed, host_of, is_loopback};
use crate::metrics::Metrics;
use crate::ports::{Authentication, CallerInfo, ClusterView, Identity, Refused, TokenRefused};
use crate::shared::Shared;

const TENANT: HeaderName = HeaderName::from_static("x-only1mcp-tenant");
const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

fn bad_request(why: &str) -> Answer {
    error(StatusCode::BAD_REQUEST, &RpcError::new(code::BAD_REQUEST, why), None)
}

fn forbidden(reason: Reason) -> Answer {
    error(StatusCode::FORBIDDEN, &RpcError::reason(reason), None)
}

fn no_session_key() -> Answer {
    error(StatusCode::SERVICE_UNAVAILABLE, &RpcError::reason(Reason::Stale), None)
}

/// Returns the 404 after which a client begins a new session. It does not reveal whether the session was closed,
/// belongs to another caller, or never existed.
pub(crate) fn session_not_found() -> Answer {
    error(StatusCode::NOT_FOUND, &RpcError::reason(Reason::SessionClosed), None)
}

/// Returns the answer for a session that policy refuses, permanently or for the moment.
pub(crate) fn session_refused(refused: &Refused) -> Answer {
    let status =
        if refused.reason.is_temporary() { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::FORBIDDEN };
    error(status, &RpcError::refused(refused), None)
}

/// Determines the caller and the tenant of a request.
pub(crate) struct Authenticator {
    pub(super) metrics: Arc<Metrics>,
    pub(super) authentication: Arc<dyn Authentication>,
    pub(super) cluster: Arc<dyn ClusterView>,
}

impl Authenticator {
    pub(crate) fn new(shared: &Shared) -> Self {
        Self {
            metrics: shared.metrics.clone(),
            authentication: shared.authentication.clone(),
            cluster: shared.cluster.clone(),
        }
    }

    /// Authenticates the request and determines its tenant.
    /// Errors: the HTTP answer to give.
    ///
    /// The request is borrowed mutably because it is kept while waiting, and its body cannot be shared.
    pub(crate) async fn authenticate(&self, incoming: &mut Incoming) -> Result<CallerInfo, Answer> {
        self.find_caller(incoming).await.map_err(|refusal| self.add_login(incoming, refusal))
    }

    pub(super) async fn find_caller(&self, incoming: &mut Incoming) -> Result<CallerInfo, Answer> {
        let headers = &incoming.headers;
        let authority = authority(headers, &incoming.uri);
        let key = presented_key(headers);
        if let Some(token) = key.filter(|text| is_token(text)) {
            let tenant = self.named_tenant(incoming, authority.as_deref())?;
            let path =
                if only1mcp_services::model_path(incoming.uri.path()).is_some() { "v1" } else { "mcp" };
            let server = incoming.path_server.as_deref();
            let identity =
                self.authenticate_token(tenant.as_ref(), server, path, token, incoming.source).await?;
            return self.caller(incoming, authority.as_deref(), identity, tenant);
        }
        if let Some(catching_up) = key.and_then(|key| self.authentication.catch_up_for(key)) {
            catching_up.await;
        }
        let key = key.ok_or(Reason::KeyUnknown);
        let identity = key.and_then(|key| self.authentication.authenticate(key, incoming.source));
        let identity = identity.map_err(|reason| {
            self.metrics.unauthenticated();
            match reason {
                Reason::KeyUnknown | Reason::KeyRevoked | Reason::KeyExpired => {
let message = "refused (key_unknown): the API key is missing, wrong, expired or revoked; use a valid API key".to_owned();
unauthenticated(&RpcError { message, ..RpcError::reason(Reason::KeyUnknown) })
                }
                Reason::Stale | Reason::Draining | Reason::Overloaded => {
                    error(StatusCode::SERVICE_UNAVAILABLE, &RpcError::reason(reason), None)
                }
                _ => forbidden(reason),
            }
        })?;
        let named = self.named_tenant(incoming, authority.as_deref())?;
        self.caller(incoming, authority.as_deref(), identity, named)
    }

    /// Returns the tenant that the request's path, host or header names.
    pub(crate) fn named_tenant(
        &self,
        incoming: &Incoming,
        authority: Option<&str>,
    ) -> Result<Option<TenantId>, Answer> {
        self.tenant_named_by(incoming.path_tenant.as_deref(), &incoming.headers, authority)
    }

    pub(super) fn tenant_named_by(
        &self,
        in_path: Option<&str>,
        headers: &http::HeaderMap,
        authority: Option<&str>,
    ) -> Result<Option<TenantId>, Answer> {
        let by_host = || self.authentication.tenant_by_domain(host_of(authority?));
        if in_path.is_none()
            && let Some(tenant) = by_host()
        {
            return Ok(Some(tenant));
        }
        let in_header = single(headers, &TENANT).map_err(|_| forbidden(Reason::CrossTenant))?;
        // An invalid name is refused like the name of another tenant.
        in_path.or(in_header).map(TenantId::new).transpose().map_err(|_| forbidden(Reason::CrossTenant))
    }

    /// Finds the caller by a token of another issuer. Each tenant trusts issuers of its own, so the request must name it.
    async fn authenticate_token(
        &self,
        tenant: Option<&TenantId>,
        server: Option<&str>,
        path: &str,
        token: &str,
        source: Option<IpAddr>,
    ) -> Result<Identity, Answer> {
        let found = match tenant {
            Some(tenant) => self.authentication.authenticate_token(tenant, server, token, source).await,
            None => {
                Err(TokenRefused::Invalid(format!("send it to the address of its tenant, /t/TENANT/{path}")))
            }
        };
        found.map_err(|why| {
            self.metrics.unauthenticated();
            match why {
                TokenRefused::Invalid(why) => {
                    let message = format!("the token is not valid: {why}");
                    unauthenticated(&RpcError { message, ..RpcError::reason(Reason::KeyUnknown) })
                }
                TokenRefused::LacksScope(scopes) => {
                    let mut answer = forbidden(Reason::KeyScope);
                    let challenge =
                        format!("Bearer error=\"insufficient_scope\", scope={scopes:?}").parse().ok();
                    answer
                        .headers_mut()
                        .extend(challenge.map(|value| (http::header::WWW_AUTHENTICATE, value)));
                    answer
                }
                TokenRefused::Unavailable => {
                    error(StatusCode::SERVICE_UNAVAILABLE, &RpcError::reason(Reason::Stale), None)
                }
            }
        })
    }

    /// Checks where the request comes from, and gathers its circumstances.
    fn caller(
        &self,
        incoming: &Incoming,
        authority: Option<&str>,
        identity: Identity,
        named: Option<TenantId>,
    ) -> Result<CallerInfo, Answer> {
        let headers = &incoming.headers;
        let tenant = named.unwrap_or_else(|| identity.tenant.clone());
        // INVARIANT: P7
        if tenant != identity.tenant && !identity.tenant.is_system() {
            return Err(forbidden(Reason::CrossTenant));
        }
        if !self.origin_is_allowed(incoming, authority, &tenant) {
            let problem = RpcError::new(code::BAD_REQUEST, "the origin is not allowed");
            return Err(error(StatusCode::FORBIDDEN, &problem, None));
        }
        let bad_project = || bad_request("X-Only1MCP-Project is not a project id");
        let project = match single(headers, &PROJECT).map_err(|_| bad_project())? {
            Some(named) => Some(ProjectId::new(named).map_err(|_| bad_project())?),
            None => None,
        };
        let agent_session = agent_session_id(headers).ok_or_else(|| {
            bad_request(&format!("X-Only1MCP-Session must be one id of {ID_FORM}, and not a key"))
        })?;
        let find = |name: &String| {
            let unknown =
                || RpcError::unknown("server_unknown", "there is no such virtual server: check the address");
            self.cluster
                .state()
                .virtual_server(&tenant, name)
                .map(Into::into)
                .ok_or_else(|| error(StatusCode::NOT_FOUND, &unknown(), None))
        };
        let server = incoming.path_server.as_ref().map(find).transpose()?;
        Ok(CallerInfo {
            identity,
            tenant,
            session: None,
            project,
            purpose: audit_text(headers, &PURPOSE),
            server,
            ip: incoming.source.map(|ip| ip.to_canonical()),
            user_agent: audit_text(headers, &USER_AGENT),
            request_id: request_id(&audit_text(headers, &REQUEST_ID)),
            headers: forwardable(headers, &credentials(headers)),
            quotes_credential: false,
            agent_session: agent_session.to_owned(),
        })
    }

    /// Whether the request has no `Origin` header, or comes from a page that may use the tenant's tools.
    pub(super) fn origin_is_allowed(
        &self,
        incoming: &Incoming,
        authority: Option<&str>,
        tenant: &TenantId,
    ) -> bool {
        let origin = match single(&incoming.headers, &ORIGIN) {
            Ok(None) => return true,
            Ok(Some(origin)) => origin,
            Err(_) => return false,
        };
        let from_here = incoming.source.is_some_and(|ip| ip.to_canonical().is_loopback());
        Allowed {
            origins: &self.authentication.allowed_origins(tenant),
            hosts: &self.authentication.configured_hosts(tenant),
            loopback: authority.filter(|authority| from_here && is_loopback(host_of(authority))),
        }
        .allows(origin)
    }
}

impl Frontend {
    /// Returns the token of the request's session, which must be open and belong to the caller. Sets `caller.session`.
    /// Errors: the HTTP answer to give.
    pub(crate) fn verify_session(
        &self,
        incoming: &Incoming,
        caller: &mut CallerInfo,
    ) -> Result<TokenText, Answer> {
        let text = match single(&incoming.headers, &SESSION) {
            Ok(Some(text)) => text,
            Ok(None) => return Err(bad_request("Mcp-Session-Id is missing")),
            Err(_) => return Err(bad_request("Mcp-Session-Id must have exactly one value")),
        };
        let key = self.session_control.session_key().ok_or_else(no_session_key)?;
        let token = self
            .store
            .opened_tokens
            .open(key, text, self.cluster.now_ms())
            .map_err(|_| session_not_found())?;
        self.enter_session(&token, caller).map(|()| token)
    }

    /// Does the same for a token that was read already.
    pub(super) fn enter_session(&self, token: &TokenText, caller: &mut CallerInfo) -> Result<(), Answer> {
        let own = token.identity == caller.identity && token.tenant == caller.tenant;
        if !own || self.session_control.is_session_closed(&token.session) {
            return Err(session_not_found());
        }
        caller.session = Some(token.session);
        if let Err(refused) = self.session_control.check_session(caller) {
            if !refused.reason.is_temporary() {
                self.store.close_session(token.session, &EndReason::AuthorityLost);
            }
            return Err(session_refused(&refused));
        }
        Ok(())
    }

    pub(crate) fn token_key(&self) -> Result<TokenKey, Answer> {
        self.session_control.token_key().ok_or_else(no_session_key)
    }
}

/// Checks the header `MCP-Protocol-Version`.
/// Errors: the HTTP answer for an unsupported version.
pub(crate) fn check_version(incoming: &Incoming) -> Result<(), Answer> {
    match single(&incoming.headers, &VERSION) {
        // Old clients do not send the header. The session's token contains the version.
        Ok(None) => Ok(()),
        Ok(Some(text)) if Version::parse(text).is_some() => Ok(()),
        Ok(Some(_)) | Err(_) => {
            let spoken = Version::ALL.map(Version::text);
            let problem = RpcError::new(code::BAD_REQUEST, "unsupported MCP-Protocol-Version")
                .with_data(serde_json::json!({"supported": spoken}));
            Err(error(StatusCode::BAD_REQUEST, &problem, None))
        }
    }
}

/// Whether the presented text is a signed token (JWT): three parts, of which the first begins a JSON object.
fn is_token(presented: &str) -> bool {
    presented.starts_with("ey") && presented.bytes().filter(|byte| *byte == b'.').count() == 2
}

/// Returns the client's request id if it is valid, otherwise a random one.
pub(super) fn request_id(given: &str) -> String {
    let plain = !given.is_empty()
        && given.len() <= limits::NAME_BYTES_MAX
        && given.bytes().all(|byte| byte.is_ascii_graphic());
    if plain { given.to_owned() } else { McpSessionId(rand::random()).to_hex() }
}

/// Returns a random session id. `None` if the system provides no randomness.
pub(crate) fn random_id() -> Option<McpSessionId> {
    random().map(McpSessionId)
}
