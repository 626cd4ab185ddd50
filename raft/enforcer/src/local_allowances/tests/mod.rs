//! Randomized tests of several nodes' local allowances over one real ledger. Calls start, end, wait and are abandoned.
//! Nodes lag, crash with or without their journal, and are removed. Limits change, and minutes end while the next one's
//! slices are requested. No account may be overspent, and no more permits may be in use than exist. Afterwards every
//! remaining amount and permit must be usable from any node.

mod cases;

use std::collections::BTreeMap;

use only1mcp_apply::Apply as _;
use only1mcp_domain::activity::{Batch, CallOutcome, Completion};
use only1mcp_domain::command::{Actor, Command, Entry, Secret32, Via};
use only1mcp_domain::ids::{BudgetId, Digest, Incarnation, PrincipalId, TenantId};
use only1mcp_domain::ledger::{LimitId, Period, limit_of_account};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Budget, BudgetScope, ClusterSettings, Measure, NodeRole, PeriodKind, Quota};
use only1mcp_domain::outcome::Outcome;
use only1mcp_domain::state::{Cluster, Versioned};
use proptest::prelude::*;
use tokio::time::Duration;

use super::*;
use crate::recover::charges_of;
use crate::samples;

const NODES: usize = 3;
const ACCOUNTS: usize = 3;
/// The bit of a call that needs a permit.
const PERMIT: usize = ACCOUNTS;
/// The bit of a call that uses a budget with a period of one minute.
const MINUTE: usize = PERMIT + 1;
const MINUTE_MS: u64 = 60_000;
const START: TimestampMs = TimestampMs(1_000_000);

#[derive(Clone, Debug)]
enum Op {
    /// A call at a node that needs these accounts.
    Call {
        node: usize,
        accounts: u8,
        amount: i128,
    },
    /// An open call ends and costs this share of what it held.
    End {
        node: usize,
        which: usize,
        percent: i128,
    },
    /// A waiting caller gives up.
    GiveUp {
        node: usize,
        which: usize,
    },
    /// The node's records are applied.
    Post {
        node: usize,
    },
    /// The node applies what the log has.
    CatchUp {
        node: usize,
    },
    Crash {
        node: usize,
        journal_kept: bool,
    },
    ForceClose {
        node: usize,
    },
    SetLimit {
        account: usize,
        limit: i128,
    },
    SetPermits {
        limit: u64,
    },
    /// Time passes, and every node reports its clock.
    Later {
        ms: u64,
    },
    /// The node requests slices of the next minute.
    LookAhead {
        node: usize,
    },
}

fn op() -> impl Strategy<Value = Op> {
    let node = 0..NODES;
    prop_oneof![
        8 => (node.clone(), 1u8..32, 1i128..4).prop_map(|(node, accounts, amount)| Op::Call { node, accounts, amount }),
        6 => (node.clone(), any::<usize>(), prop_oneof![Just(100), 0..100_i128])
            .prop_map(|(node, which, percent)| Op::End { node, which, percent }),
        1 => (node.clone(), any::<usize>()).prop_map(|(node, which)| Op::GiveUp { node, which }),
        8 => node.clone().prop_map(|node| Op::Post { node }),
        8 => node.clone().prop_map(|node| Op::CatchUp { node }),
        1 => (node.clone(), any::<bool>()).prop_map(|(node, journal_kept)| Op::Crash { node, journal_kept }),
        1 => node.clone().prop_map(|node| Op::ForceClose { node }),
        2 => (1u64..45_000).prop_map(|ms| Op::Later { ms }),
        3 => node.prop_map(|node| Op::LookAhead { node }),
        1 => (prop_oneof![0..ACCOUNTS, Just(MINUTE)], 1i128..120).prop_map(|(account, limit)| Op::SetLimit { account, limit }),
        1 => (1u64..12).prop_map(|limit| Op::SetPermits { limit }),
    ]
}

struct Node {
    id: NodeId,
    incarnation: Incarnation,
    sequence: u64,
    local_allowances: Arc<LocalAllowances>,
    /// The last step of the history that the node has applied.
    seen: usize,
    /// Records that are journaled and not sent.
    journal: Vec<Record>,
    open: Vec<Open>,
    waiting: Vec<QueuedCall>,
    /// The step of the history that reports everything about earlier incarnations.
    opened_by: Option<usize>,
    /// The latest step at which the node was closed by force.
    closed_at: usize,
}

