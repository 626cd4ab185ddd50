//! A test double of the gateway's ports: a list of denied items, a seal that the test opens, and a record of all calls.

use std::collections::{HashMap, HashSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use futures_util::future::BoxFuture;
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::command::Secret32;
use only1mcp_domain::decide::{ActiveRule, Arguments, Decision, Denial, Evidence, Hints, Reason, RolePath};
use only1mcp_domain::ids::*;
use only1mcp_domain::model::{ClusterSettings, Mask, Permission, SealMode, ToolObservation, Upstream};
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::price::Metering;
use only1mcp_domain::state::{Cluster, State, Versioned};
use only1mcp_gateway::Gateway;
use only1mcp_gateway::ports::*;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, broadcast, watch};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Seal {
    Shut,
    Open,
    Revoked,
}

/// What the gateway has asked to admit.
#[derive(Clone)]
pub struct Asked {
    pub caller: CallerInfo,
    pub kind: ItemKind,
    pub item: String,
    pub argument_digest: Digest,
    pub input_bytes: u64,
    pub hints: Option<Hints>,
    pub inspection: Option<Arc<CallInspection>>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Completed {
    pub item: String,
    pub outcome: CallOutcome,
    pub bytes: u64,
    pub used: ReportedUsage,
    pub taken_out: Vec<(String, u64)>,
}

pub struct Fake {
    pub node: NodeId,
    pub upstreams: Mutex<Vec<Arc<Upstream>>>,
    pub denied: Mutex<HashSet<String>>,
    pub barred: Mutex<HashSet<PrincipalId>>,
    /// Why every session is refused.
    pub sessions_refused: Mutex<Option<Reason>>,
    pub origins: Mutex<Vec<String>>,
    pub hosts: Mutex<Vec<String>>,
    pub seal: watch::Sender<Seal>,
    pub mode: Mutex<SealMode>,
    pub closed: Mutex<HashSet<McpSessionId>>,
    /// The metering of every call.
    pub metering: Mutex<Option<Metering>>,
    /// The masks of every item.
    pub masks: Mutex<Vec<Arc<Mask>>>,
    /// The inspection rules of every item.
    pub inspection_rules: Mutex<Vec<Arc<ActiveRule>>>,
    pub asks_for_hints: Mutex<bool>,
    pub admitted: Mutex<Vec<Asked>>,
    pub paced: Mutex<Vec<(TenantId, u64)>>,
    /// Messages of at least this many bytes wait for bandwidth for ever.
    pub held_back_from: AtomicU64,
    pub completed: Arc<Mutex<Vec<Completed>>>,
    pub refused: Mutex<Vec<(String, Reason)>>,
    pub opened: Mutex<Vec<(String, String)>>,
    /// Admissions wait while this is set.
    pub queued: watch::Sender<bool>,
    /// The number of waiting admissions.
    pub waiting_admissions: Arc<AtomicUsize>,
    /// The permits for sessions.
    pub permits: Arc<Semaphore>,
    /// How many identity tokens were signed.
    pub identity_tokens: AtomicUsize,
    /// Answers requests for upstream tokens. Without it, everybody has one.
    pub tokens: Mutex<Option<TokenScript>>,
    pub now_ms: AtomicU64,
    pub is_cut_off: Mutex<bool>,
    pub state: Mutex<State>,
    pub effects: broadcast::Sender<Effect>,
}

type TokenScript = fn(TokenRequest) -> Result<Option<String>, NoToken>;

impl Fake {
    pub fn new(node: u64, upstreams: Vec<Upstream>) -> Arc<Self> {
        let mut upstreams: Vec<Arc<Upstream>> = upstreams.into_iter().map(Arc::new).collect();
        upstreams.sort_by(|a, b| a.id.cmp(&b.id));
        Arc::new(Self {
            node: NodeId(node),
            upstreams: Mutex::new(upstreams),
            denied: Mutex::default(),
            barred: Mutex::default(),
            sessions_refused: Mutex::default(),
            origins: Mutex::default(),
            hosts: Mutex::default(),
            seal: watch::Sender::new(Seal::Open),
            mode: Mutex::new(SealMode::Sealed),
            closed: Mutex::default(),
            metering: Mutex::default(),
            masks: Mutex::default(),
            inspection_rules: Mutex::default(),
            asks_for_hints: Mutex::default(),
            admitted: Mutex::default(),
            paced: Mutex::default(),
            held_back_from: AtomicU64::new(u64::MAX),
            completed: Arc::default(),
            refused: Mutex::default(),
            opened: Mutex::default(),
            queued: watch::Sender::new(false),
            waiting_admissions: Arc::default(),
            permits: Arc::new(Semaphore::new(1_000)),
            tokens: Mutex::default(),
            identity_tokens: AtomicUsize::new(0),
            is_cut_off: Mutex::default(),
            state: Mutex::new(formed()),
            now_ms: AtomicU64::new(1_700_000_000_000),
            effects: broadcast::Sender::new(64),
        })
    }

