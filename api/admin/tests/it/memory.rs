//! An in-memory cluster of one node, which applies entries at once to a real domain state.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, StreamExt as _};
use only1mcp_admin::ports::{
    AdminRefusal, AuditReadError, ClusterPort, ClusterStatus, Committed, Consistency, CostPosition, DryRun,
    HostPort, MemberObservation, MembershipError, NodeRecall, ProposeError, ReadError, Recalled,
    RetentionDue, UpstreamHealth, UpstreamStatus, UpstreamTest, UpstreamTestFailure, View, WriteFailure,
};
use only1mcp_admin::{BackupImage, BackupPort};
use only1mcp_apply::{Apply as _, dry_run};
use only1mcp_domain::State;
use only1mcp_domain::activity::AuditRead;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::command::Entry;
use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::decide::CompiledPolicy;
use only1mcp_domain::ids::{ApiKeyId, AuditIndex, DecisionId, Digest, NodeId, TenantId, UpstreamId};
use only1mcp_domain::ledger::{LimitId, Period};
use only1mcp_domain::model::{PeriodKind, Upstream};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::{LocalTime, TimestampMs, Zones};
use only1mcp_index::{Probe, Span, Step};
use only1mcp_proto::admin::MemberMetrics;
use only1mcp_proto::model::CapacityUsage;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::memory_indexes::{IndexedTrail, MemoryIndexes};

pub const NOW_MS: u64 = 1_800_000_000_000;

pub struct Memory {
    inner: Mutex<Inner>,
    applied: watch::Sender<u64>,
    /// Simulates a lost quorum: linearizable reads and proposals fail.
    pub cut_off: AtomicBool,
    /// Local reads fail, too.
    pub stale: AtomicBool,
    /// The next proposal is applied, but its outcome is reported as unknown.
    pub lose_answer: AtomicBool,
    /// Simulates a node that never applies: waits for all nodes fail.
    pub never_everywhere: AtomicBool,
    pub consistencies: Mutex<Vec<Consistency>>,
    pub refusals: Mutex<Vec<AdminRefusal>>,
    pub audit_reads: Mutex<Vec<AuditRead>>,
    /// Simulates a full journal: readings cannot be recorded.
    pub records_full: AtomicBool,
    pub unauthenticated: AtomicU64,
    /// The error with which cost records fail to be read.
    pub cost_failure: Mutex<Option<AuditReadError>>,
    /// An entry that is applied during the next read of cost records.
    pub during_cost_scan: Mutex<Option<Entry>>,
    pub totals: Arc<crate::memory_totals::MemoryTotals>,
    pub indexes: MemoryIndexes,
    random: AtomicU64,
}

#[derive(Default)]
struct Inner {
    state: Arc<State>,
    events: Vec<ChainedEvent>,
    costs: BTreeMap<(TenantId, CostPosition), CostRecord>,
}

impl Memory {
    pub fn new() -> Arc<Self> {
        Arc::new(Self {
            inner: Mutex::default(),
            applied: watch::Sender::new(0),
            cut_off: AtomicBool::new(false),
            stale: AtomicBool::new(false),
            lose_answer: AtomicBool::new(false),
            never_everywhere: AtomicBool::new(false),
            consistencies: Mutex::default(),
            refusals: Mutex::default(),
            audit_reads: Mutex::default(),
            records_full: AtomicBool::new(false),
            unauthenticated: AtomicU64::new(0),
            cost_failure: Mutex::default(),
            during_cost_scan: Mutex::default(),
            totals: Arc::default(),
            indexes: MemoryIndexes::default(),
            random: AtomicU64::new(1),
        })
    }

    pub fn apply(&self, entry: &Entry) -> Committed {
        let mut inner = self.inner.lock();
        let mut state = State::clone(&inner.state);
        let log_index = state.last_applied + 1;
        let applied = state.apply(log_index, entry);
        inner.events.extend(applied.audit);
        for row in applied.rows {
            if let Some(RowValue::Cost(record)) = row.value {
                inner.costs.insert((record.tenant.clone(), CostPosition::of(&record)), *record);
            }
        }
        inner.state = Arc::new(state);
        drop(inner);
        self.applied.send_replace(log_index);
        Committed { log_index, outcome: applied.outcome }
    }