struct Open {
    call: CallId,
    holds: Vec<Hold>,
    permits: Vec<Hold>,
    /// Whether the call may exceed the limit: its node was closed by force while it ran, or had not applied that when
    /// it began.
    beyond: bool,
}

struct QueuedCall {
    call: CallId,
    /// When the first of the call's periods ends.
    end: TimestampMs,
    line: Option<Answer>,
}

/// One log entry: the resulting state, and what it changes for its node.
struct Step {
    state: State,
    posting: Option<(NodeId, Incarnation, Posting)>,
}

struct World {
    now: TimestampMs,
    history: Vec<Step>,
    nodes: Vec<Node>,
    calls: u64,
    /// What was ever held and not released, by account. It is the reference for the checks.
    spent: BTreeMap<AccountKey, i128>,
    /// The highest limit in force since something was last lent, by account.
    limits: BTreeMap<AccountKey, i128>,
    /// Permits lent at the last check.
    permits_out: i128,
}

fn budget_id(account: usize) -> BudgetId {
    BudgetId::new(format!("b{account}")).unwrap()
}

fn tenant() -> TenantId {
    TenantId::new("acme").unwrap()
}

fn key(account: usize) -> AccountKey {
    AccountKey {
        tenant: tenant(),
        limit: LimitId::Budget(budget_id(account)),
        subject: "".into(),
        start: TimestampMs(0),
    }
}

/// Returns the account that a call needs now, and the end of its period.
fn account_of_bit(bit: usize, now: TimestampMs) -> (AccountKey, TimestampMs) {
    match bit {
        PERMIT => (permits(), TimestampMs(u64::MAX)),
        MINUTE => {
            let start = TimestampMs(now.0 - now.0 % MINUTE_MS);
            (AccountKey { start, ..key(MINUTE) }, start.plus_ms(MINUTE_MS))
        }
        account => (key(account), TimestampMs(u64::MAX)),
    }
}

fn permits() -> AccountKey {
    AccountKey { limit: LimitId::QuotaConcurrency, ..key(0) }
}

fn allow(state: &mut State, max: u64) {
    let mut value = samples::tenant(&tenant());
    value.quotas.max_concurrent_requests = Quota::AtMost(max);
    state.tenants.insert(tenant(), samples::versioned(value));
}

fn budget(account: usize, amount: i128) -> Versioned<Budget> {
    let value = Budget {
        tenant: tenant(),
        id: budget_id(account),
        scope: BudgetScope::default(),
        per: None,
        measure: Measure::Calls,
        period: if account == MINUTE { PeriodKind::Minute } else { PeriodKind::Total },
        zone: String::new(),
        amount,
        hard: true,
        description: String::new(),
        created_at: START,
        created_by: "test".to_owned(),
        earlier: None,
        is_tier: false,
    };
    Versioned { revision: 1, value }
}

fn first_state() -> State {
    let mut state = State {
        cluster: Some(Cluster {
            id: Digest([1; 32]),
            settings: Versioned { revision: 1, value: ClusterSettings::new("test") },
            key_hash_key: Secret32([1; 32]),
            session_key: Secret32([2; 32]),
            next_node: NodeId(9),
            former_nodes: Default::default(),
            archive_keys: Default::default(),
            default_tier: None,
            epoch: 1,
        }),
        log_time: START,
        ..State::default()
    };
    for id in 1..=NODES as u64 {
        state.nodes.insert(NodeId(id), samples::versioned(samples::node(id, NodeRole::Voter)));
    }
    for account in (0..ACCOUNTS).chain([MINUTE]) {
        state.budgets.insert((tenant(), budget_id(account)), budget(account, 40));
    }
    allow(&mut state, 6);
    state
}

