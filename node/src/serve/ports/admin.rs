//! Implements the ports of administration: the cluster and this node.

use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::future::{BoxFuture, join_all};
use only1mcp_admin::ports::{
    AdminRefusal, AuditReadError, ClusterPort, ClusterStatus, Committed, Consistency, CostPosition, DryRun,
    Email, HostPort, MemberObservation, MembershipError, NodeRecall, PersonalPort, ProposeError, ReadError,
    RetentionDue, UpstreamHealth, UpstreamTest, UpstreamTestFailure, View, WriteFailure,
};
use only1mcp_cluster::SegmentPayloads;
use only1mcp_consensus::Handle;
use only1mcp_domain::activity::{AuditRead, ItemKind, Refusal};
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::backoff::Backoff;
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::ids::{ApiKeyId, AuditIndex, DecisionId, Digest, NodeId, TenantId, UpstreamId};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::model::{LandlockAbi, NodeRole, Provider, Sender, Upstream};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::Enforcer;
use only1mcp_gateway::{Gateway, ProbeFailure};
use only1mcp_identity::{Diagnosis, Fetch, try_provider};
use only1mcp_index::{Probe, Span, Step};
use only1mcp_models::discover;
use only1mcp_node_protocols::members::{recall, timing_change};
use only1mcp_outbound::{Connector, Requester};
use only1mcp_proto::admin::{MemberMetrics, ModelInfo};
use only1mcp_proto::model::CapacityUsage;
use only1mcp_proto::{codec, peer};
use only1mcp_senders::{CONNECT_TIMEOUT, Letter, Mail, MailClient};
use only1mcp_storage::free_bytes;
use tokio::sync::watch;
use tokio::time::{Duration, Instant, sleep, timeout_at};

use crate::host::{HostClock, HostEntropy};
use crate::serve::http::certificates::Certificates;
use crate::serve::http::metrics::MetricsService;
use crate::serve::http::readiness::{Readiness, clock_offset_ms};
use crate::serve::watch::capacity::{LatestCapacity, to_wire};
use crate::serve::watch::disk_watch::is_allowed_when_disk_low;

/// Pause between two status requests to the same node.
const STATUS_INTERVAL: Duration = Duration::from_millis(20);
/// The pauses after a write, which a healthy member applies within a few milliseconds.
const STATUS_BACKOFF: Backoff = Backoff::new(Duration::from_millis(2), STATUS_INTERVAL);
/// An upper bound on the size that the node's signature adds to each change in the log.
const SIGNATURE_BYTES: usize = 128;
/// The timeout for one status answer.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

/// The replicated state machine and its members.
pub struct AdminCluster {
    pub handle: Handle,
    pub enforcer: Arc<Enforcer>,
    pub personal: Arc<dyn PersonalPort>,
    /// The data directory, for its free disk space.
    pub directory: PathBuf,
    pub certificates: Certificates,
    pub capacity: LatestCapacity,
    pub metrics: MetricsService,
}

impl AdminCluster {
    async fn wait_for_view(&self, index: u64, deadline: Instant) -> Result<(), ReadError> {
        let reached = timeout_at(deadline, self.enforcer.wait_view(index)).await;
        reached.map_err(|_| ReadError::NotReady)
    }

    /// Returns the status of another member; `None` if it does not answer.
    async fn ask(&self, node: NodeId, deadline: Instant) -> Option<peer::StatusResponse> {
        let mut client = self.handle.peer(node)?;
        let request = peer::StatusRequest { from: self.handle.node().0, ..Default::default() };
        let until = deadline.min(Instant::now() + STATUS_TIMEOUT);
        timeout_at(until, client.status(request)).await.ok()?.ok().map(tonic::Response::into_inner)
    }

    fn observe_self(&self, observation: &mut MemberObservation) {
        observation.applied_index = Some(*self.handle.applied().borrow());
        observation.freshness_ms = self.enforcer.freshness().age().map(|age| ms(age.as_millis()));
        observation.clock_offset_ms = Some(clock_offset_ms(&self.enforcer));
        observation.disk_free_bytes = free_bytes(&self.directory).ok();
        observation.reachable = Some(true);
        observation.feature_level_max = Some(self.handle.feature_level_max());
        observation.timed = Some(timing_change::replicated(&self.handle) == Some(self.handle.timing()));
        observation.certificate_days_left = self.certificates.days_left();
        observation.derived = Some(self.handle.derived_status());
        observation.capacity = to_wire(self.capacity.get().local());
    }
}

