//! A simulated cluster of one node: a state to which every proposal is applied at once, and a journal that survives
//! restarts of the enforcer.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_apply::Apply as _;
use only1mcp_cluster::{
    AppliedNote, BatchNote, CallFacts, CallerInfo, Identity, OnSync, ProposeError, Refused,
};
use only1mcp_domain::State;
use only1mcp_domain::activity::{ItemKind, Record};
use only1mcp_domain::command::{Command, Entry, Secret32};
use only1mcp_domain::ids::*;
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::model::*;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::price::{Metering, PriceEntry};
use only1mcp_domain::state::{Cluster as ClusterRecord, Versioned};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::*;
use parking_lot::Mutex;
use tokio::sync::{broadcast, oneshot, watch};
use tokio::time::Instant;

pub const NOW: TimestampMs = TimestampMs(1_800_000_000_000);
pub const TOOL: &str = "demo__echo";

pub fn acme() -> TenantId {
    TenantId::new("acme").unwrap()
}

fn versioned<T>(value: T) -> Versioned<T> {
    Versioned { revision: 1, value }
}

pub struct Cluster {
    state: Mutex<Arc<State>>,
    applied: watch::Sender<u64>,
    notes: broadcast::Sender<Arc<AppliedNote>>,
    /// While this is set, no batch is applied.
    cut_off: AtomicBool,
    /// Whether Raft knows no other member.
    pub alone: AtomicBool,
    pub log_was_cut: AtomicBool,
    /// How long a proposal takes. Units: milliseconds.
    round_ms: AtomicU64,
    /// How many of the next batches are lost.
    lost: AtomicU64,
    /// Takes the next request that opens an incarnation. Its sender gets no answer.
    intercept: Mutex<Option<oneshot::Sender<Entry>>>,
    /// Is applied just before the next request that opens an incarnation.
    pub before_opening: Mutex<Option<Entry>>,
    /// All applied records.
    pub records: Mutex<Vec<Record>>,
}

impl Cluster {
    pub fn apply(&self, entry: &Entry) -> Result<Outcome, Rejection> {
        let mut current = self.state.lock();
        let mut state = State::clone(&current);
        let log_index = state.last_applied + 1;
        let applied = state.apply(log_index, entry);
        *current = Arc::new(state);
        let batch = match &entry.command {
            Command::Activity(batch) => {
                self.records.lock().extend(batch.records.iter().cloned());
                let (node, incarnation, sequence) = (batch.node, batch.incarnation, batch.sequence);
                Some(BatchNote { node, incarnation, sequence, outcome: applied.outcome.clone() })
            }
            _ => None,
        };
        self.applied.send_replace(log_index);
        let _ = self.notes.send(Arc::new(AppliedNote {
            log_index,
            effects: applied.effects,
            batch,
            resync: false,
        }));
        applied.outcome
    }

    /// Changes the state as commands would.
    pub fn change(&self, change: impl FnOnce(&mut State)) {
        let mut current = self.state.lock();
        let mut state = State::clone(&current);
        change(&mut state);
        state.last_applied += 1;
        state.policy_revision = Revision(state.last_applied);
        let index = state.last_applied;
        *current = Arc::new(state);
        drop(current);
        self.applied.send_replace(index);
    }
}

impl ClusterPort for Cluster {
    fn node(&self) -> NodeId {
        NodeId(1)
    }

    fn state(&self) -> Arc<State> {
        self.state.lock().clone()
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    fn notes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.notes.subscribe()
    }