impl World {
    fn new() -> Self {
        let mut world = Self {
            now: START,
            history: vec![Step { state: first_state(), posting: None }],
            nodes: Vec::new(),
            calls: 0,
            spent: BTreeMap::new(),
            limits: (0..ACCOUNTS).map(|account| (key(account), 40)).collect(),
            permits_out: 0,
        };
        for id in 1..=NODES as u64 {
            world.nodes.push(Node {
                id: NodeId(id),
                incarnation: Incarnation(0),
                sequence: 0,
                local_allowances: Arc::new(LocalAllowances::new(NodeId(id), Arc::default())),
                seen: 0,
                journal: Vec::new(),
                open: Vec::new(),
                waiting: Vec::new(),
                opened_by: None,
                closed_at: 0,
            });
        }
        for node in 0..NODES {
            world.start(node, true);
        }
        world
    }

    fn state(&self) -> &State {
        &self.history.last().unwrap().state
    }

    fn apply(
        &mut self,
        via: Via,
        command: Command,
        posting: Option<(NodeId, Incarnation, Posting)>,
    ) -> Outcome {
        let mut state = self.state().clone();
        let entry = Entry {
            actor: Actor {
                tenant: TenantId::system(),
                principal: PrincipalId::new("test").unwrap(),
                key: None,
                via,
                ip: None,
                user_agent: String::new(),
                personal: None,
                request_id: String::new(),
                conditions_met: None,
            },
            command_id: None,
            request_digest: Digest::default(),
            observed_at: self.now,
            command,
            signature: None,
            origin: None,
        };
        let applied = state.apply(self.history.len() as u64 + 1, &entry);
        // The ledger is the same after it was stored and loaded.
        let rows = state.rows().into_iter().filter_map(|row| row.value);
        assert_eq!(State::from_rows(rows).unwrap().ledger, state.ledger);
        self.history.push(Step { state, posting });
        applied.outcome.unwrap()
    }

    /// Starts a node: sends what its journal holds, and ends everything lent to earlier incarnations.
    fn start(&mut self, node: usize, journal_kept: bool) {
        let id = self.nodes[node].id;
        let outcome = self.apply(Via::Node(id), Command::OpenIncarnation { node: id }, None);
        let Outcome::IncarnationOpened { incarnation, .. } = outcome else { panic!("{outcome:?}") };
        let old = &mut self.nodes[node];
        old.incarnation = incarnation;
        old.sequence = 0;
        old.local_allowances = Arc::new(LocalAllowances::new(id, Arc::default()));
        old.waiting.clear();
        old.seen = self.history.len() - 1;
        let mut records = std::mem::take(&mut old.journal);
        for Open { call, holds, .. } in std::mem::take(&mut old.open) {
            records.push(completion(call, charges_of(&holds, &[])));
        }
        if !journal_kept {
            records.clear();
        }
        records.push(Record::Restarted { complete: journal_kept });
        old.journal = records;
        self.post(node);
        self.nodes[node].opened_by = Some(self.history.len() - 1);
    }

    fn post(&mut self, node: usize) {
        let from = &mut self.nodes[node];
        if from.journal.is_empty() {
            return;
        }
        let records = std::mem::take(&mut from.journal);
        from.sequence += 1;
        // The first batch reports calls of earlier incarnations, which these local allowances do not hold.
        let posting = if from.sequence == 1 { Posting::default() } else { Posting::of(&records) };
        let (id, incarnation, sequence) = (from.id, from.incarnation, from.sequence);
        let mut digest = Digest([0; 32]);
        digest.0[..8].copy_from_slice(&sequence.to_be_bytes());
        let batch = Batch { node: id, incarnation, sequence, digest, records };
        let outcome = self.apply(Via::Node(id), Command::Activity(batch), Some((id, incarnation, posting)));
        assert!(matches!(outcome, Outcome::BatchApplied { .. }), "{outcome:?}");
    }

    fn catch_up(&mut self, node: usize) {
        let Self { history, nodes, spent, .. } = self;
        let node = &mut nodes[node];
        while node.seen + 1 < history.len() {
            node.seen += 1;
            if node.opened_by == Some(node.seen) {
                node.local_allowances.open();
            }
            let Step { state, posting } = &history[node.seen];
            let records = match posting {
                Some((id, incarnation, posting)) if (*id, *incarnation) == (node.id, node.incarnation) => {
                    node.local_allowances.applied(state, posting)
                }
                _ => node.local_allowances.state_changed(state),
            };
            node.journal.extend(records);
            node.answers(spent, state.log_time);
        }
    }