/// Converts the enforcer's view to that of administration.
fn admin_view(view: &only1mcp_enforcer::View) -> View {
    View { state: view.state.clone(), policy: view.policy.clone(), now: view.now() }
}

fn ms(ms: u128) -> u64 {
    u64::try_from(ms).unwrap_or(u64::MAX)
}

impl ClusterPort for AdminCluster {
    fn node(&self) -> NodeId {
        self.handle.node()
    }

    fn leader(&self) -> Option<NodeId> {
        self.handle.leader()
    }

    fn view(&self) -> View {
        admin_view(&self.enforcer.view())
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.enforcer.applied()
    }

    fn consistent(
        &self,
        consistency: Consistency,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<View, ReadError>> {
        Box::pin(async move {
            match consistency {
                Consistency::Linearizable => {
                    let index = self.handle.read_index(deadline).await?;
                    self.wait_for_view(index, deadline).await?;
                    Ok(self.view())
                }
                Consistency::Lease => {
                    let index = self.handle.read_lease(deadline).await?;
                    self.wait_for_view(index, deadline).await?;
                    Ok(self.view())
                }
                Consistency::Local { staleness_ms_max, revision_min } => {
                    self.wait_for_view(revision_min, deadline).await?;
                    self.enforcer
                        .view_within(staleness_ms_max)
                        .map(|view| admin_view(&view))
                        .ok_or(ReadError::Stale)
                }
            }
        })
    }

    fn propose(&self, entry: Entry, deadline: Instant) -> BoxFuture<'_, Result<Committed, WriteFailure>> {
        Box::pin(async move {
            let mut entry = entry;
            // A key provider may take longer than the caller's deadline.
            match timeout_at(deadline, self.personal.seal_entry(&mut entry)).await {
                Ok(sealed) => sealed?,
                Err(_) => return Err(WriteFailure::key_provider_timeout()),
            }
            if self.enforcer.is_disk_low() && !is_allowed_when_disk_low(&entry.command) {
                return Err(WriteFailure::DiskLow);
            }
            let committed = self.handle.propose(entry, deadline).await?;
            // A later read on this node must see this write.
            let _ = timeout_at(deadline, self.enforcer.wait_view(committed.log_index)).await;
            Ok(committed)
        })
    }