    fn changes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.notes.subscribe()
    }

    fn propose(
        &self,
        entry: Entry,
        _: Instant,
    ) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, ProposeError>> {
        Box::pin(async move {
            if self.cut_off.load(Ordering::SeqCst) && matches!(entry.command, Command::Activity(_)) {
                return Err(ProposeError::NotReady);
            }
            if matches!(entry.command, Command::OpenIncarnation { .. }) {
                let intercept = self.intercept.lock().take();
                if let Some(intercept) = intercept {
                    intercept.send(entry).unwrap();
                    return std::future::pending().await;
                }
                if let Some(earlier) = self.before_opening.lock().take() {
                    self.apply(&earlier).unwrap();
                }
            }
            let round = Duration::from_millis(self.round_ms.load(Ordering::SeqCst));
            if !round.is_zero() {
                tokio::time::sleep(round).await;
            }
            let one_less = |lost: u64| lost.checked_sub(1);
            if matches!(entry.command, Command::Activity(_))
                && self.lost.fetch_update(Ordering::SeqCst, Ordering::SeqCst, one_less).is_ok()
            {
                return Err(ProposeError::Unknown { detail: String::new() });
            }
            Ok(self.apply(&entry))
        })
    }

    fn propose_batch(
        &self,
        mut entry: Entry,
        records: Bytes,
        _on_sync: Option<OnSync>,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, ProposeError>> {
        let Command::Activity(batch) = &mut entry.command else { panic!("no batch") };
        batch.records = only1mcp_proto::codec::decode_records(&records).unwrap();
        self.propose(entry, deadline)
    }

    fn is_alone(&self) -> bool {
        self.alone.load(Ordering::SeqCst)
    }

    fn log_was_cut(&self) -> bool {
        self.log_was_cut.load(Ordering::SeqCst)
    }

    fn read_index(&self, _: Instant) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async { Some(*self.applied.borrow()) })
    }
}

/// A journal in memory that survives a restart. The second field holds back writes while it is set, and
/// the third counts their bytes.
#[derive(Default)]
pub struct Journal(Mutex<JournalCopy>, Mutex<Option<Vec<Flushed>>>, AtomicU64);

/// The last position given, and the records by position.
pub type JournalCopy = (u64, BTreeMap<u64, Bytes>);

impl JournalPort for Journal {
    fn append(&self, record: Bytes, flushed: Flushed) -> Option<u64> {
        let mut inner = self.0.lock();
        inner.0 += 1;
        let position = inner.0;
        self.2.fetch_add(record.len() as u64, Ordering::SeqCst);
        inner.1.insert(position, record);
        drop(inner);
        match self.1.lock().as_mut() {
            Some(waiting) => waiting.push(flushed),
            None => flushed(true),
        }
        Some(position)
    }

    fn read_all(&self) -> Result<Vec<JournalRecordAt>, String> {
        Ok(self.0.lock().1.iter().map(|(at, bytes)| (*at, bytes.clone())).collect())
    }

    fn discard(&self, upto: u64) {
        self.0.lock().1.retain(|at, _| *at > upto);
    }

    fn is_whole(&self) -> bool {
        true
    }
}

/// A clock that starts at [`NOW`] and advances with the runtime's time.
struct Wall(Instant);

impl Clock for Wall {
    fn now_ms(&self) -> u64 {
        NOW.0 + self.0.elapsed().as_millis() as u64
    }
}

#[derive(Default)]
struct Counter(AtomicU64);

impl Entropy for Counter {
    fn fill(&self, bytes: &mut [u8]) {
        let next = self.0.fetch_add(1, Ordering::SeqCst) + 1;
        bytes.iter_mut().zip(next.to_be_bytes()).for_each(|(byte, of)| *byte = of);
    }
}

pub struct World {
    pub cluster: Arc<Cluster>,
    pub enforcer: Arc<Enforcer>,
    parts: Parts,
    journal: Arc<Journal>,
    running: tokio::task::JoinHandle<()>,
}

