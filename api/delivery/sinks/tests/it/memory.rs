//! An in-memory cluster of two nodes with one real domain state, and a budget for each tenant that tests can spend.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use only1mcp_apply::Apply as _;
use only1mcp_domain::State;
use only1mcp_domain::activity::{Batch, CallOutcome, Completion, Record};
use only1mcp_domain::audit::{AuditEvent, ChainedEvent, decode};
use only1mcp_domain::command::*;
use only1mcp_domain::ids::*;
use only1mcp_domain::ledger::{AccountKey, Charge, LimitId};
use only1mcp_domain::model::*;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::secret;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_index::{IndexBuilder, Indexes, Probe, Segment, SegmentIndex, Span, Step};
use only1mcp_sinks::Runner;
use only1mcp_sinks::ports::JobPort;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

pub const NOW_MS: u64 = 1_800_000_000_000;
const SEGMENT_EVENTS: u64 = 4;
pub const KEY: Secret32 = Secret32([9; 32]);

pub fn tenant() -> TenantId {
    TenantId::new("acme").unwrap()
}

pub fn other_tenant() -> TenantId {
    TenantId::new("globex").unwrap()
}

fn job_of(tenant: TenantId, id: &str) -> JobId {
    JobId::Webhook { tenant, webhook: WebhookId::new(id).unwrap() }
}

pub fn job(id: &str) -> JobId {
    job_of(tenant(), id)
}

pub fn webhook_secret() -> String {
    secret::format_webhook_secret(&KEY)
}

pub struct Memory {
    inner: Mutex<(Arc<State>, Vec<ChainedEvent>)>,
    /// The indexes of the segments, by their first event.
    indexes: Mutex<BTreeMap<u64, Arc<SegmentIndex>>>,
    pub events_read: AtomicU64,
    applied: watch::Sender<u64>,
    runners: Mutex<Vec<Runner>>,
    sequence: AtomicU64,
    /// The time of all clocks.
    clock_ms: AtomicU64,
    pub members: Mutex<Vec<only1mcp_sinks::ports::Member>>,
    /// Whether the node has yet to measure its limits, as after a start.
    pub is_unmeasured: Mutex<bool>,
    /// In the order of their times.
    pub cost_records: Mutex<Vec<only1mcp_domain::cost::CostRecord>>,
    pub totals: Mutex<BTreeMap<only1mcp_sinks::ports::TotalsKey, Vec<u8>>>,
}

/// One of the two nodes.
pub struct Node {
    pub cluster: Arc<Memory>,
    node: NodeId,
    pub fresh: AtomicBool,
    /// Whether proposals of this node fail.
    pub cut_off: AtomicBool,
    pub proposals_failed: AtomicU64,
}

impl JobPort for Node {
    fn node(&self) -> NodeId {
        self.node
    }

    fn state(&self) -> Arc<State> {
        self.cluster.state()
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.cluster.applied.subscribe()
    }

    fn is_fresh(&self) -> bool {
        self.fresh.load(Ordering::SeqCst)
    }

    fn events(&self, from: AuditIndex, limit: usize) -> Result<Vec<ChainedEvent>, String> {
        let inner = self.cluster.inner.lock();
        let events: Vec<_> =
            inner.1.iter().skip(usize::try_from(from.0).unwrap() - 1).take(limit).cloned().collect();
        self.cluster.events_read.fetch_add(events.len() as u64, Ordering::SeqCst);
        Ok(events)
    }

    /// Only node 1 has indexes, so that tests cover reading with and without them.
    fn seek(&self, probe: &Probe, left: Span, reverse: bool) -> Step {
        if self.node == NodeId(1) {
            only1mcp_index::seek(&*self.cluster, probe, left, reverse)
        } else {
            Step { left, read: left, skipped: 0 }
        }
    }

    fn propose(&self, command: Command) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, String>> {
        Box::pin(async move {
            if self.cut_off.load(Ordering::SeqCst) {
                self.proposals_failed.fetch_add(1, Ordering::SeqCst);
                return Err("no leader".to_owned());
            }
            Ok(self.cluster.submit(self.node.0, command))
        })
    }

    fn now_ms(&self) -> u64 {
        self.cluster.clock_ms.load(Ordering::SeqCst)
    }

    /// Always chooses the shortest pause.
    fn random(&self) -> u64 {
        0
    }
}