    pub fn state(&self) -> Arc<State> {
        self.inner.lock().state.clone()
    }

    pub fn events(&self) -> Vec<ChainedEvent> {
        self.inner.lock().events.clone()
    }

    /// Adds a cost record, as if a call had been settled.
    pub fn put_cost(&self, record: CostRecord) {
        let place = CostPosition::of(&record);
        self.inner.lock().costs.insert((record.tenant.clone(), place), record);
    }

    /// Changes the state and the trail without an entry.
    pub fn change(&self, change: impl FnOnce(&mut State, &mut Vec<ChainedEvent>)) {
        let inner = &mut *self.inner.lock();
        change(Arc::make_mut(&mut inner.state), &mut inner.events);
    }

    /// Changes a stored event, as an intruder would.
    pub fn tamper(&self, index: usize) {
        let mut inner = self.inner.lock();
        let last = inner.events[index].bytes.len() - 1;
        inner.events[index].bytes[last] ^= 1;
    }
}

impl ClusterPort for Memory {
    fn node(&self) -> NodeId {
        NodeId(1)
    }

    fn leader(&self) -> Option<NodeId> {
        Some(NodeId(1))
    }

    fn view(&self) -> View {
        let state = self.state();
        let now = state.log_time.max(TimestampMs(NOW_MS));
        View { policy: Arc::new(CompiledPolicy::build(&state)), state, now }
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    fn consistent(&self, consistency: Consistency, _: Instant) -> BoxFuture<'_, Result<View, ReadError>> {
        self.consistencies.lock().push(consistency);
        let local = matches!(consistency, Consistency::Local { .. });
        let answer = if self.cut_off.load(Ordering::SeqCst) && !local {
            Err(ReadError::NotReady)
        } else {
            match consistency {
                Consistency::Local { revision_min, .. } if revision_min > self.state().last_applied => {
                    Err(ReadError::Stale)
                }
                Consistency::Local { .. } if self.stale.load(Ordering::SeqCst) => Err(ReadError::Stale),
                _ => Ok(self.view()),
            }
        };
        async move { answer }.boxed()
    }