    fn dry_run(
        &self,
        mut entry: Entry,
        authorize: bool,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<DryRun, WriteFailure>> {
        Box::pin(async move {
            match timeout_at(deadline, self.personal.seal_entry(&mut entry)).await {
                Ok(sealed) => sealed?,
                Err(_) => return Err(WriteFailure::key_provider_timeout()),
            }
            let signatures = match &entry.command {
                Command::Change(changes) => changes.list.len().saturating_mul(SIGNATURE_BYTES),
                _ => SIGNATURE_BYTES,
            };
            let bytes = codec::encode_entry(&entry).len().saturating_add(signatures);
            let before = admin_view(&self.enforcer.view());
            let state = before.state.clone();
            let dry_run =
                tokio::task::spawn_blocking(move || only1mcp_apply::dry_run(&state, &entry, authorize)).await;
            let stopped = |error: tokio::task::JoinError| ProposeError::Stopped { detail: error.to_string() };
            let (state, outcome) = dry_run.map_err(stopped)?;
            Ok(DryRun { before, state: Arc::new(state), outcome, bytes })
        })
    }

    /// Waits until every member has applied `log_index` or is fenced. An unresponsive member is fenced once no older
    /// state can count as fresh: it received no older read index after the commit, so the largest staleness bound,
    /// plus a margin for clock drift, is enough.
    /// INVARIANT: P4
    fn wait_until_applied_by_all(&self, log_index: u64, deadline: Instant) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let committed = Instant::now();
            let view = self.enforcer.view();
            let fenced_at = view.fenced_after(committed);
            let members: Vec<NodeId> = view
                .state
                .nodes
                .values()
                .filter(|record| {
                    record.value.role != NodeRole::Removed && record.value.id != self.handle.node()
                })
                .map(|record| record.value.id)
                .collect();
            let applied = members.into_iter().map(|node| async move {
                let mut pause = STATUS_BACKOFF.first();
                loop {
                    if self.ask(node, deadline).await.is_some_and(|status| status.decides_at >= log_index) {
                        return true;
                    }
                    let now = Instant::now();
                    if now >= fenced_at || now >= deadline {
                        return now >= fenced_at;
                    }
                    sleep(pause).await;
                    pause = STATUS_BACKOFF.after(pause);
                }
            });
            let here = timeout_at(deadline, self.enforcer.wait_view(log_index)).await.is_ok();
            join_all(applied).await.into_iter().all(|done| done) && here
        })
    }

    fn audit_scan(
        &self,
        from: AuditIndex,
        to: AuditIndex,
        limit: usize,
        reverse: bool,
    ) -> BoxFuture<'_, Result<Vec<ChainedEvent>, AuditReadError>> {
        Box::pin(async move {
            let last = to.0.min(self.handle.state().chain.index.0);
            let first = from.0.max(1);
            if first > last {
                return Ok(Vec::new());
            }
            let wanted = u64::try_from(limit).unwrap_or(u64::MAX).min(last - first + 1);
            // The chain has no gaps, so the last `wanted` events begin here.
            let start = if reverse { last - wanted + 1 } else { first };
            let count = usize::try_from(wanted).unwrap_or(usize::MAX);
            let mut events = self.handle.load_audit_events(AuditIndex(start), count).await?;
            events.retain(|event| event.index.0 <= last);
            if reverse {
                events.reverse();
            }
            Ok(events)
        })
    }

    fn audit_payloads(
        &self,
        first: AuditIndex,
        address: Digest,
    ) -> Result<Option<Box<dyn SegmentPayloads>>, String> {
        self.handle.audit_payloads(first, address)
    }

    fn segments_lacking(&self) -> u64 {
        self.handle.audit_segments().1 as u64
    }

    fn audit_segment(&self, index: u64) -> Option<only1mcp_admin::ports::AuditSegment> {
        let (name, is_readable) = self.handle.audit_segment_at(AuditIndex(index))?;
        let span = Span { from: name.first.0, to: name.last.0 };
        Some(only1mcp_admin::ports::AuditSegment { span, address: name.address, is_readable })
    }

    fn audit_closed(&self) -> u64 {
        self.handle.audit_closed().0
    }

    fn audit_segment_changes(&self) -> u64 {
        self.handle.audit_segment_changes()
    }

    fn audit_seek(&self, probe: &Probe, left: Span, reverse: bool) -> Step {
        self.handle.audit_seek(probe, left, reverse)
    }

    fn retention_due(&self, from: AuditIndex) -> BoxFuture<'_, Result<Option<RetentionDue>, AuditReadError>> {
        Box::pin(async move { Ok(self.handle.retention_due(from).await?) })
    }

    fn cost_scan(
        &self,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> BoxFuture<'_, Result<Vec<CostRecord>, AuditReadError>> {
        let tenant = tenant.clone();
        Box::pin(async move { Ok(self.handle.cost_records(&tenant, from, to, limit).await?) })
    }

    fn recheck_archive(&self, events: RangeInclusive<u64>) -> BoxFuture<'_, Result<(), AuditReadError>> {
        Box::pin(async move { Ok(self.handle.recheck_archive(events).await?) })
    }

    fn costs_archived_until(&self) -> TimestampMs {
        self.handle.costs_archived_until()
    }

    fn recall<'a>(
        &'a self,
        tenant: &'a TenantId,
        limit: Option<&'a LimitId>,
        deadline: Instant,
    ) -> BoxFuture<'a, Vec<NodeRecall>> {
        Box::pin(recall::ask_all_nodes(&self.handle, &self.enforcer, tenant, limit, deadline))
    }

    fn status(&self, deadline: Instant) -> BoxFuture<'_, ClusterStatus> {
        Box::pin(async move {
            let own = self.handle.status();
            let now = self.enforcer.view().now();
            let asked = self
                .enforcer
                .view()
                .state
                .nodes
                .values()
                .map(|record| record.value.clone())
                .collect::<Vec<_>>();
            let members = asked.into_iter().filter(|record| record.role != NodeRole::Removed).map(
                |record| async move {
                    let mut observation = MemberObservation { node: record.id, ..Default::default() };
                    if record.id == self.handle.node() {
                        self.observe_self(&mut observation);
                    } else if let Some(status) = self.ask(record.id, deadline).await {
                        observation.applied_index = Some(status.applied);
                        observation.freshness_ms = status.fresh_age_ms;
                        observation.disk_free_bytes = Some(status.disk_free_bytes);
                        let offset = i128::from(status.now_ms) - i128::from(now.0);
                        observation.clock_offset_ms = i64::try_from(offset).ok();
                        observation.reachable = Some(true);
                        observation.feature_level_max = Some(status.feature_level_max);
                        let timing = timing_change::reported(&status);
                        observation.timed = Some(timing_change::replicated(&self.handle) == Some(timing));
                        observation.certificate_days_left = status.certificate_days_left;
                        observation.derived = status.derived;
                        observation.capacity = status.capacity;
                        // Its part of the tenants' quotas is in the figures of the cluster.
                        observation.capacity.retain(|usage| usage.tenant.is_empty());
                    } else {
                        observation.reachable = Some(false);
                    }
                    observation
                },
            );
            let mut members = join_all(members).await;
            for observation in &mut members {
                observation.lag_entries =
                    observation.applied_index.map(|applied| own.committed.saturating_sub(applied));
            }
            ClusterStatus {
                leader: own.leader,
                term: own.term,
                applied_index: own.applied,
                committed_index: own.committed,
                scrub: self.handle.scrubbed(),
                agreed_index: self.handle.agreed_index(),
                members,
                capacity: to_wire(self.capacity.get().listed()),
            }
        })
    }

    fn metrics<'a>(&'a self, names: &'a [String], deadline: Instant) -> BoxFuture<'a, Vec<MemberMetrics>> {
        Box::pin(self.metrics.read_all(&self.handle, names, deadline))
    }

    fn tenant_capacity(&self, tenant: &TenantId) -> Vec<CapacityUsage> {
        let report = self.capacity.get();
        let own = report.at_least(0).filter(|usage| usage.tenant.as_ref() == Some(tenant));
        to_wire(&own.cloned().collect::<Vec<_>>())
    }

    fn transfer_leader(&self, to: NodeId, deadline: Instant) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(self.handle.transfer_leader(to, deadline))
    }

    fn remove(&self, entry: Entry, deadline: Instant) -> BoxFuture<'_, Result<Committed, WriteFailure>> {
        Box::pin(async move { Ok(self.handle.remove_member(entry, deadline).await?) })
    }

    fn promote(&self, entry: Entry, deadline: Instant) -> BoxFuture<'_, Result<Committed, WriteFailure>> {
        Box::pin(async move {
            let Command::SetNodeRole { node, .. } = entry.command else {
                return Err(WriteFailure::MembershipRefused {
                    detail: "expected a command that changes a node's role".to_owned(),
                });
            };
            self.handle.promote(node, deadline).await?;
            let committed = self.handle.propose(entry, deadline).await?;
            Ok(committed)
        })
    }
}

