//! Runs the admission of one call: freshness, decision, holds, journal, commit. The decisions are made in `judge.rs`
//! and `needs.rs`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use only1mcp_cluster::{CallFacts, ModelDemand, Refused};
use only1mcp_domain::activity::{Admission, AuditRead, ItemKind, Record, RulesMet, SessionEvent};
use only1mcp_domain::data_access::DataAccess;
use only1mcp_domain::decide::{Action, Arguments, Decision, Evidence, Reason};
use only1mcp_domain::ids::{ApiKeyId, CallId, DecisionId, Digest, RecordId, TenantId, UpstreamId};
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::time::TimestampMs;
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;

use crate::admitted::Admitted;
use crate::allowance::Held;
use crate::approvals::CallApprovals;
use crate::audit_reads::AuditReads;
use crate::batcher::Intake;
use crate::call::{CallToAdmit, NotAdmitted};
use crate::checkpoints::Checkpoints;
use crate::declared::DeclaredCall;
use crate::delivered_tokens::PendingTokens;
use crate::estimates::Estimated;
use crate::freshness::{Freshness, NotFresh, stale_wait, staleness_ms_max};
use crate::judge::Evaluator;
use crate::key_use::UsedThisMinute;
use crate::local_allowances::LocalAllowances;
use crate::metrics::Metrics;
use crate::model_calls::RunningHolds;
use crate::pace::Paces;
use crate::ports::Parts;
use crate::refusals::RefusalAggregator;
use crate::routes::{CompiledRoute, RouteKey};
use crate::seal_mode::seal_mode;
use crate::truncate::ITEM_BYTES_MAX;
use crate::verified_keys::VerifiedKeys;
use crate::view::{View, ViewCell};

/// Maximum number of effects that a receiver may lag behind.
const EFFECTS_MAX: usize = 1_024;

/// A call that may be admitted.
pub(crate) struct Allowed {
    held: Held,
    evidence: Evidence,
    /// The approvals that it uses up.
    approvals: Vec<RecordId>,
    declared: Option<DeclaredCall>,
}

/// Decides on calls and records them, for one node. Cheap to share.
pub struct Enforcer {
    pub(crate) parts: Parts,
    pub(crate) intake: Intake,
    pub(crate) local_allowances: Arc<LocalAllowances>,
    pub(crate) running_holds: RunningHolds,
    pub(crate) checkpoints: Arc<Checkpoints>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) fold: RefusalAggregator,
    pub(crate) audit_reads: AuditReads,
    pub(crate) pending_tokens: PendingTokens,
    pub(crate) view: ViewCell,
    pub(crate) freshness: Freshness,
    used: UsedThisMinute,
    pub(crate) refused_keys: UsedThisMinute,
    pub(crate) verified_keys: VerifiedKeys,
    paces: Arc<Paces>,
    draining: AtomicBool,
    clock_strays: AtomicBool,
    disk_low: AtomicBool,
    pub(crate) effects: broadcast::Sender<Effect>,
}

impl Enforcer {
    pub(crate) fn new(
        parts: Parts,
        intake: Intake,
        local_allowances: Arc<LocalAllowances>,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self {
            view: ViewCell::new(&*parts.cluster),
            freshness: Freshness::new(parts.clock.clone()),
            parts,
            intake,
            local_allowances,
            running_holds: RunningHolds::default(),
            checkpoints: Arc::default(),
            metrics,
            fold: RefusalAggregator::default(),
            audit_reads: AuditReads::default(),
            pending_tokens: PendingTokens::default(),
            used: UsedThisMinute::default(),
            refused_keys: UsedThisMinute::default(),
            verified_keys: VerifiedKeys::default(),
            paces: Arc::default(),
            draining: AtomicBool::new(false),
            clock_strays: AtomicBool::new(false),
            disk_low: AtomicBool::new(false),
            effects: broadcast::Sender::new(EFFECTS_MAX),
        }
    }

    /// Returns the state and policy that decisions are made on.
    pub fn view(&self) -> Arc<View> {
        self.view.load()
    }

    /// Returns the view if it is known to be no older than `staleness_ms_max`.
    pub fn view_within(&self, staleness_ms_max: u64) -> Option<Arc<View>> {
        self.freshness.within(staleness_ms_max, || self.view.load())
    }

    /// Waits until decisions are made on a state that includes `index`.
    pub async fn wait_view(&self, index: u64) {
        // The sender lives as long as `self`.
        let _ = self.view.watch().wait_for(|applied| *applied >= index).await;
    }