impl Indexes for Memory {
    fn closed(&self) -> u64 {
        self.state().chain.index.0 / SEGMENT_EVENTS * SEGMENT_EVENTS
    }

    fn segment(&self, index: u64) -> Option<Segment> {
        let before =
            index.checked_sub(1).filter(|_| index <= self.closed())? / SEGMENT_EVENTS * SEGMENT_EVENTS;
        let span = Span { from: before + 1, to: before + SEGMENT_EVENTS };
        let build = || {
            let (mut builder, inner) = (IndexBuilder::new(span), self.inner.lock());
            inner.1[before as usize..span.to as usize].iter().for_each(|event| builder.add(&event.bytes));
            Arc::new(builder.finish())
        };
        let index = self.indexes.lock().entry(span.from).or_insert_with(build).clone();
        Some(Segment { span, index: Some(index) })
    }
}

impl Memory {
    /// A formed cluster with nodes 1 and 2, and the tenants `acme` and `globex`.
    pub fn new() -> Arc<Self> {
        let memory = Arc::new(Self {
            inner: Mutex::default(),
            indexes: Mutex::default(),
            events_read: AtomicU64::new(0),
            applied: watch::Sender::new(0),
            runners: Mutex::default(),
            sequence: AtomicU64::new(0),
            clock_ms: AtomicU64::new(NOW_MS),
            members: Mutex::default(),
            is_unmeasured: Mutex::default(),
            cost_records: Mutex::default(),
            totals: Mutex::default(),
        });
        memory.submit(1, form()).unwrap();
        // Adds the second node and the tenants as rows, instead of through their commands.
        let state = memory.state();
        let mut second = state.nodes.values().next().unwrap().clone();
        (second.value.id, second.value.name) = (NodeId(2), "node-2".to_owned());
        let mut more = vec![RowValue::Node(second)];
        for tenant in [tenant(), other_tenant()] {
            let mut own = state.tenants.values().next().unwrap().clone();
            own.value.id = tenant.clone();
            let budget = Versioned { revision: 1, value: budget(tenant) };
            more.extend([RowValue::from(own), RowValue::from(budget)]);
        }
        let rows = state.rows().into_iter().filter_map(|row| row.value);
        memory.inner.lock().0 = Arc::new(State::from_rows(rows.chain(more)).unwrap());
        memory.submit(1, Command::OpenIncarnation { node: NodeId(1) }).unwrap();
        memory
    }

    pub fn node(self: &Arc<Self>, node: u64) -> Arc<Node> {
        self.supervised_node(node, only1mcp_cluster::Supervisor::default())
    }

    pub fn supervised_node(self: &Arc<Self>, node: u64, tasks: only1mcp_cluster::Supervisor) -> Arc<Node> {
        let (fresh, cut_off) = (AtomicBool::new(true), AtomicBool::new(false));
        let node = Arc::new(Node {
            cluster: self.clone(),
            node: NodeId(node),
            fresh,
            cut_off,
            proposals_failed: AtomicU64::new(0),
        });
        let runner = Runner::new(node.clone(), self.clone()).with_supervisor(tasks);
        self.runners.lock().push(runner.clone());
        tokio::spawn(runner.with_reports(Arc::new(crate::schedules::Reports)).run());
        node
    }

    pub fn runner(&self, at: usize) -> Runner {
        self.runners.lock()[at].clone()
    }

    pub fn state(&self) -> Arc<State> {
        self.inner.lock().0.clone()
    }

    pub fn job(&self, id: &str) -> SingletonJob {
        self.state().singleton_jobs.get(&job(id)).cloned().unwrap()
    }

    pub fn submit(&self, node: u64, command: Command) -> Result<Outcome, Rejection> {
        let mut inner = self.inner.lock();
        let mut state = State::clone(&inner.0);
        let log_index = state.last_applied + 1;
        let actor = Actor {
            tenant: TenantId::system(),
            principal: PrincipalId::of_node(NodeId(node)),
            key: None,
            via: Via::Node(NodeId(node)),
            ip: None,
            user_agent: String::new(),
            personal: None,
            request_id: String::new(),
            conditions_met: None,
        };
        let entry = Entry {
            actor,
            command_id: None,
            request_digest: Digest::default(),
            observed_at: TimestampMs(self.clock_ms.load(Ordering::SeqCst)),
            command,
            signature: None,
            origin: None,
        };
        let applied = state.apply(log_index, &entry);
        inner.0 = Arc::new(state);
        inner.1.extend(applied.audit);
        self.applied.send_replace(log_index);
        self.runners.lock().iter().for_each(|runner| runner.note(log_index, &applied.effects));
        drop(inner);
        applied.outcome
    }