impl World {
    pub async fn new(set_up: impl FnOnce(&mut State)) -> Self {
        let cluster = Arc::new(Cluster {
            state: Mutex::new(Arc::new(first_state())),
            applied: watch::Sender::new(0),
            notes: broadcast::Sender::new(1_024),
            cut_off: AtomicBool::new(false),
            alone: AtomicBool::new(false),
            log_was_cut: AtomicBool::new(false),
            round_ms: AtomicU64::new(0),
            lost: AtomicU64::new(0),
            intercept: Mutex::default(),
            before_opening: Mutex::default(),
            records: Mutex::default(),
        });
        cluster.change(set_up);
        let journal = Arc::new(Journal::default());
        let parts = Parts {
            cluster: cluster.clone(),
            journal: journal.clone(),
            clock: Arc::new(Wall(Instant::now())),
            entropy: Arc::new(Counter::default()),
            zones: Arc::new(SystemZones),
            personal: Arc::new(only1mcp_cluster::NoEncryption),
        };
        let (enforcer, running) = start(&parts).await;
        Self { cluster, enforcer, parts, journal, running }
    }

    /// Starts another node. It is a learner, so log time follows the first node's clock.
    pub async fn add_node(&self, id: u64) -> Arc<Enforcer> {
        let id = NodeId(id);
        self.cluster.change(|state| {
            let first = state.nodes[&NodeId(1)].value.clone();
            state.nodes.insert(id, versioned(NodeRecord { id, role: NodeRole::Learner, ..first }));
        });
        let cluster = Arc::new(crate::peer::Peer(id, self.cluster.clone()));
        start(&Parts { cluster, journal: Arc::new(Journal::default()), ..self.parts.clone() }).await.0
    }

    /// Holds back all journal writes from now on.
    pub fn hold_disk(&self) {
        *self.journal.1.lock() = Some(Vec::new());
    }

    /// Returns the number of journal writes held back.
    pub fn waiting_for_disk(&self) -> usize {
        self.journal.1.lock().as_ref().map_or(0, Vec::len)
    }

    pub fn release_disk(&self) {
        let waiting = self.journal.1.lock().take();
        waiting.into_iter().flatten().for_each(|flushed| flushed(true));
    }

    pub fn journaled_bytes(&self) -> u64 {
        self.journal.2.load(Ordering::SeqCst)
    }

    pub fn copy_journal(&self) -> JournalCopy {
        self.journal.0.lock().clone()
    }

    /// Crashes and restarts the node with its journal.
    pub async fn crash(&mut self) {
        self.crash_with_journal(None).await;
    }

    /// Crashes and restarts the node, with an older copy of the journal if one is given.
    pub async fn crash_with_journal(&mut self, copy: Option<JournalCopy>) {
        self.running.abort();
        let _ = (&mut self.running).await;
        if let Some(copy) = copy {
            *self.journal.0.lock() = copy;
        }
        self.cluster.cut_off.store(false, Ordering::SeqCst);
        (self.enforcer, self.running) = start(&self.parts).await;
    }

    /// Starts a process that dies while its request to open an incarnation is in transit. Returns that request.
    pub async fn die_while_starting(&self) -> Entry {
        let (intercept, intercepted) = oneshot::channel();
        *self.cluster.intercept.lock() = Some(intercept);
        tokio::select! {
            entry = intercepted => entry.unwrap(),
            _ = Service::start(self.parts.clone(), tokio::runtime::Handle::current()) => panic!("it started without an incarnation"),
        }
    }

    /// Sets how long each proposal takes from now on.
    pub fn set_round_trip_ms(&self, ms: u64) {
        self.cluster.round_ms.store(ms, Ordering::SeqCst);
    }

    /// Makes the next batch get lost.
    pub fn lose_next_batch(&self) {
        self.cluster.lost.store(1, Ordering::SeqCst);
    }

    /// Makes the cluster apply no batch of the node until it crashes.
    pub fn cut_off(&self) {
        self.cluster.cut_off.store(true, Ordering::SeqCst);
    }