    /// Returns the log index of the view, for waiting on it.
    pub fn applied(&self) -> watch::Receiver<u64> {
        self.view.watch()
    }

    pub fn freshness(&self) -> &Freshness {
        &self.freshness
    }

    pub fn is_fresh(&self) -> bool {
        self.freshness.is_fresh(staleness_ms_max(&self.view))
    }

    pub fn metrics(&self) -> &Metrics {
        &self.metrics
    }

    /// Announces that a tenant's upstreams have changed on this node alone, because their secrets have.
    pub fn announce_upstreams(&self, tenant: &TenantId) {
        let _ = self.effects.send(Effect::UpstreamsChanged { tenant: tenant.clone() });
    }

    /// Returns the effects of applied entries. Each is sent once decisions reflect it.
    pub fn effects(&self) -> broadcast::Receiver<Effect> {
        self.effects.subscribe()
    }

    /// Refuses all calls from now on, as `draining`.
    pub fn drain(&self) {
        self.draining.store(true, Ordering::Release);
    }

    /// While the wall clock and log time disagree, either may be right, so a key must be valid by both.
    pub fn set_clock_strays(&self, strays: bool) {
        self.clock_strays.store(strays, Ordering::Release);
    }

    /// Returns the time at which a key must be valid.
    pub(crate) fn key_time(&self, view: &View) -> TimestampMs {
        if self.clock_strays.load(Ordering::Acquire) { view.now().max(self.now()) } else { view.now() }
    }

    pub fn is_draining(&self) -> bool {
        self.draining.load(Ordering::Acquire)
    }

    /// While disk space is low, calls and sessions are refused as `disk_low`. The remaining space is for work in
    /// progress.
    pub fn set_disk_low(&self, low: bool) {
        self.disk_low.store(low, Ordering::Release);
    }

    pub fn is_disk_low(&self) -> bool {
        self.disk_low.load(Ordering::Acquire)
    }

    /// Whether the disk allows new calls and sessions.
    pub fn has_usable_disk(&self) -> bool {
        self.check_disk().is_ok()
    }

    pub(crate) fn check_disk(&self) -> Result<(), NotAdmitted> {
        if self.is_disk_low() { Err(Reason::DiskLow.into()) } else { self.check_stall() }
    }

    /// Refuses work that would wait for a stalled disk.
    pub(crate) fn check_stall(&self) -> Result<(), NotAdmitted> {
        if !self.parts.cluster.is_disk_stalled() {
            return Ok(());
        }
        let detail = "its disk is stalled, so this request was not executed; use another node".to_owned();
        Err(NotAdmitted { detail: Some(detail), ..Reason::AuditUnavailable.into() })
    }

    /// Returns what this node holds for calls in progress, by account; empty if there are none.
    pub fn held(&self) -> std::collections::BTreeMap<only1mcp_domain::ledger::AccountKey, i128> {
        self.local_allowances.committed()
    }

    /// Checks whether this node may serve calls of the tenant at all.
    pub fn serves(&self, tenant: &TenantId) -> Result<(), Reason> {
        self.parts.personal.serves(&self.view().state, tenant)
    }

    /// Decides on the current view whether the request could be allowed: arguments and annotations missing from `facts`
    /// are assumed to pass. Records nothing.
    pub fn decide(&self, facts: &CallFacts<'_>, action: Action<'_>) -> Decision {
        Evaluator { lenient: true, ..self.judge(&self.view(), facts) }.decide(action, None)
    }

    pub(crate) fn judge<'a>(&'a self, view: &'a View, facts: &'a CallFacts<'a>) -> Evaluator<'a> {
        let (personal, zones) = (&*self.parts.personal, &*self.parts.zones);
        let arguments = facts.arguments.as_deref().map(Arguments::new);
        Evaluator {
            view,
            facts,
            personal,
            zones,
            arguments,
            approved: Vec::new(),
            lenient: false,
            model: None,
        }
    }

    /// Checks whether this node admits calls of the item at the moment, whoever makes them.
    pub(crate) fn takes_calls(&self, item: &str) -> Result<(), Reason> {
        if self.is_draining() {
            return Err(Reason::Draining);
        }
        // A longer name could not be recorded completely, so no item of that name is admitted. INVARIANT: P5
        if item.len() > ITEM_BYTES_MAX { Err(Reason::UpstreamUnknown) } else { Ok(()) }
    }