    /// Creates a webhook and assigns its singleton job to `node`. Returns the index of the assignment.
    pub fn webhook(&self, id: &str, url: &str, node: u64) -> u64 {
        self.webhook_of(tenant(), id, url, node)
    }

    pub fn webhook_of(&self, tenant: TenantId, id: &str, url: &str, node: u64) -> u64 {
        let job = job_of(tenant.clone(), id);
        let webhook = Webhook {
            tenant,
            id: WebhookId::new(id).unwrap(),
            url: url.to_owned(),
            key: KEY,
            events: WebhookEvent::ALL.to_vec(),
            enabled: true,
            description: String::new(),
            created_at: TimestampMs(NOW_MS),
            created_by: "root".to_owned(),
            key_reference: String::new(),
            old_keys: Vec::new(),
            disabled: None,
        };
        self.put(webhook, false, None);
        self.assign_job(job, node)
    }

    pub fn change(&self, id: &str, change: impl FnOnce(&mut Webhook)) {
        let mut webhook = self.stored(id);
        change(&mut webhook);
        self.put(webhook, true, None);
    }

    /// Replaces the webhook's key. The old one keeps signing for `overlap_ms`.
    pub fn replace_key(&self, id: &str, key: Secret32, overlap_ms: u64) {
        let webhook = Webhook { key, ..self.stored(id) };
        self.put(webhook, false, Some(overlap_ms));
    }

    pub fn stored(&self, id: &str) -> Webhook {
        self.state().webhooks.get(&(tenant(), WebhookId::new(id).unwrap())).unwrap().value.clone()
    }

    fn put(&self, webhook: Webhook, keep_key: bool, overlap_ms: Option<u64>) {
        let webhook = Box::new(webhook);
        self.by_root(Command::Record(RecordCommand::PutWebhook {
            webhook,
            keep_key,
            if_revision: None,
            overlap_ms,
        }));
    }

    pub fn set_level(&self, feature_level: u32) {
        let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
        self.by_root(Command::SetSettings { settings, if_revision: None });
    }

    /// Advances all clocks, and log time with them.
    pub fn advance_clock(&self, ms: u64) {
        self.clock_ms.fetch_add(ms, Ordering::SeqCst);
        for node in [1, 2] {
            self.submit(node, Command::Tick { node: NodeId(node) }).unwrap();
        }
    }

    /// Returns the audit events about a record, the oldest first.
    pub fn events_of(&self, id: &str) -> Vec<AuditEvent> {
        let inner = self.inner.lock();
        let events = inner.1.iter().map(|sealed| decode(&sealed.bytes).unwrap());
        events.filter(|event| event.resource.id == id).collect()
    }

    pub fn assign(&self, id: &str, node: u64) -> u64 {
        self.assign_job(job(id), node)
    }

    pub fn assign_job(&self, job: JobId, node: u64) -> u64 {
        let assigned_at = || self.state().singleton_jobs.get(&job).unwrap().assigned_at;
        let (job, after) = (job.clone(), assigned_at());
        self.submit(1, Command::AssignJob { job, node: NodeId(node), after }).unwrap();
        assigned_at()
    }

    pub fn by_root(&self, command: Command) {
        self.by_root_with(None, command);
    }

    pub fn by_root_with(&self, key: Option<only1mcp_domain::ids::ApiKeyId>, command: Command) {
        let mut inner = self.inner.lock();
        let mut state = State::clone(&inner.0);
        let log_index = state.last_applied + 1;
        let actor = Actor {
            tenant: TenantId::system(),
            principal: PrincipalId::new("root").unwrap(),
            via: if key.is_some() { Via::ApiKey } else { Via::ClientCertificate },
            key,
            ip: None,
            user_agent: String::new(),
            personal: None,
            request_id: String::new(),
            conditions_met: None,
        };
        let entry = Entry {
            actor,
            command_id: None,
            request_digest: Digest::default(),
            observed_at: TimestampMs(self.clock_ms.load(Ordering::SeqCst)),
            command,
            signature: None,
            origin: None,
        };
        let applied = state.apply(log_index, &entry);
        applied.outcome.unwrap();
        inner.0 = Arc::new(state);
        inner.1.extend(applied.audit);
        self.applied.send_replace(log_index);
        self.runners.lock().iter().for_each(|runner| runner.note(log_index, &applied.effects));
    }