    fn propose(&self, entry: Entry, _: Instant) -> BoxFuture<'_, Result<Committed, WriteFailure>> {
        async move {
            if self.cut_off.load(Ordering::SeqCst) {
                return Err(ProposeError::NotReady.into());
            }
            let committed = self.apply(&entry);
            if self.lose_answer.swap(false, Ordering::SeqCst) {
                return Err(ProposeError::Unknown { detail: String::new() }.into());
            }
            Ok(committed)
        }
        .boxed()
    }

    fn dry_run(
        &self,
        entry: Entry,
        authorize: bool,
        _: Instant,
    ) -> BoxFuture<'_, Result<DryRun, WriteFailure>> {
        let before = self.view();
        let (state, outcome) = dry_run(&before.state, &entry, authorize);
        let bytes = only1mcp_proto::codec::encode_entry(&entry).len();
        async move { Ok(DryRun { before, state: Arc::new(state), outcome, bytes }) }.boxed()
    }

    fn wait_until_applied_by_all(&self, _: u64, _: Instant) -> BoxFuture<'_, bool> {
        let everywhere = !self.never_everywhere.load(Ordering::SeqCst);
        async move { everywhere }.boxed()
    }

    fn audit_scan(
        &self,
        from: AuditIndex,
        to: AuditIndex,
        limit: usize,
        reverse: bool,
    ) -> BoxFuture<'_, Result<Vec<ChainedEvent>, AuditReadError>> {
        let inner = self.inner.lock();
        let within = inner.events.iter().filter(|event| event.index >= from && event.index <= to).cloned();
        let events: Vec<_> =
            if reverse { within.rev().take(limit).collect() } else { within.take(limit).collect() };
        self.indexes.note_read(&events);
        async move { Ok(events) }.boxed()
    }

    fn audit_payloads(
        &self,
        first: AuditIndex,
        _: Digest,
    ) -> Result<Option<Box<dyn only1mcp_cluster::SegmentPayloads>>, String> {
        let inner = self.inner.lock();
        let trail = IndexedTrail { indexes: &self.indexes, state: &inner.state, events: &inner.events };
        Ok(trail.payloads(first.0))
    }

    fn segments_lacking(&self) -> u64 {
        u64::from(self.cost_failure.lock().is_some())
    }

    fn audit_segment(&self, index: u64) -> Option<only1mcp_admin::ports::AuditSegment> {
        (1..=self.audit_closed()).contains(&index).then(|| self.indexes.segment_at(&self.state(), index))
    }

    fn audit_closed(&self) -> u64 {
        let size = self.indexes.segment_events.load(Ordering::SeqCst);
        self.inner.lock().events.len() as u64 / size * size
    }

    fn audit_segment_changes(&self) -> u64 {
        self.indexes.delays_rewrites.load(Ordering::SeqCst).into()
    }

    fn audit_seek(&self, probe: &Probe, left: Span, reverse: bool) -> Step {
        let inner = self.inner.lock();
        let trail = IndexedTrail { indexes: &self.indexes, state: &inner.state, events: &inner.events };
        only1mcp_index::seek(&trail, probe, left, reverse)
    }

    /// There are no sealed segments.
    fn retention_due(&self, _: AuditIndex) -> BoxFuture<'_, Result<Option<RetentionDue>, AuditReadError>> {
        async move { Ok(None) }.boxed()
    }

    fn costs_archived_until(&self) -> TimestampMs {
        TimestampMs(0)
    }

    fn cost_scan(
        &self,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> BoxFuture<'_, Result<Vec<CostRecord>, AuditReadError>> {
        if let Some(entry) = self.during_cost_scan.lock().take() {
            self.apply(&entry);
        }
        if let Some(failure) = self.cost_failure.lock().clone() {
            return async move { Err(failure) }.boxed();
        }
        let inner = self.inner.lock();
        let end = CostPosition { at: to, index: AuditIndex(0), part: 0 };
        let within = inner.costs.range((tenant.clone(), from)..(tenant.clone(), end.max(from)));
        let records = within.take(limit).map(|(_, record)| record.clone()).collect();
        async move { Ok(records) }.boxed()
    }

    fn recall<'a>(
        &'a self,
        _: &'a TenantId,
        _: Option<&'a LimitId>,
        _: Instant,
    ) -> BoxFuture<'a, Vec<NodeRecall>> {
        // No calls run here, so the node has no allowances to return.
        async { vec![NodeRecall { node: NodeId(1), recalled: Some(Recalled::default()) }] }.boxed()
    }

    fn metrics<'a>(&'a self, _: &'a [String], _: Instant) -> BoxFuture<'a, Vec<MemberMetrics>> {
        async { vec![MemberMetrics { node: 1, ..Default::default() }] }.boxed()
    }

    fn tenant_capacity(&self, _: &TenantId) -> Vec<CapacityUsage> {
        Vec::new()
    }

    fn status(&self, _: Instant) -> BoxFuture<'_, ClusterStatus> {
        let applied = self.state().last_applied;
        let me = MemberObservation {
            node: NodeId(1),
            applied_index: Some(applied),
            feature_level_max: Some(only1mcp_domain::limits::FEATURE_LEVEL_MAX),
            ..Default::default()
        };
        let status = ClusterStatus {
            leader: Some(NodeId(1)),
            term: 3,
            applied_index: applied,
            committed_index: applied,
            scrub: Default::default(),
            agreed_index: 0,
            members: vec![me],
            capacity: Vec::new(),
        };
        async move { status }.boxed()
    }

    fn transfer_leader(&self, to: NodeId, _: Instant) -> BoxFuture<'_, Result<(), MembershipError>> {
        let answer = if to == NodeId(1) {
            Ok(())
        } else {
            Err(MembershipError::Refused { detail: format!("node {to} is no voter") })
        };
        async move { answer }.boxed()
    }

    fn remove(&self, entry: Entry, deadline: Instant) -> BoxFuture<'_, Result<Committed, WriteFailure>> {
        self.propose(entry, deadline)
    }

    fn promote(&self, entry: Entry, deadline: Instant) -> BoxFuture<'_, Result<Committed, WriteFailure>> {
        self.propose(entry, deadline)
    }
}