    pub fn deny(&self, item: &str) {
        self.denied.lock().insert(item.to_owned());
    }

    pub fn completed(&self) -> Vec<Completed> {
        self.completed.lock().clone()
    }

    pub async fn completed_once(&self) -> Completed {
        crate::world::until("a completion", || !self.completed().is_empty()).await;
        self.completed()[0].clone()
    }
}

fn formed() -> State {
    let value = ClusterSettings {
        feature_level: only1mcp_domain::limits::FEATURE_LEVEL_MAX,
        ..ClusterSettings::new("test")
    };
    let (key_hash_key, session_key) = (Secret32([4; 32]), Secret32([5; 32]));
    let cluster = Cluster {
        id: Digest::default(),
        settings: Versioned { revision: 1, value },
        key_hash_key,
        session_key,
        next_node: NodeId(4),
        former_nodes: Default::default(),
        archive_keys: Default::default(),
        default_tier: None,
        epoch: 1,
    };
    State { cluster: Some(cluster), ..State::default() }
}

pub fn refused(reason: Reason) -> Refused {
    Refused {
        reason,
        decision: DecisionId([4; 16]),
        revision: Revision(42),
        message: format!("refused: {}", reason.code()),
        limit: None,
    }
}

/// Counts a waiting admission until it is dropped.
struct WaitingAdmission(Arc<AtomicUsize>);

impl WaitingAdmission {
    fn enter(line: &Arc<AtomicUsize>) -> Self {
        line.fetch_add(1, Ordering::SeqCst);
        Self(line.clone())
    }
}

impl Drop for WaitingAdmission {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

struct Admitted {
    item: String,
    mode: SealMode,
    seal: watch::Receiver<Seal>,
    node: NodeId,
    metering: Option<Metering>,
    masks: Vec<Arc<Mask>>,
    inspection: Option<Arc<CallInspection>>,
    completed: Arc<Mutex<Vec<Completed>>>,
    done: std::sync::atomic::AtomicBool,
}

impl Admitted {
    async fn opened(&self) -> Result<(), Refused> {
        let mut seal = self.seal.clone();
        let seal = *seal.wait_for(|seal| *seal != Seal::Shut).await.unwrap();
        if seal == Seal::Open { Ok(()) } else { Err(refused(Reason::RevokedInFlight)) }
    }

    fn record(&self, outcome: CallOutcome, bytes: u64, used: ReportedUsage, taken_out: Vec<(String, u64)>) {
        if !self.done.swap(true, Ordering::SeqCst) {
            self.completed.lock().push(Completed {
                item: self.item.clone(),
                outcome,
                bytes,
                used,
                taken_out,
            });
        }
    }
}

impl Drop for Admitted {
    fn drop(&mut self) {
        self.record(CallOutcome::Cancelled, 0, ReportedUsage::default(), Vec::new());
    }
}

impl AdmittedCall for Admitted {
    fn call(&self) -> CallId {
        CallId([1; 16])
    }

    fn may_dispatch(&self) -> BoxFuture<'_, Result<(), Refused>> {
        Box::pin(async {
            match self.mode {
                SealMode::BeforeDispatch => self.opened().await,
                _ => Ok(()),
            }
        })
    }

    fn sealed(&self) -> BoxFuture<'_, Result<Receipt, Refused>> {
        Box::pin(async {
            let journaled = self.mode == SealMode::Journaled;
            if !journaled {
                self.opened().await?;
            }
            let audit = (!journaled).then_some((AuditIndex(7), Digest([9; 32])));
            let (call, node, revision) = (self.call(), self.node, Revision(42));
            Ok(Receipt { call, node, epoch: 1, revision, mode: self.mode, audit })
        })
    }

    fn masks(&self) -> &[Arc<Mask>] {
        &self.masks
    }