    /// Admits or refuses a call, and records that. At return the admission is on this node's disk.
    /// INVARIANT: P2, P4, P5
    pub async fn admit(
        self: &Arc<Self>,
        facts: &CallFacts<'_>,
        kind: ItemKind,
        item: &str,
        upstream: &UpstreamId,
        argument_digest: Digest,
        deadline: Instant,
    ) -> Result<Admitted, Refused> {
        let route = self.view().route(RouteKey::new(&facts.caller, upstream, item));
        self.admit_on(&route, facts, kind, argument_digest, deadline).await
    }

    /// Admits as [`Enforcer::admit`] does, on a route that the caller has looked up. It may be outdated by now.
    pub fn admit_on(
        self: &Arc<Self>,
        route: &CompiledRoute,
        facts: &CallFacts<'_>,
        kind: ItemKind,
        argument_digest: Digest,
        deadline: Instant,
    ) -> impl Future<Output = Result<Admitted, Refused>> {
        self.admit_with(route, facts, kind, None, argument_digest, deadline)
    }

    /// Admits as [`Enforcer::admit_on`] does. A request to a model, and no other call, must state its demand.
    pub async fn admit_with(
        self: &Arc<Self>,
        route: &CompiledRoute,
        facts: &CallFacts<'_>,
        kind: ItemKind,
        model: Option<&ModelDemand>,
        argument_digest: Digest,
        deadline: Instant,
    ) -> Result<Admitted, Refused> {
        let (item, upstream) = (route.key().item, route.key().upstream);
        // INVARIANT: P5, P7
        if route.key() != RouteKey::new(&facts.caller, upstream, item) {
            return Err(self.refuse(facts, kind, item, Reason::BrokenRule, None));
        }
        let (argument_digest, digest_key) = self.keyed_digest(facts, item, argument_digest);
        let call = CallToAdmit {
            id: CallId(self.random()),
            facts,
            kind,
            item,
            upstream,
            route,
            argument_digest,
            estimated: facts.argument_tokens.map(Estimated::Arguments),
            model,
            crowding: None,
        };
        let allowed = match model {
            Some(_) => Box::pin(self.allow_request(&call, deadline)).await,
            None => self.allow(&call, deadline).await,
        };
        let Allowed { held, evidence, approvals, declared } = match allowed {
            Ok(allowed) => allowed,
            Err(why) => return Err(Box::pin(self.refuse_admission(facts, kind, item, why)).await),
        };
        let (data, finder) =
            declared.map_or((None, None), |declared| (Some(declared.access), declared.finder));
        let admission = Box::new(self.admission(&call, &held, &evidence, approvals, data));
        let (admission, record) = (Box::new(admission.for_ending()), Record::Admission(admission));
        let Ok(progress) = self.intake.submit_and_follow(record, true) else {
            return Err(self.refuse(facts, kind, item, Reason::Overloaded, None));
        };
        let admitted = Admitted::new(
            self.clone(),
            admission,
            held,
            evidence.masks,
            finder,
            digest_key,
            progress.clone(),
        );
        if !progress.synced().await {
            return Err(self.refuse(facts, kind, item, Reason::AuditUnavailable, None));
        }
        self.metrics.allowed();
        self.record_key(facts);
        Ok(admitted.hand_out())
    }

    pub(crate) async fn wait_until_fresh(&self, tenant: &TenantId, deadline: Instant) -> Result<(), Reason> {
        let bound = staleness_ms_max(&self.view);
        let until = deadline.min(Instant::now() + stale_wait(&self.view));
        self.freshness.wait(tenant, bound, until).await.map_err(|not_fresh| match not_fresh {
            NotFresh::Stale => Reason::Stale,
            NotFresh::QueueFull => Reason::Overloaded,
        })
    }

    /// Waits for a fresh view, decides on it, and holds what the call needs.
    pub(crate) async fn allow(
        &self,
        call: &CallToAdmit<'_>,
        deadline: Instant,
    ) -> Result<Allowed, NotAdmitted> {
        self.takes_calls(call.item)?;
        self.check_disk()?;
        self.wait_until_fresh(&call.facts.caller.tenant, deadline).await?;
        let view = self.view();
        let is_provider =
            call.route.upstream_or_in(&view.state).is_some_and(|found| found.is_model_provider());
        // INVARIANT: P1, P5 (the evaluator does not know the protocol, and a tool's hold would not cover a model)
        if is_provider != (call.kind == ItemKind::Model) || is_provider != call.model.is_some() {
            return Err(Reason::UpstreamUnknown.into());
        }
        let of_call = CallApprovals::find(&view, call.facts, call.item, call.argument_digest);
        let (approved, approvals) = of_call.approved();
        let judge = Evaluator { approved, model: call.model, ..self.judge(&view, call.facts) };
        let (evidence, declared) = of_call.overrule(&view, judge.may_access(call.route))?;
        let (held, evidence) = self.hold_by_any_path(&judge, call, evidence, deadline).await?;
        Ok(Allowed { held, evidence, approvals, declared })
    }