/// This node: its clock, its randomness, its gateway.
pub struct AdminHost {
    pub enforcer: Arc<Enforcer>,
    pub gateway: Gateway,
    pub readiness: Readiness,
    pub issuers: Arc<dyn Fetch>,
}

/// Returns the access token for a mail server, if the sender uses OAuth.
async fn mail_token(http: &dyn Fetch, sender: &Sender) -> Result<Option<String>, String> {
    let Sender { token_url, client_id, password: client_secret, scope, .. } = sender;
    if token_url.is_empty() {
        return Ok(None);
    }
    let client = MailClient { token_url, client_id, client_secret, scope };
    client.access_token(|request| http.send(request)).await.map(Some).map_err(|error| error.to_string())
}

fn test_failure(ProbeFailure { error, advice }: ProbeFailure) -> UpstreamTestFailure {
    UpstreamTestFailure { error, advice: advice.to_owned() }
}

fn upstream_test(probe: only1mcp_gateway::Probe) -> UpstreamTest {
    UpstreamTest { tools: probe.tools.map_err(test_failure), models: Vec::new(), left_out: probe.left_out }
}

impl HostPort for AdminHost {
    fn try_provider(&self, provider: Provider) -> BoxFuture<'_, Diagnosis> {
        let now = TimestampMs(HostClock.now_ms());
        Box::pin(async move { try_provider(&provider, self.issuers.clone(), now).await })
    }

    fn send_mail(&self, sender: Sender, letter: Email) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            let Sender { url, certificate_authority: authority, user, password, from, .. } = &sender;
            let token =
                mail_token(&*only1mcp_identity::for_tenant(&self.issuers, &sender.tenant), &sender).await?;
            let connector =
                &Connector::new(CONNECT_TIMEOUT).on_behalf_of(Requester::tenant(sender.tenant.as_str()));
            let mail =
                Mail { url, authority, user, password, access_token: token.as_deref(), from, connector };
            let letter = Letter::new(&letter.to, &letter.subject, &letter.text);
            mail.send_with_retries(&letter).await.map_err(|error| error.to_string())
        })
    }

    fn now_ms(&self) -> u64 {
        HostClock.now_ms()
    }

    fn random(&self, bytes: &mut [u8]) {
        HostEntropy.fill(bytes);
    }

    fn ready(&self) -> bool {
        self.readiness.why_not().is_none()
    }

    fn record_refusal(&self, refusal: AdminRefusal) -> DecisionId {
        self.enforcer.record_refusal(Refusal {
            decision: refusal.decision,
            caller: refusal.caller,
            tenant: refusal.tenant,
            kind: ItemKind::Administration,
            item: format!("{} {}", refusal.method, refusal.permission.name()),
            reason: refusal.reason,
            limit: None,
            revision: refusal.revision,
            count: 1,
            first_at: refusal.at,
            last_at: refusal.at,
            findings: Vec::new(),
        })
    }

    fn record_refused_call(&self, refusal: Refusal) -> DecisionId {
        self.enforcer.record_refusal(refusal)
    }

    fn record_audit_read(&self, read: AuditRead) -> bool {
        self.enforcer.record_audit_read(read)
    }

    fn unauthenticated(&self, source: Option<IpAddr>) {
        self.enforcer.unauthenticated(source);
    }

    fn key_refused(&self, presented: &str, source: Option<IpAddr>) {
        self.enforcer.key_refused(presented, source);
    }

    fn key_used(&self, key: &ApiKeyId) {
        self.enforcer.key_used(key);
    }

    fn upstream_health(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<UpstreamHealth> {
        self.gateway.health_of(tenant, upstream).map(super::gateway::admin_health)
    }

    fn landlock_abi(&self) -> LandlockAbi {
        only1mcp_sandbox::kernel_abi()
    }

    fn known_tools(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<Arc<[String]>> {
        self.gateway.known_tools(tenant, upstream)
    }

    fn schema_gaps(
        &self,
        tenant: &TenantId,
        upstream: &UpstreamId,
    ) -> Option<Vec<only1mcp_gateway::SchemaGap>> {
        self.gateway.schema_gaps(tenant, upstream)
    }

    fn try_unsaved_upstream(&self, upstream: Upstream, deadline: Instant) -> BoxFuture<'_, UpstreamTest> {
        if upstream.is_model_provider() {
            return self.try_upstream(upstream, deadline);
        }
        Box::pin(async move { upstream_test(self.gateway.probe_unsaved(upstream, deadline).await) })
    }

    fn try_upstream(&self, upstream: Upstream, deadline: Instant) -> BoxFuture<'_, UpstreamTest> {
        Box::pin(async move {
            if !upstream.is_model_provider() {
                return upstream_test(self.gateway.probe(upstream, deadline).await);
            }
            let listed = discover(&self.gateway.handle(), &upstream, deadline).await;
            let models = listed.iter().flatten().map(|model| ModelInfo {
                id: model.id.clone(),
                context_tokens_max: model.context_tokens.unwrap_or_default(),
                output_tokens_max: model.output_tokens.unwrap_or_default(),
                ..ModelInfo::default()
            });
            let models = models.collect();
            let tools = listed.map(|_| Vec::new()).map_err(test_failure);
            UpstreamTest { tools, models, left_out: Vec::new() }
        })
    }
}