    pub fn caller() -> CallerInfo {
        let principal = PrincipalId::new("ann").unwrap();
        let identity = Identity { tenant: acme(), principal, key: None, mfa: true, agent: None };
        CallerInfo { agent_session: "run-1".to_owned(), ..CallerInfo::new(identity) }
    }

    pub fn facts() -> CallFacts<'static> {
        CallFacts::owning(Self::caller())
    }

    pub async fn admit(&self) -> Result<Admitted, Refused> {
        self.admit_within(2).await
    }

    pub async fn admit_within(&self, seconds: u64) -> Result<Admitted, Refused> {
        self.enforcer.wait_view(self.cluster.state().last_applied).await;
        let upstream = UpstreamId::new("demo").unwrap();
        let deadline = Instant::now() + Duration::from_secs(seconds);
        self.enforcer.admit(&Self::facts(), ItemKind::Tool, TOOL, &upstream, Digest([5; 32]), deadline).await
    }

    /// Waits until `is` holds for the state. `what` describes it in a failure.
    pub async fn wait_until(&self, what: &str, is: impl Fn(&State) -> bool) {
        let mut applied = self.cluster.applied();
        let waiting = async {
            while !is(&self.cluster.state()) {
                applied.changed().await.unwrap();
            }
        };
        tokio::time::timeout(Duration::from_secs(30), waiting).await.unwrap_or_else(|_| {
            panic!("never: {what}; {:#?}", self.cluster.state().ledger.accounts);
        });
    }

    /// Returns the posted amount and the overrun of every account, by limit.
    pub fn posted(&self) -> BTreeMap<String, (i128, i128)> {
        let state = self.cluster.state();
        let accounts = state.ledger.accounts.iter();
        accounts.map(|(key, account)| (key.limit.to_string(), (account.posted, account.overrun))).collect()
    }
}

async fn start(parts: &Parts) -> (Arc<Enforcer>, tokio::task::JoinHandle<()>) {
    let mut service = Service::start(parts.clone(), tokio::runtime::Handle::current()).await.unwrap();
    let enforcer = service.enforcer();
    let running = tokio::spawn(async move {
        let why = service.failed().await;
        panic!("the enforcer ended: {why}");
    });
    (enforcer, running)
}

pub fn only_account(state: &State, limit: &str) -> Option<AccountKey> {
    state.ledger.accounts.keys().find(|key| key.limit.to_string() == limit).cloned()
}

