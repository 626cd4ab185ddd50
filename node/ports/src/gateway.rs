//! Implements the gateway's enforcement port with the enforcer and the cluster.

mod approvals;

use std::net::IpAddr;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_cluster::{NoToken, PersonalPort, TokenRequest};
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::apply::{Holdings, Mask, Protocol};
use only1mcp_domain::command::{Actor, Command, Entry, Via};
use only1mcp_domain::decide::{Action, Decision, Hints, Reason};
use only1mcp_domain::ids::{CallId, CommandId, Digest, McpSessionId, NodeId, TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, NodeRole, PrincipalKind, Quota, Sighting, TokenRule, Upstream};
use only1mcp_domain::outcome::{Effect, Outcome};
use only1mcp_domain::price::Metering;
use only1mcp_domain::standing::{CallerId, check_tenant};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::{Admitted, CallFacts, ClusterPort, Enforcer, RouteKey};
use only1mcp_gateway::ports::{
    AdmittedCall, Approvals, CallRequest, CallerInfo, Confinement, Ending, Enforcement, Identity, Login,
    Receipt, Refused, Route, SessionPermit, TokenRefused,
};
use only1mcp_identity::{OwnTokens, Token, TokenError, Tokens};
use only1mcp_login::{Logins, without_server};
use tokio::sync::broadcast;
use tokio::time::{Duration, Instant, timeout};

const PROPOSAL_DEADLINE: Duration = Duration::from_secs(5);
/// The longest wait for a login that another node let in.
const LOGIN_WAIT: Duration = Duration::from_secs(5);
/// The longest wait for a leader before a session is adopted, and the pause between attempts.
const LEADER_WAIT: (Duration, Duration) = (Duration::from_secs(10), Duration::from_millis(50));

/// The gateway's enforcement port of this node.
pub struct GatewayPort {
    enforcer: Arc<Enforcer>,
    cluster: Arc<dyn ClusterPort>,
    personal: Arc<dyn PersonalPort>,
    tokens: Arc<Tokens>,
    own: Arc<OwnTokens>,
    logins: Logins,
}

impl GatewayPort {
    pub fn new(
        enforcer: Arc<Enforcer>,
        cluster: Arc<dyn ClusterPort>,
        personal: Arc<dyn PersonalPort>,
        (tokens, own): (Arc<Tokens>, Arc<OwnTokens>),
        logins: Logins,
    ) -> Self {
        Self { enforcer, cluster, personal, tokens, own, logins }
    }

    async fn find_by_token(
        &self,
        tenant: &TenantId,
        text: &str,
        source: Option<IpAddr>,
    ) -> Result<Identity, TokenError> {
        let token = Token::parse(text).ok_or(TokenError::Untrusted)?;
        if let Some(found) = self.find_login(tenant, &token).await {
            return found;
        }
        let view = self.enforcer.view();
        let why = match self.tokens.find_key(&view.state, tenant, &token, self.enforcer.now()).await {
            Ok(key) => {
                return Ok(Identity {
                    tenant: tenant.clone(),
                    principal: key.principal.clone(),
                    key: key.id.clone(),
                });
            }
            Err(why) => why,
        };
        let found = Box::pin(self.logins.by_foreign_token(tenant, &token, source)).await;
        let (principal, key) = found.map_err(|other| other.max(why))?;
        Ok(Identity { tenant: tenant.clone(), principal, key })
    }

    /// Finds a login by a token of this cluster; `None` for a token of another issuer.
    async fn find_login(&self, tenant: &TenantId, token: &Token<'_>) -> Option<Result<Identity, TokenError>> {
        let view = self.enforcer.view();
        let access = match self.own.verify(&view.state, token, self.enforcer.now())? {
            Ok(access) if access.administers() => return Some(Err(TokenError::Audience)),
            Ok(access) => access,
            Err(why) => return Some(Err(why)),
        };
        if view.applied < access.idx {
            // The login was committed by another node, a moment ago.
            let _ = timeout(LOGIN_WAIT, self.enforcer.wait_view(access.idx)).await;
        }
        let view = self.enforcer.view();
        let key = access.key(&view.state, view.now()).filter(|key| key.tenant == *tenant);
        let identity = |key: &ApiKey| Identity {
            tenant: key.tenant.clone(),
            principal: key.principal.clone(),
            key: key.id.clone(),
        };
        Some(key.map(identity).ok_or(TokenError::Ended))
    }