impl HostPort for Memory {
    fn now_ms(&self) -> u64 {
        NOW_MS
    }

    fn ready(&self) -> bool {
        !self.cut_off.load(Ordering::SeqCst)
    }

    /// Fills in different bytes each time. They are not secure.
    fn random(&self, bytes: &mut [u8]) {
        for byte in bytes.iter_mut() {
            let next = self.random.fetch_add(0x9e37_79b9_7f4a_7c15, Ordering::SeqCst);
            *byte = ((next ^ (next >> 29)).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 56) as u8;
        }
    }

    fn record_refusal(&self, refusal: AdminRefusal) -> DecisionId {
        let decision = refusal.decision;
        self.refusals.lock().push(refusal);
        decision
    }

    fn record_refused_call(&self, refusal: only1mcp_domain::activity::Refusal) -> DecisionId {
        refusal.decision
    }

    fn record_audit_read(&self, read: AuditRead) -> bool {
        if self.records_full.load(Ordering::SeqCst) {
            return false;
        }
        self.audit_reads.lock().push(read);
        true
    }

    fn unauthenticated(&self, _: Option<IpAddr>) {
        self.unauthenticated.fetch_add(1, Ordering::SeqCst);
    }

    fn key_refused(&self, _: &str, _: Option<IpAddr>) {}

    fn key_used(&self, _: &ApiKeyId) {}

    fn upstream_health(&self, _: &TenantId, upstream: &UpstreamId) -> Option<UpstreamHealth> {
        (upstream.as_str() == "files").then(|| UpstreamHealth {
            status: UpstreamStatus::Healthy,
            detail: "it said QUERYKEY".to_owned(),
            tools: Some(3),
            left_out: vec!["a tool without a name".to_owned()],
            in_flight: 0,
            since: None,
            replicas: Vec::new(),
            is_circuit_open: false,
            models: Vec::new(),
        })
    }

    fn landlock_abi(&self) -> only1mcp_domain::model::LandlockAbi {
        only1mcp_domain::model::LandlockAbi(6)
    }

    fn known_tools(&self, _: &TenantId, upstream: &UpstreamId) -> Option<Arc<[String]>> {
        (upstream.as_str() == "files").then(|| ["files__read".to_owned(), "files__write".to_owned()].into())
    }

    fn schema_gaps(
        &self,
        _: &TenantId,
        upstream: &UpstreamId,
    ) -> Option<Vec<only1mcp_admin::ports::SchemaGap>> {
        let tools = [("files__read", r#"{"outputSchema": {"$ref": "other.json"}}"#)];
        (upstream.as_str() == "files").then(|| only1mcp_admin::ports::SchemaGap::find(tools))
    }

    fn try_unsaved_upstream(&self, upstream: Upstream, deadline: Instant) -> BoxFuture<'_, UpstreamTest> {
        self.try_upstream(upstream, deadline)
    }

    /// Succeeds only for an upstream with the id `files`.
    fn try_upstream(&self, upstream: Upstream, _: Instant) -> BoxFuture<'_, UpstreamTest> {
        let works = upstream.id.as_str() == "files";
        let failure = UpstreamTestFailure { error: "cannot be reached".into(), advice: "start it".into() };
        let tools = if works { Ok(vec!["read".to_owned()]) } else { Err(failure) };
        async move { UpstreamTest { tools, models: Vec::new(), left_out: Vec::new() } }.boxed()
    }

    fn send_mail(
        &self,
        _: only1mcp_domain::model::Sender,
        _: only1mcp_admin::ports::Email,
    ) -> BoxFuture<'_, Result<(), String>> {
        async { Err("no server is reached from here".to_owned()) }.boxed()
    }

    /// Returns the subject of the request.
    fn try_provider(
        &self,
        provider: only1mcp_domain::model::Provider,
    ) -> BoxFuture<'_, only1mcp_identity::Diagnosis> {
        async move { only1mcp_identity::Diagnosis { problems: vec![provider.issuer], warnings: Vec::new() } }
            .boxed()
    }
}