fn first_state() -> State {
    let mut state = State {
        cluster: Some(ClusterRecord {
            id: Digest([1; 32]),
            settings: versioned(ClusterSettings {
                feature_level: only1mcp_domain::limits::RELEASE_36,
                ..ClusterSettings::new("test")
            }),
            key_hash_key: Secret32([1; 32]),
            session_key: Secret32([2; 32]),
            next_node: NodeId(9),
            former_nodes: Default::default(),
            archive_keys: Default::default(),
            default_tier: None,
            epoch: 1,
        }),
        log_time: NOW,
        ..State::default()
    };
    let node = NodeRecord {
        id: NodeId(1),
        name: "n1".to_owned(),
        peer_address: String::new(),
        admin_address: String::new(),
        http_address: String::new(),
        region: String::new(),
        zone: String::new(),
        version: String::new(),
        role: NodeRole::Voter,
        joined_at: NOW,
        signing_key: None,
    };
    state.nodes.insert(NodeId(1), versioned(node));
    let tenant = Tenant {
        id: acme(),
        name: "acme".to_owned(),
        tier: TenantTier::Enterprise,
        isolation_mode: IsolationMode::Logical {
            namespace: "acme".to_owned(),
            database_schema: String::new(),
        },
        quotas: ResourceQuotas {
            max_requests_per_minute: Quota::Unlimited,
            ..ResourceQuotas::template(TenantTier::Enterprise)
        },
        network_config: NetworkConfig::default(),
        data_region: String::new(),
        encryption_key_id: String::new(),
        key: None,
        custom_domain: None,
        branding: None,
        billing_account: BillingAccount::default(),
        cost_center: "cc1".to_owned(),
        created_at: NOW,
        updated_at: NOW,
        status: TenantStatus::Active,
        seal_mode: SealMode::Sealed,
        tool_seal_modes: BTreeMap::new(),
        shared_upstreams: None,
        cost_tags: Default::default(),
        count_tokens: None,
        reporting_zone: None,
        fiscal_year_start: None,
        constraints: Constraints::default(),
    };
    state.tenants.insert(acme(), versioned(tenant));
    let ann = PrincipalId::new("ann").unwrap();
    let principal = Principal {
        tenant: acme(),
        id: ann.clone(),
        kind: PrincipalKind::Service,
        display_name: String::new(),
        email: String::new(),
        personal: None,
        projects: Vec::new(),
        attributes: BTreeMap::new(),
        enabled: true,
        created_at: NOW,
        updated_at: NOW,
    };
    state.principals.insert((acme(), ann), versioned(principal));
    let demo = UpstreamId::new("demo").unwrap();
    let upstream = Upstream {
        tenant: acme(),
        id: demo.clone(),
        description: String::new(),
        transport: Transport::Http { url: "http://127.0.0.1:9/mcp".to_owned() },
        session_mode: SessionMode::PerSession,
        headers: Vec::new(),
        secrets: None,
        enabled: true,
        disabled_tools: Vec::new(),
        concurrency_max: 8,
        call_timeout_ms: 30_000,
        handling: Default::default(),
        created_at: NOW,
        updated_at: NOW,
        environment: Default::default(),
    };
    state.upstreams.insert((acme(), demo), versioned(upstream));
    state
}

/// Grants ann a role of her own that may call everything.
pub fn grant(state: &mut State, id: &str, constraints: Constraints) {
    let role_id = RoleId::new(id).unwrap();
    let role = Role {
        tenant: acme(),
        id: role_id.clone(),
        name: id.to_owned(),
        description: String::new(),
        permissions: vec![Permission::ToolAll],
        inherits_from: Vec::new(),
        constraints,
        created_at: NOW,
        created_by: "test".to_owned(),
    };
    state.roles.insert((acme(), role_id.clone()), versioned(role));
    let grant_id = GrantId::new(id).unwrap();
    let grant = Grant {
        tenant: acme(),
        id: grant_id.clone(),
        principal: PrincipalId::new("ann").unwrap(),
        role: role_id,
        projects: Vec::new(),
        conditions: Constraints::default(),
        waive_mfa: false,
        expires_at: None,
        created_at: NOW,
        created_by: "test".to_owned(),
        starts_at: None,
        approves: None,
    };
    state.grants.insert((acme(), grant_id), versioned(grant));
}

/// Adds a budget for all calls together, whose period never ends.
pub fn budget(state: &mut State, id: &str, measure: Measure, amount: i128, hard: bool) {
    let budget_id = BudgetId::new(id).unwrap();
    let budget = Budget {
        tenant: acme(),
        id: budget_id.clone(),
        scope: BudgetScope::default(),
        per: None,
        measure,
        period: PeriodKind::Total,
        zone: String::new(),
        amount,
        hard,
        description: String::new(),
        created_at: NOW,
        created_by: "test".to_owned(),
        earlier: None,
        is_tier: false,
    };
    state.budgets.insert((acme(), budget_id), versioned(budget));
    // Calls find budgets through the lookups, which are built from rows.
    *state = State::from_rows(state.rows().into_iter().filter_map(|row| row.value)).unwrap();
}

pub fn put_price(state: &mut State, price: PriceEntry) {
    state.prices.insert((acme(), price.id.clone()), versioned(Arc::new(price)));
}

pub fn put_metering(state: &mut State, metering: Metering) {
    state.meterings.insert((acme(), metering.id.clone()), versioned(Arc::new(metering)));
}