    /// Completes `calls` more calls. Each tenant's budget allows 100.
    pub fn spend(&self, calls: i128) {
        self.spend_of(tenant(), calls);
    }

    pub fn spend_of(&self, tenant: TenantId, calls: i128) {
        let sequence = self.sequence.load(Ordering::SeqCst) + 1;
        let account = AccountKey {
            tenant: tenant.clone(),
            limit: LimitId::Budget(BudgetId::new("b").unwrap()),
            subject: "".into(),
            start: TimestampMs(0),
        };
        let end = TimestampMs(u64::MAX);
        let charge = Charge { account, end, amount: calls, held: false, beyond: 0 };
        let mut call = [0; 16];
        call[..8].copy_from_slice(&sequence.to_be_bytes());
        let completion = Completion {
            call: CallId(call),
            tenant,
            outcome: CallOutcome::Success,
            result_digest: Digest::default(),
            result_bytes: 0,
            duration_ms: 0,
            observed_at: TimestampMs(self.clock_ms.load(Ordering::SeqCst)),
            charges: vec![charge],
            cost: None,
            taken_out: Vec::new(),
            tokens: None,
            findings: Vec::new(),
            data: None,
            model: None,
        };
        self.record(vec![Record::Completion(completion)]);
    }

    pub fn record(&self, records: Vec<Record>) {
        let sequence = self.sequence.fetch_add(1, Ordering::SeqCst) + 1;
        let incarnation = self.state().activity.get(&NodeId(1)).unwrap().incarnation;
        let mut digest = [1; 32];
        digest[..8].copy_from_slice(&sequence.to_be_bytes());
        let batch = Batch { node: NodeId(1), incarnation, sequence, digest: Digest(digest), records };
        self.submit(1, Command::Activity(batch)).unwrap();
    }
}

/// Waits until `holds` returns true. `what` describes the condition.
pub async fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let until = Instant::now() + Duration::from_secs(40);
    while !holds() {
        assert!(Instant::now() < until, "timed out before: {what}");
        sleep(Duration::from_millis(10)).await;
    }
}

pub fn budget(tenant: TenantId) -> Budget {
    Budget {
        tenant,
        id: BudgetId::new("b").unwrap(),
        scope: BudgetScope::default(),
        per: None,
        measure: Measure::Calls,
        period: PeriodKind::Total,
        zone: String::new(),
        amount: 100,
        hard: false,
        description: String::new(),
        created_at: TimestampMs(NOW_MS),
        created_by: "root".to_owned(),
        earlier: None,
        is_tier: false,
    }
}

fn form() -> Command {
    let root = PrincipalId::new("root").unwrap();
    let at = TimestampMs(NOW_MS);
    let administrator = Principal {
        tenant: TenantId::system(),
        id: root.clone(),
        kind: PrincipalKind::Person,
        display_name: "Root".to_owned(),
        email: String::new(),
        personal: None,
        projects: Vec::new(),
        attributes: BTreeMap::new(),
        enabled: true,
        created_at: at,
        updated_at: at,
    };
    let administrator_key =
        ApiKey::new(secret::key_id([1; 8]), TenantId::system(), root, Digest::default(), at);
    let node = RegisterNode {
        token: None,
        name: "node-1".to_owned(),
        peer_address: "127.0.0.1:1".to_owned(),
        admin_address: "127.0.0.1:2".to_owned(),
        http_address: "127.0.0.1:3".to_owned(),
        region: String::new(),
        zone: String::new(),
        version: String::new(),
    };
    Command::FormCluster(FormCluster {
        cluster_id: Digest([9; 32]),
        settings: ClusterSettings {
            feature_level: only1mcp_domain::limits::RELEASE_36,
            ..ClusterSettings::new("test")
        },
        node,
        administrator,
        administrator_key,
        key_hash_key: Secret32([5; 32]),
        session_key: Secret32([6; 32]),
    })
}