    fn inspection(&self) -> Option<&CallInspection> {
        self.inspection.as_deref()
    }

    fn metering(&self) -> Option<&Metering> {
        self.metering.as_ref()
    }

    fn complete(&self, ending: CallCompletion) -> BoxFuture<'_, Result<(), Refused>> {
        self.record(ending.outcome, ending.result_bytes, ending.used, ending.masked);
        Box::pin(async { Ok(()) })
    }
}

impl Authentication for Fake {
    fn authenticate(&self, key: &str, _: Option<IpAddr>) -> Result<Identity, Reason> {
        let (tenant, principal) = match key {
            "key-ann" | "key-ann-2" | "key-ann-q7Lm2xVb9Rt4" => ("acme", "ann"),
            "key-bob" => ("acme", "bob"),
            "key-eve" => ("globex", "eve"),
            "key-ops" => ("system", "ops"),
            _ => return Err(Reason::KeyUnknown),
        };
        Ok(Identity::of_key(
            TenantId::new(tenant).unwrap(),
            PrincipalId::new(principal).unwrap(),
            ApiKeyId::new(key).unwrap(),
        ))
    }

    fn authenticate_token<'a>(
        &'a self,
        tenant: &'a TenantId,
        _server: Option<&'a str>,
        token: &'a str,
        source: Option<IpAddr>,
    ) -> BoxFuture<'a, Result<Identity, TokenRefused>> {
        let key = (token == "eyJ.of.ann" && tenant.as_str() == "acme").then_some("key-ann");
        let found = key.and_then(|key| self.authenticate(key, source).ok());
        Box::pin(async move { found.ok_or_else(|| TokenRefused::Invalid("it has expired".to_owned())) })
    }

    fn login(&self, tenant: &TenantId, address: &str) -> Option<LoginMetadata> {
        (tenant.as_str() == "globex").then(|| LoginMetadata {
            resource: format!("https://{address}"),
            issuers: vec!["https://sso.globex.example".to_owned()],
        })
    }

    fn tenant_by_domain(&self, host: &str) -> Option<TenantId> {
        (host == "mcp.globex.example").then(|| TenantId::new("globex").unwrap())
    }

    fn allowed_origins(&self, _: &TenantId) -> Vec<String> {
        self.origins.lock().clone()
    }

    fn configured_hosts(&self, _: &TenantId) -> Vec<String> {
        self.hosts.lock().clone()
    }
}

impl Admission for Fake {
    /// The item.
    type Compiled = String;

    fn route(&self, caller: &CallerInfo, upstream: &UpstreamId, item: &str) -> Option<Route<String>> {
        Some(Route { upstream: self.upstream(&caller.tenant, upstream)?, compiled: item.to_owned() })
    }

    fn inspection_rules(&self, _: &String, _: &CallerInfo) -> Vec<Arc<ActiveRule>> {
        self.inspection_rules.lock().clone()
    }

    async fn admit(&self, item: String, request: CallRequest<'_>) -> Result<Arc<dyn AdmittedCall>, Refused> {
        if self.denied.lock().contains(&item) {
            return Err(refused(Reason::NoPermission));
        }
        let place = WaitingAdmission::enter(&self.waiting_admissions);
        let _ = self.queued.subscribe().wait_for(|queued| !queued).await;
        drop(place);
        let admitted: Arc<dyn AdmittedCall> = Arc::new(Admitted {
            item: item.clone(),
            mode: *self.mode.lock(),
            seal: self.seal.subscribe(),
            node: self.node,
            metering: self.metering.lock().clone(),
            masks: self.masks.lock().clone(),
            inspection: request.inspection.clone(),
            completed: self.completed.clone(),
            done: false.into(),
        });
        self.admitted.lock().push(Asked {
            caller: request.facts.caller.into_owned(),
            kind: request.kind,
            item,
            argument_digest: request.argument_digest,
            input_bytes: request.facts.input_bytes,
            hints: request.facts.hints,
            inspection: request.inspection,
        });
        Ok(admitted)
    }
}