    fn call(&mut self, node: usize, accounts: &[usize], amount: i128) -> CallId {
        self.calls += 1;
        let call = CallId(u128::from(self.calls).to_be_bytes());
        let Self { history, nodes, spent, now, .. } = self;
        let node = &mut nodes[node];
        let state = &history[node.seen].state;
        let needs = accounts.iter().map(|bit| {
            let (account, end) = account_of_bit(*bit, *now);
            Need { account, end, amount: if *bit == PERMIT { 1 } else { amount } }
        });
        let needs: Vec<Need> = needs.collect();
        let end = needs.iter().map(|need| need.end).min().unwrap();
        let far = (Instant::now() + Duration::from_secs(1 << 30), TimestampMs(u64::MAX));
        node.local_allowances.enter(call, *now);
        let (answer, records) = node.local_allowances.hold(|| state, call, needs, far);
        node.journal.extend(records);
        node.waiting.push(QueuedCall { call, end, line: Some(answer) });
        node.answers(spent, state.log_time);
        call
    }

    fn end(&mut self, node: usize, which: usize, percent: i128) {
        let Self { history, nodes, spent, .. } = self;
        let node = &mut nodes[node];
        if !node.open.is_empty() {
            let Open { call, holds, permits, .. } = node.open.remove(which % node.open.len());
            let records = node.local_allowances.return_permits(|| &history[node.seen].state, &permits);
            node.journal.extend(records);
            let mut charges = charges_of(&holds, &[]);
            for charge in &mut charges {
                let cost = charge.amount * percent / 100;
                *spent.get_mut(&charge.account).unwrap() -= charge.amount - cost;
                charge.amount = cost;
            }
            charges.retain(|charge| charge.amount > 0);
            node.journal.push(completion(call, charges));
            node.answers(spent, history[node.seen].state.log_time);
        }
    }

    fn run(&mut self, op: &Op) {
        match *op {
            Op::Call { node, accounts, amount } => {
                let wanted: Vec<usize> = (0..=MINUTE).filter(|bit| accounts & (1 << bit) != 0).collect();
                self.call(node, &wanted, amount);
            }
            Op::End { node, which, percent } => self.end(node, which, percent),
            Op::GiveUp { node, which } => {
                let node = &mut self.nodes[node];
                if !node.waiting.is_empty() {
                    let at = which % node.waiting.len();
                    let QueuedCall { call, line, .. } = node.waiting.remove(at);
                    drop(QueueGuard::new(node.local_allowances.clone(), call, line.unwrap()));
                }
            }
            Op::Post { node } => self.post(node),
            Op::CatchUp { node } => self.catch_up(node),
            Op::Crash { node, journal_kept } => self.start(node, journal_kept),
            Op::ForceClose { node } => {
                // Has the effect of the operator's command, whose authorization is tested elsewhere.
                let mut state = self.state().clone();
                for (key, mut closed) in state.ledger.accounts.clone() {
                    let id = self.nodes[node].id;
                    let entry = closed.lent.iter_mut().find(|(node, _)| *node == id);
                    if let Some(entry) = entry.filter(|_| !key.limit.counts_permits()) {
                        closed.posted += entry.1.outstanding;
                        entry.1.forfeited += entry.1.outstanding;
                        entry.1.outstanding = 0;
                        state.ledger.accounts.insert(key, closed);
                    }
                }
                let id = self.nodes[node].id;
                if let Some(account) = state.ledger.accounts.get_mut(&permits()) {
                    account.lent.retain(|(node, _)| *node != id);
                }
                self.history.push(Step { state, posting: None });
                self.nodes[node].closed_at = self.history.len() - 1;
                self.nodes[node].open.iter_mut().for_each(|open| open.beyond = true);
            }
            Op::SetLimit { account, limit } => {
                let mut state = self.state().clone();
                state.budgets.insert((tenant(), budget_id(account)), budget(account, limit));
                self.history.push(Step { state, posting: None });
                let of = LimitId::Budget(budget_id(account));
                let known = self.limits.iter_mut().filter(|(key, _)| key.limit == of);
                known.for_each(|(_, known)| *known = (*known).max(limit));
            }
            Op::Later { ms } => {
                self.now = self.now.plus_ms(ms);
                for node in 0..NODES {
                    let id = self.nodes[node].id;
                    self.apply(Via::Node(id), Command::Tick { node: id }, None);
                }
            }
            Op::LookAhead { node } => drop(self.look_ahead(node)),
            Op::SetPermits { limit } => {
                let mut state = self.state().clone();
                allow(&mut state, limit);
                self.history.push(Step { state, posting: None });
            }
        }
        self.check();
    }