    /// Whether `item`, in the form `upstream__name`, belongs to a disabled upstream that the tenant may use.
    fn is_disabled(&self, tenant: &TenantId, item: &str) -> bool {
        let Some(id) = item.split_once("__").and_then(|(id, _)| UpstreamId::new(id).ok()) else {
            return false;
        };
        self.enforcer.view().policy.upstream(tenant, &id).is_some_and(|upstream| !upstream.enabled)
    }

    /// Returns an upstream with its secrets. `None` if this node has no key for them.
    fn readable(&self, state: &State, upstream: &Arc<Upstream>) -> Option<Arc<Upstream>> {
        match &upstream.secrets {
            None => Some(upstream.clone()),
            Some(_) => self.personal.upstream(state, upstream).map(Arc::new),
        }
    }
}

fn facts(caller: &CallerInfo) -> CallFacts {
    CallFacts {
        tenant: caller.tenant.clone(),
        caller_tenant: caller.identity.tenant.clone(),
        principal: caller.identity.principal.clone(),
        key: Some(caller.identity.key.clone()),
        session: caller.session,
        project: caller.project.clone(),
        server: caller.server.as_ref().map(|server| server.id.clone()),
        ip: caller.ip,
        // An API key is one factor. A caller that needs two comes through an identity provider, or has a grant that
        // waives the second one.
        mfa: false,
        user_agent: caller.user_agent.clone(),
        request_id: caller.request_id.clone(),
        tags: std::collections::BTreeMap::new(),
        input_bytes: 0,
        arguments: None,
        hints: None,
    }
}

struct Call(Admitted);

impl AdmittedCall for Call {
    fn call(&self) -> CallId {
        self.0.call()
    }

    fn may_dispatch(&self) -> BoxFuture<'_, Result<(), Refused>> {
        Box::pin(self.0.may_dispatch())
    }

    fn sealed(&self) -> BoxFuture<'_, Result<Receipt, Refused>> {
        Box::pin(self.0.sealed())
    }

    fn metering(&self) -> Option<&Metering> {
        self.0.metering()
    }

    fn uses_approval(&self) -> bool {
        self.0.uses_approval()
    }

    fn masks(&self) -> &[Arc<Mask>] {
        self.0.masks()
    }

    fn complete(&self, ending: Ending) -> BoxFuture<'_, Result<(), Refused>> {
        Box::pin(async move {
            let Ending { outcome, result_digest, result_bytes, used, taken_out } = ending;
            self.0.took_out(taken_out);
            self.0.settle(outcome, result_digest, result_bytes, &used).await
        })
    }
}

impl Enforcement for GatewayPort {
    fn node(&self) -> NodeId {
        self.cluster.node()
    }

    fn authenticate(&self, presented_key: &str, source: Option<IpAddr>) -> Result<Identity, Reason> {
        let (tenant, principal, key) = self.enforcer.authenticate(presented_key, source)?;
        Ok(Identity { tenant, principal, key })
    }