impl CallPolicy for Fake {
    fn may_view(&self, _: &CallerInfo, item: &str, _: Option<Hints>) -> Decision {
        if self.denied.lock().contains(item) {
            let reason = Reason::NoPermission;
            return Decision::Deny(Denial {
                reason,
                revision: Revision(42),
                rule: None,
                path: None,
                clause: None,
            });
        }
        Decision::Allow(Evidence {
            path: Arc::new(RolePath { grant: GrantId::new("g").unwrap(), roles: Vec::new() }),
            permission: Permission::ToolAll,
            revision: Revision(42),
            seal_mode: SealMode::Sealed,
            mfa_waived: false,
            masks: self.masks.lock().clone(),
            conditional: Vec::new(),
            flow: Default::default(),
            observed: Vec::new(),
            provider_tools: Vec::new(),
            inspection_rules: self.inspection_rules.lock().clone(),
        })
    }

    fn may_call(&self, _: &CallerInfo, item: &str) -> bool {
        !self.denied.lock().contains(item)
    }

    fn may_read(
        &self,
        caller: &CallerInfo,
        item: &str,
        _: Option<Arguments<'_>>,
        hints: Option<Hints>,
    ) -> Option<Evidence> {
        match self.may_view(caller, item, hints) {
            Decision::Allow(evidence) => Some(evidence),
            Decision::Deny(_) => None,
        }
    }

    fn expose<'a>(
        &'a self,
        _: &'a CallerInfo,
        _: ItemKind,
        _: &'a str,
    ) -> BoxFuture<'a, Result<(), Refused>> {
        Box::pin(async { Ok(()) })
    }

    fn asks_for_hints(&self, _: &CallerInfo) -> bool {
        *self.asks_for_hints.lock()
    }

    fn refuse<'a>(
        &'a self,
        _: &'a CallerInfo,
        _: ItemKind,
        item: &'a str,
        reason: Reason,
    ) -> BoxFuture<'a, Refused> {
        Box::pin(async move {
            self.refused.lock().push((item.to_owned(), reason));
            refused(reason)
        })
    }

    fn refuse_input<'a>(
        &'a self,
        caller: &'a CallerInfo,
        item: &'a str,
        reason: Reason,
        _: Vec<only1mcp_domain::inspection::Finding>,
    ) -> BoxFuture<'a, Refused> {
        self.refuse(caller, ItemKind::Tool, item, reason)
    }

    fn pace<'a>(&'a self, tenant: &'a TenantId, bytes: u64) -> BoxFuture<'a, ()> {
        self.paced.lock().push((tenant.clone(), bytes));
        let held_back = bytes >= self.held_back_from.load(Ordering::SeqCst);
        Box::pin(async move {
            if held_back {
                std::future::pending::<()>().await;
            }
        })
    }
}

impl SessionControl for Fake {
    fn check_session(&self, caller: &CallerInfo) -> Result<(), Refused> {
        self.evaluate_session(caller).map_err(refused)
    }

    fn check_network(&self, _: &CallerInfo) -> Result<(), Refused> {
        Ok(())
    }

    fn evaluate_session(&self, caller: &CallerInfo) -> Result<(), Reason> {
        if let Some(reason) = *self.sessions_refused.lock() {
            return Err(reason);
        }
        match self.barred.lock().contains(&caller.identity.principal) {
            true => Err(Reason::PrincipalDisabled),
            false => Ok(()),
        }
    }

    fn is_session_closed(&self, session: &McpSessionId) -> bool {
        self.closed.lock().contains(session)
    }

    fn close_session(&self, _: CallerInfo, session: McpSessionId) -> BoxFuture<'_, Result<(), Refused>> {
        self.closed.lock().insert(session);
        let _ = self.effects.send(Effect::SessionClosed { session });
        Box::pin(async { Ok(()) })
    }

    fn acquire_session_permit<'a>(
        &'a self,
        _: &'a CallerInfo,
    ) -> BoxFuture<'a, Result<SessionPermit, Refused>> {
        let permit = self.permits.clone().try_acquire_owned();
        Box::pin(async {
            let permit: SessionPermit = Box::new(permit.map_err(|_| refused(Reason::ConnectionsExceeded))?);
            Ok(permit)
        })
    }

    fn session_opened(&self, _: &CallerInfo, client: &str, _: &str, version: &str) {
        self.opened.lock().push((client.to_owned(), version.to_owned()));
    }

    fn session_key(&self) -> Option<[u8; 32]> {
        Some([5; 32])
    }
}

impl UpstreamDirectory for Fake {
    fn model_providers(&self, _tenant: &TenantId) -> Vec<Arc<Upstream>> {
        Vec::new()
    }

    fn secrets_generation(&self) -> u64 {
        0
    }