    pub(crate) fn admission(
        &self,
        call: &CallToAdmit<'_>,
        held: &Held,
        evidence: &Evidence,
        approvals: Vec<RecordId>,
        data: Option<Box<DataAccess>>,
    ) -> Admission {
        let mode = seal_mode(evidence, !approvals.is_empty(), data.is_some());
        let (view, facts) = (self.view(), call.facts);
        let caller = (&facts.caller.identity.tenant, &facts.caller.identity.principal);
        let recording = view.state.recording_plan(&facts.caller.tenant, caller, call.item, || view.now());
        Admission {
            call: call.id,
            caller: self.caller_in_session(facts),
            tenant: call.facts.caller.tenant.clone(),
            kind: call.kind,
            item: call.item.to_owned(),
            upstream: call.upstream.clone(),
            argument_digest: call.argument_digest,
            decision: DecisionId(self.random()),
            grant: evidence.path.grant.clone(),
            role_path: evidence.path.roles.clone(),
            revision: evidence.revision,
            mode,
            observed_at: self.now(),
            holds: held.holds.clone(),
            quote: held.plan.priced.quote.clone(),
            counts: held.counts(),
            tags: held.plan.priced.tags.clone(),
            owner: held.plan.owner.clone(),
            rules: RulesMet {
                approvals,
                flow: evidence.flow,
                conditional: evidence.conditional.clone(),
                observed: evidence.observed.clone(),
                findings: call.facts.findings(),
                recording: recording.map(Box::new),
                data,
                encrypted_item: None,
                provider_tools: evidence.provider_tools.clone(),
            },
        }
    }

    /// Records a login by key: once per MCP session.
    pub fn session_opened(
        &self,
        facts: &CallFacts<'_>,
        client_name: &str,
        client_version: &str,
        protocol_version: &str,
    ) {
        self.record_key(facts);
        let event = SessionEvent {
            caller: facts.caller.to_record(),
            tenant: facts.caller.tenant.clone(),
            client_name: client_name.to_owned(),
            client_version: client_version.to_owned(),
            protocol_version: protocol_version.to_owned(),
            observed_at: self.now(),
        };
        let _ = self.intake.submit(Record::SessionOpened(Box::new(event)));
    }

    fn record_key(&self, facts: &CallFacts<'_>) {
        if let Some(key) = &facts.caller.identity.key {
            self.key_used(key);
        }
    }

    /// Records a use of the key, at most once a minute.
    pub fn key_used(&self, key: &ApiKeyId) {
        let now = self.now();
        if self.used.first_use(key, now.0) {
            let _ = self.intake.submit(Record::KeyUsed { key: key.clone(), at: now });
        }
    }

    /// Records that the audit trail is read. Returns false if the record cannot be taken; then nothing may be read.
    /// INVARIANT: P5
    pub fn record_audit_read(&self, read: AuditRead) -> bool {
        let record = self.audit_reads.read(read, Instant::now());
        record.is_none_or(|record| self.intake.submit(record).is_ok())
    }

    /// Records something about the node itself.
    pub fn notice(&self, kind: only1mcp_domain::activity::NoticeKind, detail: String) {
        let _ = self.intake.submit(Record::NodeNotice { kind, detail });
    }

    /// Resolves when `bytes` of a call in `tenant` may pass. INVARIANT: P7 (no other tenant waits for them)
    pub async fn pace(&self, tenant: &TenantId, bytes: u64) {
        let view = self.view();
        self.paces.pace(&view.state, tenant, bytes).await;
    }

    pub fn now(&self) -> TimestampMs {
        TimestampMs(self.parts.clock.now_ms())
    }

    /// Returns random bytes for an id.
    pub fn random<const N: usize>(&self) -> [u8; N] {
        let mut bytes = [0; N];
        self.parts.entropy.fill_id(&mut bytes);
        bytes
    }
}