    /// Returns the number of records to send.
    fn look_ahead(&mut self, node: usize) -> usize {
        let node = &mut self.nodes[node];
        let calendar = |limit: &Limit, at| Period::without_calendar(limit.period, at);
        let records = node.local_allowances.look_ahead(&self.history[node.seen].state, calendar);
        let count = records.len();
        node.journal.extend(records);
        count
    }

    fn permit_limit(&self) -> i128 {
        limit_of_account(self.state(), &permits()).unwrap().amount
    }

    /// INVARIANT: P1
    fn check(&mut self) {
        let lent = self.state().ledger.accounts.get(&permits()).cloned();
        let out = lent.as_ref().map_or(0, |account| account.outstanding());
        assert!(
            out <= self.permit_limit().max(self.permits_out),
            "more was lent after the limit was lowered"
        );
        assert_eq!(lent.as_ref().map_or(0, |account| account.posted), 0, "permits are not used up");
        self.permits_out = out;
        for node in &self.nodes {
            let used = node.open.iter().filter(|open| !open.beyond && !open.permits.is_empty()).count();
            let of_node = lent.as_ref().map_or(0, |account| account.lent_to(node.id).outstanding);
            assert!(used as i128 <= of_node, "node {}: {used} calls run on {of_node} permits", node.id);
            let metrics = node.local_allowances.table.lock().metrics.snapshot();
            assert_eq!(metrics.ledger_broken, 0, "node {}", node.id);
        }
        let state = &self.history.last().unwrap().state;
        for (key, account) in &state.ledger.accounts {
            assert!(account.is_escrowed(), "{key}: {account:?}");
            assert_eq!(account.overrun, 0, "{key}: nothing costs more than was held");
            // The account of a new minute was opened under the current limit.
            let limit = limit_of_account(state, key).unwrap().amount;
            self.limits.entry(key.clone()).or_insert(limit);
        }
        for (key, spent) in &self.spent {
            assert!(*spent <= self.limits[key], "{key}: {spent} of {}", self.limits[key]);
        }
    }

    /// Ends all faults: all records are sent and applied, until no call waits.
    fn heal(&mut self) {
        for _ in 0..1_000 {
            for node in 0..NODES {
                while !self.nodes[node].open.is_empty() {
                    self.end(node, 0, 100);
                }
                self.post(node);
                self.catch_up(node);
            }
            let idle =
                |node: &Node| node.waiting.is_empty() && node.journal.is_empty() && node.open.is_empty();
            if self.nodes.iter().all(idle) && self.state().ledger.waiters.is_empty() {
                return;
            }
        }
        panic!("calls wait for ever: {:?}", self.state().ledger.waiters);
    }
}

impl World {
    fn pass(&mut self) {
        for node in 0..NODES {
            self.post(node);
            self.catch_up(node);
        }
    }

    /// Checks that as many calls run at once as there are permits, on whichever node they were admitted. One more
    /// waits, and runs when another ends.
    fn all_permits_can_be_used(&mut self) {
        let running = |world: &Self| world.nodes.iter().map(|node| node.open.len() as i128).sum::<i128>();
        let limit = self.permit_limit();
        for turn in 0..=limit {
            self.call(usize::try_from(turn).unwrap() % NODES, &[PERMIT], 1);
        }
        for _ in 0..40 {
            self.pass();
            self.check();
        }
        assert_eq!(running(self), limit);
        let busy = (0..NODES).find(|node| !self.nodes[*node].open.is_empty()).unwrap();
        self.end(busy, 0, 100);
        for _ in 0..20 {
            self.pass();
            self.check();
        }
        assert_eq!(running(self), limit, "the waiting call got the permit");
        self.heal();
    }
}