    fn upstreams(&self, tenant: &TenantId) -> Vec<Arc<Upstream>> {
        let is_usable = |upstream: &&Arc<Upstream>| tenant.as_str() == "acme" || upstream.tenant.is_system();
        self.upstreams.lock().iter().filter(is_usable).cloned().collect()
    }

    fn upstream(&self, tenant: &TenantId, id: &UpstreamId) -> Option<Arc<Upstream>> {
        self.upstreams(tenant).into_iter().find(|upstream| upstream.id == *id)
    }

    fn warm_upstreams(&self) -> Vec<Arc<Upstream>> {
        self.upstreams.lock().iter().filter(|upstream| upstream.handling.warm).cloned().collect()
    }

    fn visible_upstreams(&self, caller: &CallerInfo) -> Vec<Arc<Upstream>> {
        let denied = self.denied.lock();
        let visible = |upstream: &Arc<Upstream>| !denied.contains(&format!("{}__*", upstream.id));
        self.upstreams(&caller.tenant).into_iter().filter(visible).collect()
    }

    fn record_tools(&self, _: ToolObservation) -> BoxFuture<'_, bool> {
        Box::pin(async { false })
    }
}

impl UpstreamAccess for Fake {
    fn login_revision(&self, _: &TokenRequest) -> Option<u64> {
        None
    }

    fn upstream_token(&self, request: TokenRequest) -> BoxFuture<'_, Result<Option<String>, NoToken>> {
        let scripted = self.tokens.lock().map(|script| script(request));
        Box::pin(async { scripted.unwrap_or(Ok(Some("sample-token".to_owned()))) })
    }

    fn identity_token(&self, caller: &CallerInfo, _: &Upstream) -> Option<String> {
        self.identity_tokens.fetch_add(1, Ordering::SeqCst);
        Some(format!("token-of-{}", caller.identity.principal))
    }

    fn start_turn<'a>(&'a self, upstream: &'a Upstream) -> BoxFuture<'a, Option<only1mcp_sandbox::Turn>> {
        Box::pin(crate::installation::turn(upstream))
    }

    fn is_current(&self, upstream: &Upstream) -> bool {
        self.upstreams.lock().iter().any(|known| **known == *upstream)
    }

    fn open_home(
        &self,
        _: &only1mcp_domain::model::HomeId,
        _: u64,
    ) -> Result<Arc<only1mcp_sandbox::Home>, only1mcp_sandbox::HomeError> {
        Err(only1mcp_sandbox::HomeError::Unknown)
    }

    fn claim_home(&self, _: only1mcp_domain::model::ClaimHome) -> BoxFuture<'_, bool> {
        Box::pin(std::future::ready(false))
    }

    fn confinement(
        &self,
        _: &Upstream,
        _: Option<&only1mcp_sandbox::Home>,
    ) -> Result<Option<Confinement>, String> {
        Ok(None)
    }
}

impl ClusterView for Fake {
    fn node(&self) -> NodeId {
        self.node
    }

    fn state(&self) -> Arc<State> {
        Arc::new(self.state.lock().clone())
    }

    fn serves(&self, _: &TenantId) -> bool {
        self.sessions_refused.lock().is_none()
    }

    fn catch_up(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { !*self.is_cut_off.lock() })
    }

    fn now_ms(&self) -> u64 {
        self.now_ms.load(Ordering::SeqCst)
    }

    fn effects(&self) -> broadcast::Receiver<Effect> {
        self.effects.subscribe()
    }
}

/// Forwards to the gateways in the map. All other nodes are unreachable.
#[derive(Default)]
pub struct Homes(pub Mutex<HashMap<NodeId, Gateway>>);

impl HomeNodes for Homes {
    fn others(&self) -> Vec<NodeId> {
        let mut others: Vec<NodeId> = self.0.lock().keys().copied().collect();
        others.sort();
        others
    }

    fn in_region_of(&self, _: NodeId) -> Vec<NodeId> {
        (1..=3).map(NodeId).collect()
    }

    fn forward(
        &self,
        node: NodeId,
        request: Forwarded,
    ) -> BoxFuture<'_, Result<ForwardedAnswer, ForwardError>> {
        let home = self.0.lock().get(&node).cloned();
        Box::pin(async move {
            match home {
                Some(home) => Ok(home.handle_forwarded(request).await),
                None => Err(ForwardError::Gone(node)),
            }
        })
    }
}