    fn authenticate_token<'a>(
        &'a self,
        tenant: &'a TenantId,
        token: &'a str,
        source: Option<IpAddr>,
    ) -> BoxFuture<'a, Result<Identity, TokenRefused>> {
        Box::pin(async move {
            self.find_by_token(tenant, token, source).await.map_err(|why| {
                self.enforcer.unauthenticated(source);
                match why {
                    TokenError::Scope(scopes) => TokenRefused::LacksScope(scopes),
                    TokenError::NotNow => TokenRefused::NotNow,
                    why => TokenRefused::Invalid(why.to_string()),
                }
            })
        })
    }

    fn login(&self, tenant: &TenantId, address: &str) -> Option<Login> {
        let view = self.enforcer.view();
        let (state, now) = (&view.state, view.now());
        let is_here = |resource: &String| {
            let named = resource.split_once("://").map(|(_, named)| named);
            named.is_some_and(|named| named.eq_ignore_ascii_case(address))
        };
        for provider in state.browser_providers(tenant) {
            let resources = state.tenants.get(tenant).map(|record| provider.resources(&record.value));
            let base = without_server(address);
            let scheme = resources
                .iter()
                .flatten()
                .filter_map(|own| own.split_once("://"))
                .find(|(_, own)| own.eq_ignore_ascii_case(&base));
            if let Some(resource) = scheme
                .map(|(scheme, own)| format!("{scheme}://{}", if base == address { own } else { address }))
            {
                return Some(Login { resource, issuers: vec![provider.own_issuer()] });
            }
        }
        let mut trusted =
            state.login_providers(tenant).filter(|provider| provider.protocol() == Protocol::Tokens);
        if let Some(provider) = trusted.find(|provider| is_here(&provider.audience)) {
            return Some(Login {
                resource: provider.audience.clone(),
                issuers: vec![provider.issuer.clone()],
            });
        }
        let is_for_address = |rule: &TokenRule| {
            let named = rule.audience.split_once("://").map(|(_, named)| named.trim_end_matches('/'));
            named.is_some_and(|named| named.eq_ignore_ascii_case(address))
        };
        let is_of_person = |key: &ApiKey| {
            let owner = state.principals.get(&(key.tenant.clone(), key.principal.clone()));
            owner.is_some_and(|owner| owner.value.kind == PrincipalKind::Person)
        };
        let keys = state.lookup.token_keys(tenant).filter_map(|id| state.api_keys.get(id));
        let mut login: Option<Login> = None;
        for key in keys.map(|record| &record.value) {
            // Anybody may ask, so the cheapest question comes first.
            let Some(rule) = key.token.as_deref().filter(|rule| is_for_address(rule)) else { continue };
            if key.check(now).is_err() || !is_of_person(key) {
                continue;
            }
            let new = || Login { resource: rule.audience.clone(), issuers: Vec::new() };
            let issuers = &mut login.get_or_insert_with(new).issuers;
            // They come ordered by issuer.
            if issuers.last() != Some(&rule.issuer) {
                issuers.push(rule.issuer.clone());
            }
        }
        login
    }

    fn tenant_by_domain(&self, host: &str) -> Option<TenantId> {
        self.enforcer.view().policy.tenant_by_domain(host).map(|tenant| (*tenant).clone())
    }

    fn check_session(&self, caller: &CallerInfo) -> Result<(), Refused> {
        let refuse = |reason| self.enforcer.refuse(&facts(caller), ItemKind::Tool, "session", reason, None);
        self.judge_session(caller).map_err(refuse)
    }

    /// A session stays open while its principal, key and tenant are valid. Each call in it is decided on its own.
    fn judge_session(&self, caller: &CallerInfo) -> Result<(), Reason> {
        let view = self.enforcer.view();
        let identity = &caller.identity;
        let Identity { tenant, principal, key } = identity;
        view.policy.check_caller(CallerId { tenant, principal, key: Some(key) }, view.now())?;
        if *tenant != caller.tenant && !tenant.is_system() {
            return Err(Reason::CrossTenant);
        }
        check_tenant(view.policy.is_active(&caller.tenant))?;
        self.enforcer.serves(&caller.tenant)
    }

    fn admit(&self, request: CallRequest) -> BoxFuture<'_, Result<Arc<dyn AdmittedCall>, Refused>> {
        Box::pin(async move {
            let facts = CallFacts {
                tags: request.tags,
                input_bytes: request.input_bytes,
                arguments: Some(request.arguments),
                hints: request.hints,
                ..facts(&request.caller)
            };
            let Some(route) = request.compiled.downcast_ref() else {
                return Err(self.enforcer.refuse(
                    &facts,
                    request.kind,
                    &request.item,
                    Reason::BrokenRule,
                    None,
                ));
            };
            let admitted = self
                .enforcer
                .admit_on(route, &facts, request.kind, request.argument_digest, request.deadline)
                .await?;
            let call: Arc<dyn AdmittedCall> = Arc::new(Call(admitted));
            Ok(call)
        })
    }

    fn approvals(&self) -> Option<&dyn Approvals> {
        Some(self)
    }

    fn pace<'a>(&'a self, tenant: &'a TenantId, bytes: u64) -> BoxFuture<'a, ()> {
        Box::pin(self.enforcer.pace(tenant, bytes))
    }

    fn confinement(&self, tenant: &TenantId) -> Option<Confinement> {
        let view = self.enforcer.view();
        let quotas = view
            .state
            .tenants
            .get(tenant)
            .filter(|_| !tenant.is_system())
            .map(|tenant| &tenant.value.quotas)?;
        let bound = |quota| match quota {
            Quota::AtMost(max) => Some(max),
            Quota::Unlimited => None,
        };
        let (memory_mib, cpu) = (bound(quotas.memory_mib), bound(quotas.cpu_millicores));
        let cpus = cpu.map(|millicores| millicores.div_ceil(1_000).max(1));
        // The running program, even if its file was replaced.
        let program = "/proc/self/exe".into();
        (memory_mib.is_some() || cpus.is_some()).then_some(Confinement { program, memory_mib, cpus })
    }

    fn refuse<'a>(
        &'a self,
        caller: &'a CallerInfo,
        kind: ItemKind,
        item: &'a str,
        reason: Reason,
    ) -> BoxFuture<'a, Refused> {
        Box::pin(async move {
            // The gateway sees enabled upstreams only. A caller of a disabled one learns that it is disabled.
            let disabled = reason == Reason::UpstreamUnknown && self.is_disabled(&caller.tenant, item);
            let reason = if disabled { Reason::UpstreamDisabled } else { reason };
            let facts = facts(caller);
            match reason {
                // The audit was unavailable already, so this refusal does not wait for it again.
                Reason::AuditUnavailable => self.enforcer.refuse(&facts, kind, item, reason, None),
                _ => self.enforcer.refuse_durably(&facts, kind, item, reason, None).await,
            }
        })
    }

    fn may_view(&self, caller: &CallerInfo, item: &str, hints: Option<Hints>) -> Decision {
        self.enforcer.decide(&CallFacts { hints, ..facts(caller) }, Action::View(item))
    }

    fn asks_for_hints(&self, caller: &CallerInfo) -> bool {
        let policy = &self.enforcer.view().policy;
        policy.asks_for_hints(&caller.tenant) || policy.asks_for_hints(&caller.identity.tenant)
    }

    fn may_call(&self, caller: &CallerInfo, item: &str) -> bool {
        match self.enforcer.decide(&facts(caller), Action::Execute(item)) {
            Decision::Allow(_) => true,
            // It is the last check.
            Decision::Deny(denial) => denial.reason == Reason::ApprovalRequired,
        }
    }

    fn route(&self, caller: &CallerInfo, upstream: &UpstreamId, item: &str) -> Option<Route> {
        let Identity { tenant: caller_tenant, principal, key } = &caller.identity;
        let (key, project, tenant) = (Some(key), caller.project.as_ref(), &caller.tenant);
        let route = self.enforcer.view().route(RouteKey {
            key,
            caller_tenant,
            principal,
            project,
            tenant,
            upstream,
            item,
        });
        if route.upstream.get().is_none() {
            let _ = route.upstream.set(self.upstream(tenant, upstream)?);
        }
        Some(Route { upstream: route.upstream.get()?.clone(), compiled: route })
    }

    fn upstream(&self, tenant: &TenantId, id: &UpstreamId) -> Option<Arc<Upstream>> {
        let view = self.enforcer.view();
        let found = view.policy.upstream(tenant, id).filter(|upstream| upstream.enabled)?;
        self.readable(&view.state, found)
    }

    fn upstreams(&self, tenant: &TenantId) -> Vec<Arc<Upstream>> {
        let view = self.enforcer.view();
        let offered = view.policy.upstreams(tenant).into_iter().filter(|upstream| upstream.enabled);
        offered.filter_map(|upstream| self.readable(&view.state, upstream)).collect()
    }

    fn warm_upstreams(&self) -> Vec<Arc<Upstream>> {
        let view = self.enforcer.view();
        let warm = view
            .state
            .upstreams
            .iter()
            .filter(|((tenant, _), record)| record.value.handling.warm && self.serves(tenant));
        warm.filter_map(|((tenant, id), _)| self.upstream(tenant, id)).collect()
    }

    fn visible_upstreams(&self, caller: &CallerInfo) -> Vec<Arc<Upstream>> {
        let view = self.enforcer.view();
        let (home, principal) = (&caller.identity.tenant, &caller.identity.principal);
        let holdings = Holdings::of(&view.state, home, principal, view.now());
        let elsewhere = *home != caller.tenant;
        let upstreams = self.upstreams(&caller.tenant).into_iter();
        upstreams.filter(|upstream| holdings.sees_some_item_of(&upstream.id, elsewhere)).collect()
    }

    fn state(&self) -> Arc<State> {
        self.enforcer.view().state.clone()
    }

    fn see_tools(&self, sighting: Sighting) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let entry = Entry::of_node(self.node(), self.enforcer.now(), Command::SeeTools(sighting));
            let outcome = self.cluster.propose(entry, Instant::now() + PROPOSAL_DEADLINE).await;
            let Ok(Ok(Outcome::Done { log_index })) = outcome else { return false };
            timeout(PROPOSAL_DEADLINE, self.enforcer.wait_view(log_index)).await.is_ok()
        })
    }

    fn upstream_token(&self, request: TokenRequest) -> BoxFuture<'_, Result<Option<String>, NoToken>> {
        Box::pin(self.logins.upstream_token(request))
    }

    fn identity_token(&self, caller: &CallerInfo, upstream: &Upstream) -> Option<String> {
        self.logins.identity_token((&caller.identity.tenant, &caller.identity.principal), upstream)
    }

    fn allowed_origins(&self, tenant: &TenantId) -> Vec<String> {
        let view = self.enforcer.view();
        let tenant = view.state.tenants.get(tenant);
        tenant.map(|tenant| tenant.value.network_config.allowed_origins.clone()).unwrap_or_default()
    }

    fn configured_hosts(&self, tenant: &TenantId) -> Vec<String> {
        let view = self.enforcer.view();
        // The hosts of all members, because a request may have arrived at another one.
        let members = view.state.nodes.values().filter(|node| node.value.role != NodeRole::Removed);
        let domain = view.state.tenants.get(tenant).and_then(|tenant| tenant.value.custom_domain.clone());
        members.map(|node| node.value.http_address.clone()).chain(domain).collect()
    }

    fn serves(&self, tenant: &TenantId) -> bool {
        let is_active = self.enforcer.view().policy.is_active(tenant) == Some(true);
        is_active && self.enforcer.serves(tenant).is_ok() && !self.enforcer.is_disk_low()
    }

    fn catch_up(&self) -> BoxFuture<'_, bool> {
        let (longest, pause) = LEADER_WAIT;
        let caught_up = async move {
            loop {
                match self.cluster.read_index(Instant::now() + longest).await {
                    Some(index) => return self.enforcer.wait_view(index).await,
                    None => tokio::time::sleep(pause).await,
                }
            }
        };
        Box::pin(async move { timeout(longest, caught_up).await.is_ok() })
    }

    fn is_session_closed(&self, session: &McpSessionId) -> bool {
        self.enforcer.view().state.closed_sessions.contains_key(session)
    }

    fn close_session(&self, caller: CallerInfo, session: McpSessionId) -> BoxFuture<'_, Result<(), Refused>> {
        Box::pin(async move {
            let facts = facts(&caller);
            let now = self.enforcer.now();
            let mut entry = Entry {
                actor: Actor {
                    tenant: facts.caller_tenant.clone(),
                    principal: facts.principal.clone(),
                    key: facts.key.clone(),
                    via: Via::ApiKey,
                    ip: facts.ip,
                    user_agent: facts.user_agent.clone(),
                    personal: None,
                    request_id: facts.request_id.clone(),
                },
                command_id: Some(CommandId(session.0)),
                request_digest: Digest([2; 32]),
                observed_at: now,
                command: Command::CloseMcpSession {
                    tenant: facts.caller_tenant.clone(),
                    session,
                    expires_at: TimestampMs(now.0.saturating_add(limits::TOMBSTONE_AGE_MS)),
                },
                signature: None,
                origin: None,
            };
            let deadline = Instant::now() + PROPOSAL_DEADLINE;
            if self.personal.seal_entry(&mut entry).await.is_err() {
                (entry.actor.ip, entry.actor.user_agent) = (None, String::new());
            }
            match self.cluster.propose(entry, deadline).await {
                Ok(Ok(_)) => Ok(()),
                Ok(Err(_)) | Err(_) => {
                    let reason = Reason::AuditUnavailable;
                    Err(self.enforcer.refuse(&facts, ItemKind::Tool, "session", reason, None))
                }
            }
        })
    }

    fn acquire_session_permit<'a>(
        &'a self,
        caller: &'a CallerInfo,
    ) -> BoxFuture<'a, Result<SessionPermit, Refused>> {
        Box::pin(async move {
            let permit = self.enforcer.acquire_session_permit(&facts(caller)).await?;
            let permit: SessionPermit = Box::new(permit);
            Ok(permit)
        })
    }

    fn session_opened(
        &self,
        caller: &CallerInfo,
        client_name: &str,
        client_version: &str,
        protocol_version: &str,
    ) {
        self.enforcer.session_opened(&facts(caller), client_name, client_version, protocol_version);
    }

    fn session_key(&self) -> Option<[u8; 32]> {
        self.enforcer.view().state.cluster.as_ref().map(|cluster| cluster.session_key.0)
    }

    fn now_ms(&self) -> u64 {
        self.enforcer.now().0
    }

    fn effects(&self) -> broadcast::Receiver<Effect> {
        self.enforcer.effects()
    }
}