impl Node {
    /// Opens calls that were served, and removes those that were refused. `log_time` is that of the node's state.
    fn answers(&mut self, spent: &mut BTreeMap<AccountKey, i128>, log_time: TimestampMs) {
        let (open, beyond) = (&mut self.open, self.seen < self.closed_at);
        self.waiting.retain_mut(|waiting| match waiting.line.as_mut().unwrap().try_recv() {
            Ok(Ok(holds)) => {
                let (permits, holds): (Vec<Hold>, Vec<Hold>) =
                    holds.into_iter().partition(|hold| hold.account.limit.counts_permits());
                for hold in &holds {
                    *spent.entry(hold.account.clone()).or_default() += hold.amount;
                }
                open.push(Open { call: waiting.call, holds, permits, beyond });
                false
            }
            Ok(Err(shortage)) => {
                let over = waiting.end <= log_time;
                assert!(over || matches!(shortage, Shortage::Exceeded { .. }), "{shortage:?}");
                false
            }
            Err(_) => true,
        });
    }
}

fn completion(call: CallId, charges: Vec<only1mcp_domain::ledger::Charge>) -> Record {
    Record::Completion(Completion {
        call,
        tenant: tenant(),
        outcome: CallOutcome::Success,
        result_digest: Digest::default(),
        result_bytes: 0,
        duration_ms: 0,
        observed_at: START,
        charges,
        cost: None,
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: None,
        model: None,
    })
}

#[test]
fn budgets_are_never_overspent_and_never_lost() {
    check_random_histories(8);
}

#[test]
fn extended_budgets_are_never_overspent_and_never_lost() {
    check_random_histories(120);
}

fn check_random_histories(cases: u32) {
    let config = ProptestConfig { max_shrink_iters: 4_000, ..ProptestConfig::with_cases(cases) };
    proptest!(config, |(ops in prop::collection::vec(op(), 1..160))| check_history(&ops));
}

fn check_history(ops: &[Op]) {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let mut world = World::new();
        for op in ops {
            world.run(op);
        }
        world.heal();
        // Everything that is left can be spent from any node.
        for account in (0..ACCOUNTS).chain([MINUTE]) {
            let (key, _) = account_of_bit(account, world.now);
            for turn in 0..400 {
                world.call(turn % NODES, &[account], 1);
                world.heal();
                world.check();
                let state = world.state();
                let limit = state.budgets[&(tenant(), budget_id(account))].value.amount;
                if state.ledger.accounts.get(&key).is_some_and(|account| account.posted >= limit) {
                    break;
                }
            }
            let state = world.state();
            let limit = state.budgets[&(tenant(), budget_id(account))].value.amount;
            let posted = state.ledger.accounts[&key].posted;
            assert!(posted >= limit, "account {account}: {posted} of {limit} could be spent");
        }
        world.all_permits_can_be_used();
    });
}

/// Whatever a call costs in the end, it holds nothing afterwards.
#[test]
fn ended_call_holds_nothing_whatever_its_cost() {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        for (cost, overrun) in [(0, 0), (3, 0), (10, 0), (25, 15)] {
            let mut world = World::new();
            let node = 0;
            let call = world.call(node, &[0], 10);
            for _ in 0..3 {
                world.post(node);
                world.catch_up(node);
            }
            let Open { call: open, holds, .. } = world.nodes[node].open.pop().unwrap();
            assert_eq!(open, call);
            let held = |world: &World| {
                let table = world.nodes[node].local_allowances.table.lock();
                (table.committed.clone(), table.held.len(), table.calls.len())
            };
            assert_eq!(held(&world), ([(key(0), 10)].into(), 1, 1));
            let mut charges = charges_of(&holds, &[]);
            charges[0].amount = cost;
            world.nodes[node].journal.push(completion(call, charges));
            world.post(node);
            world.catch_up(node);
            assert_eq!(held(&world), (BTreeMap::new(), 0, 0), "cost {cost}");
            let account = world.state().ledger.accounts[&key(0)].clone();
            assert!(account.is_escrowed());
            assert_eq!((account.posted, account.overrun >= overrun.min(1)), (cost, true), "cost {cost}");
        }
    });
}