/// Time zone tables with two zones.
pub struct TwoZones;

impl Zones for TwoZones {
    fn local(&self, zone: &str, at: TimestampMs) -> Option<LocalTime> {
        let minute_of_day = u16::try_from(at.0 / 60_000 % 1_440).unwrap();
        matches!(zone, "UTC" | "Europe/Berlin").then_some(LocalTime { weekday: 1, minute_of_day })
    }

    /// Supports only days, which are those of UTC in both zones, and months, which all have 30 days.
    fn period(&self, zone: &str, kind: PeriodKind, at: TimestampMs) -> Option<Period> {
        const DAY_MS: u64 = 86_400_000;
        let length_ms = match kind {
            PeriodKind::Day => DAY_MS,
            PeriodKind::Month => 30 * DAY_MS,
            _ => return Period::without_calendar(kind, at),
        };
        self.local(zone, at)?;
        let start = TimestampMs(at.0 - at.0 % length_ms);
        Some(Period { start, end: start.plus_ms(length_ms) })
    }
}

impl BackupPort for Memory {
    fn recording_ids(&self) -> BoxFuture<'_, Result<Vec<only1mcp_domain::ids::Digest>, String>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn recording_file(&self, _: only1mcp_domain::ids::Digest) -> BoxFuture<'_, Result<bytes::Bytes, String>> {
        Box::pin(async { Ok(bytes::Bytes::new()) })
    }

    /// The image has no segments, because every event is a row.
    fn image(&self, index: u64, _: Instant) -> BoxFuture<'_, Result<BackupImage, ReadError>> {
        use only1mcp_proto::codec::encode_row;
        use only1mcp_proto::image::{FORMAT, encode_frame};
        use only1mcp_proto::snapshot::{Header, Row, Rows, Trailer, frame::Part};
        use sha3::{Digest as _, Sha3_256};

        let inner = self.inner.lock();
        let state = inner.state.clone();
        assert!(state.last_applied >= index);
        let mut rows: BTreeMap<Vec<u8>, Vec<u8>> = BTreeMap::new();
        for row in state.rows() {
            rows.insert(row.key.0, encode_row(&row.value.unwrap()));
        }
        for event in &inner.events {
            let row = RowValue::Audit(event.clone());
            rows.insert(row.key().0, encode_row(&row));
        }
        let count = rows.len() as u64;
        let rows = rows.into_iter().map(|(key, value)| Row { key: key.into(), value: value.into() });
        let header = Header {
            format: FORMAT,
            meta: None,
            cluster_id: bytes::Bytes::new(),
            state_digest: state.digest(encode_row).0.to_vec().into(),
        };
        let mut frames =
            vec![encode_frame(Part::Header(header)), encode_frame(Part::Rows(Rows { rows: rows.collect() }))];
        let mut hasher = Sha3_256::new();
        frames.iter().for_each(|frame| hasher.update(frame));
        let digest: [u8; 32] = hasher.finalize().into();
        frames.push(encode_frame(Part::Trailer(Trailer { rows: count, digest: digest.to_vec().into() })));
        let log_index = state.last_applied;
        let frames = futures_util::stream::iter(frames.into_iter().map(Ok)).boxed();
        async move { Ok(BackupImage { log_index, frames }) }.boxed()
    }

    /// There is one segment, which begins with event 1 and has a thousand bytes `0x5e`.
    fn segment(
        &self,
        only1mcp_admin::ChunkRead { first, address, offset, .. }: only1mcp_admin::ChunkRead,
    ) -> BoxFuture<'_, Result<Option<only1mcp_proto::admin::ReadSegmentResponse>, AuditReadError>> {
        let exists = (first, address) == (AuditIndex(1), Digest([1; 32]));
        let left = 1_000_usize.saturating_sub(usize::try_from(offset).unwrap());
        let chunk = bytes::Bytes::from(vec![0x5e; left.min(400)]);
        let response = only1mcp_proto::admin::ReadSegmentResponse { chunk, uncompressed_bytes: 0 };
        async move { Ok(exists.then_some(response)) }.boxed()
    }
}
