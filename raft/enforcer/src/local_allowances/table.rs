//! Tracks how much of its allowances this node has committed and which calls are waiting, and decides which call is
//! served next.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::activity::{Hold, Record, Return};
use only1mcp_domain::ids::{CallId, NodeId, TenantId};
use only1mcp_domain::ledger::{AccountKey, AskPart, Limit, Waiter, limit_of_account};
use only1mcp_domain::limits;
use only1mcp_domain::time::TimestampMs;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::asking::{ATTEMPTS_MAX, Slice, ask};
use super::requests::RequestQueue;
use crate::metrics::Metrics;

/// An amount that a call must hold on one account.
pub(crate) type Need = Hold;

/// Whether the part of the limit that is neither spent nor lent is too small for `need`.
pub(super) fn exceeds_pool(need: &Need, state: &State) -> bool {
    let found = state.ledger.accounts.get(&need.account).zip(limit_of_account(state, &need.account));
    found.is_some_and(|(account, limit)| account.available(limit.amount) < need.amount)
}

/// Why nothing can be held for a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Shortage {
    /// Too little is left, even if everything lent is returned.
    Exceeded { account: AccountKey, end: TimestampMs },
    /// The rest is lent to other nodes and was not returned in time.
    Unavailable { account: AccountKey, end: TimestampMs },
    /// The period of this account ended while the call waited. The call may ask again for the next one.
    PeriodOver { account: AccountKey, end: TimestampMs },
    /// As many calls run as are allowed, and none ended in time.
    Concurrency { account: AccountKey, end: TimestampMs },
    /// The tenant already has as many accounts as it may have.
    TooManyAccounts { account: AccountKey, end: TimestampMs },
    /// Too many calls wait.
    Overloaded,
}

/// What an applied batch changes in the local allowances.
#[derive(Debug, Default, Clone)]
pub(crate) struct Posting {
    /// Returned amounts.
    pub(crate) returned: Vec<(AccountKey, i128)>,
    /// Accounts for which slices were requested.
    pub(crate) asked: Vec<AccountKey>,
    /// Calls for which the cluster was asked directly.
    pub(crate) direct: Vec<CallId>,
    /// The accounts of those calls.
    pub(crate) queued_for: Vec<AccountKey>,
    /// Calls that ended.
    pub(crate) over: Vec<CallId>,
}

impl Posting {
    pub(crate) fn of(records: &[Record]) -> Self {
        let mut posting = Self::default();
        for record in records {
            match record {
                Record::Completion(completion) => posting.over.push(completion.call),
                Record::Delivered(delivered) => posting.over.push(delivered.settlement.call),
                Record::Return(parts) => {
                    posting.returned.extend(parts.iter().map(|part| (part.account.clone(), part.amount)));
                }
                Record::Ask(ask) if ask.direct => {
                    posting.direct.push(ask.call);
                    posting.queued_for.extend(ask.parts.iter().map(|part| part.account.clone()));
                }
                Record::Ask(ask) => {
                    posting.asked.extend(ask.parts.iter().map(|part| part.account.clone()));
                }
                _ => {}
            }
        }
        posting
    }
}

/// The state that a decision is made on, and its time.
#[derive(Clone, Copy)]
pub(super) struct StateAt<'s> {
    pub(super) state: &'s State,
    pub(super) at: Instant,
}

/// The channel on which a call waits for its result.
type ReplySender = oneshot::Sender<Result<Vec<Hold>, Shortage>>;

/// The output of a decision step.
#[derive(Default)]
pub(super) struct Decisions {
    /// Records to send.
    pub(super) records: Vec<Record>,
    pub(super) answers: Vec<(CallId, ReplySender, Result<Vec<Hold>, Shortage>)>,
}

pub(super) struct Waiting {
    pub(super) call: CallId,
    pub(super) until: Instant,
    /// The same deadline. Units: log time.
    pub(super) until_log: TimestampMs,
    pub(super) needs: Vec<Need>,
    pub(super) answer: ReplySender,
    /// Whether a slice was requested for this call.
    pub(super) sliced: bool,
    pub(super) attempts: u32,
    /// The accounts that later calls may not use while this one waits.
    pub(super) claimed: Vec<AccountKey>,
}

pub(super) struct AllowanceTable {
    pub(super) node: NodeId,
    pub(super) metrics: Arc<Metrics>,
    /// Set once the first batches of this incarnation are applied, which report everything about earlier ones. Before
    /// that nothing may be spent.
    opened: bool,
    /// Calls that hold or wait, or whose end is not applied yet, and when each was admitted. Units: log time.
    pub(super) calls: BTreeMap<CallId, TimestampMs>,
    /// The latest time reported as settled. No call is admitted with an earlier time.
    settled: TimestampMs,
    pub(super) committed: BTreeMap<AccountKey, i128>,
    /// What each call holds of `committed`. It ends with the call, whatever the call cost in the end.
    pub(super) held: BTreeMap<CallId, Vec<Hold>>,
    pub(super) line: VecDeque<Waiting>,
    pub(super) requests: RequestQueue,
    /// Accounts for which a requested slice is not applied yet.
    pub(super) asked: BTreeSet<AccountKey>,
    /// Calls for which the cluster was asked directly and the request is not applied yet, with their tenants.
    pub(super) direct: BTreeMap<CallId, TenantId>,
    pub(super) slices: BTreeMap<AccountKey, Slice>,
    /// When to renew a slice for its next period, and when to drop it. Units: log time.
    pub(super) due: BTreeSet<(TimestampMs, AccountKey)>,
    pub(super) watched: super::overdrawn::WatchedAccounts,
    /// The accounts of which this node may have a large allowance.
    pub(super) recently_lent: BTreeMap<AccountKey, super::unneeded::Seen>,
}

impl AllowanceTable {
    pub(super) fn new(node: NodeId, metrics: Arc<Metrics>) -> Self {
        Self {
            node,
            metrics,
            opened: false,
            calls: BTreeMap::new(),
            settled: TimestampMs(0),
            committed: BTreeMap::new(),
            held: BTreeMap::new(),
            line: VecDeque::new(),
            requests: RequestQueue::default(),
            asked: BTreeSet::new(),
            direct: BTreeMap::new(),
            slices: BTreeMap::new(),
            watched: Default::default(),
            recently_lent: BTreeMap::new(),
            due: BTreeSet::new(),
        }
    }

    pub(super) fn open(&mut self) {
        self.opened = true;
    }

    /// Lowers the times that lie ahead because log time was set back. New calls would be charged to a future period.
    fn follow_rewind(&mut self, now: TimestampMs) {
        if self.settled.since_ms(now) > only1mcp_domain::limits::CLOCK_JUMP_MS {
            self.settled = now;
            self.calls.values_mut().for_each(|at| *at = now.min(*at));
        }
    }

    pub(super) fn enter(&mut self, call: CallId, now: TimestampMs) -> TimestampMs {
        self.follow_rewind(now);
        let at = now.max(self.settled);
        self.calls.insert(call, at);
        at
    }

    pub(super) fn settled_through(&mut self, log_time: TimestampMs) -> TimestampMs {
        let through = self.calls.values().copied().min().unwrap_or(log_time);
        self.settled = self.settled.max(through);
        self.follow_rewind(log_time);
        self.settled
    }

    /// Queues the call and serves the queue.
    pub(super) fn hold(&mut self, now: StateAt<'_>, waiting: Waiting, turn: &mut Decisions) {
        if self.has_place(tenant_of(&waiting.needs)) {
            self.line.push_back(waiting);
            self.serve_queue(now, turn);
        } else {
            self.refuse(waiting, Shortage::Overloaded, turn);
        }
    }

    pub(super) fn withdraw(&mut self, call: CallId) {
        self.line.retain(|waiting| waiting.call != call);
        self.calls.remove(&call);
    }

    pub(super) fn release(&mut self, call: CallId, permits: &[Hold]) {
        self.uncommit(permits);
        self.end(call);
    }

    pub(super) fn return_permits(&mut self, now: StateAt<'_>, permits: &[Hold], turn: &mut Decisions) {
        let mut back = Vec::new();
        for Hold { account, amount, .. } in permits {
            if is_wanted_elsewhere(now.state, self.node, account) {
                // Committed until the return is applied.
                back.push(Return { account: account.clone(), amount: *amount });
            } else {
                self.commit(account, amount.saturating_neg());
            }
        }
        turn.records.extend(returns(&back));
        if !self.line.is_empty() || !self.requests.is_empty() {
            self.serve_queue(now, turn);
        }
    }

    /// Takes back the uncommitted allowance of `accounts` and resets their slice size. Returns a bounded number of
    /// parts, and whether more remain.
    pub(super) fn recall(&mut self, state: &State, accounts: &[AccountKey]) -> (Vec<Return>, bool) {
        let mut parts = Vec::new();
        for account in accounts {
            let amount = self.uncommitted(state, account);
            if amount <= 0 {
                continue;
            }
            if parts.len() >= limits::RECALL_PARTS_MAX {
                return (parts, true);
            }
            // Committed until the return is applied.
            self.commit(account, amount);
            self.slices.remove(account);
            parts.push(Return { account: account.clone(), amount });
        }
        (parts, false)
    }

    /// Returns what a waiting call lacks; `None` if it no longer waits because it has a result.
    pub(super) fn shortage_of(&self, state: &State, call: CallId) -> Option<Shortage> {
        let waiting = self.line.iter().find(|waiting| waiting.call == call)?;
        Some(self.shortage(state, &waiting.needs))
    }

    pub(super) fn applied(&mut self, now: StateAt<'_>, posting: &Posting, turn: &mut Decisions) {
        for (account, amount) in &posting.returned {
            self.commit(account, amount.saturating_neg());
        }
        for account in &posting.asked {
            self.asked.remove(account);
            self.watched.watch(account);
        }
        for account in posting.asked.iter().chain(&posting.queued_for) {
            self.recently_lent.insert(account.clone(), Default::default());
        }
        for call in &posting.direct {
            self.direct.remove(call);
            self.requests.in_flight.remove(call);
        }
        for call in &posting.over {
            self.end(*call);
        }
        self.return_overdrawn(now.state, turn);
        self.serve_queue(now, turn);
    }

    pub(super) fn state_changed(&mut self, now: StateAt<'_>, turn: &mut Decisions) {
        self.return_overdrawn(now.state, turn);
        if !self.line.is_empty() || !self.requests.is_empty() || !now.state.ledger.waiters.is_empty() {
            self.serve_queue(now, turn);
        }
    }

    /// Whether one more call of the tenant may wait in the queue. INVARIANT: P7
    pub(super) fn has_place(&self, tenant: Option<&TenantId>) -> bool {
        let of_tenant = || self.line.iter().filter(|waiting| tenant_of(&waiting.needs) == tenant).count();
        self.line.is_empty()
            || (self.line.len() < limits::LINE_MAX && of_tenant() < limits::LINE_PER_TENANT_MAX)
    }

    pub(super) fn commit(&mut self, account: &AccountKey, more: i128) {
        let before = self.committed.get_mut(account);
        let mut now = before.as_deref().copied().unwrap_or(0).saturating_add(more);
        // INVARIANT: P1 (a commitment that ended twice would free what was never lent)
        if now < 0 {
            now = 0;
            self.metrics.ledger_broken();
            tracing::error!(%account, "released amount exceeds the held amount; nothing is freed");
        }
        match before {
            Some(entry) if now > 0 => *entry = now,
            Some(_) => drop(self.committed.remove(account)),
            // The key is cloned only if it has no entry yet.
            None if now > 0 => drop(self.committed.insert(account.clone(), now)),
            None => {}
        }
    }

    fn end(&mut self, call: CallId) {
        for hold in self.held.remove(&call).unwrap_or_default() {
            self.commit(&hold.account, hold.amount.saturating_neg());
        }
        self.calls.remove(&call);
    }

    fn refuse(&mut self, waiting: Waiting, shortage: Shortage, turn: &mut Decisions) {
        self.calls.remove(&waiting.call);
        turn.answers.push((waiting.call, waiting.answer, Err(shortage)));
    }

    /// Returns what is lent to this node and not committed.
    pub(super) fn uncommitted(&self, state: &State, account: &AccountKey) -> i128 {
        if !self.opened {
            return 0;
        }
        let lent = state.ledger.accounts.get(account).map_or(0, |found| found.lent_to(self.node).outstanding);
        lent.saturating_sub(self.committed.get(account).copied().unwrap_or(0)).max(0)
    }

    /// Returns what may be held on `account` now.
    pub(super) fn free(&self, state: &State, account: &AccountKey) -> i128 {
        self.uncommitted(state, account).saturating_sub(excess(state, account)).max(0)
    }

    /// Serves the waiting calls in their order. A call that has to wait blocks the accounts that it asks for, so that
    /// smaller calls cannot starve it. Calls that share only its other accounts pass.
    pub(super) fn serve_queue(&mut self, now: StateAt<'_>, turn: &mut Decisions) {
        let state = now.state;
        self.reserve_granted(now, turn);
        let mut blocked: BTreeSet<AccountKey> = BTreeSet::new();
        for _ in 0..self.line.len() {
            let Some(mut waiting) = self.line.pop_front() else { break };
            // Its caller is gone, and withdraws it in a moment.
            if waiting.answer.is_closed() {
                continue;
            }
            // A limit that was removed meanwhile no longer binds the call.
            waiting
                .needs
                .retain(|need| limit_of_account(state, &need.account).is_some_and(|limit| limit.hard));
            self.return_overdrawn_of(state, &waiting.needs, turn);
            let unblocked = waiting.needs.iter().all(|need| !blocked.contains(&need.account));
            if unblocked && waiting.needs.iter().all(|need| self.free(state, &need.account) >= need.amount) {
                self.serve(now, waiting, turn);
                continue;
            }
            if let Some(shortage) = self.final_shortage(now, &waiting) {
                self.refuse(waiting, shortage, turn);
                continue;
            }
            if unblocked {
                turn.records.extend(self.ask_for(now, &mut waiting));
            } else if waiting.attempts == 0 {
                // It cannot ask for anything before its turn, so a claim would only keep others waiting.
                waiting.claimed.clear();
            }
            blocked.extend(waiting.claimed.iter().cloned());
            self.line.push_back(waiting);
        }
        self.serve_requests(now, &blocked, turn);
        self.return_wanted(state, turn);
    }

    /// Commits all of `needs`, which the caller found to be free, or none.
    pub(super) fn commit_all(&mut self, state: &State, needs: &[Need]) -> bool {
        for (at, hold) in needs.iter().enumerate() {
            // INVARIANT: P1 (committed amounts were lent; checked again at the moment of spending)
            if self.free(state, &hold.account) < hold.amount {
                self.metrics.ledger_broken();
                tracing::error!(account = %hold.account, "hold exceeds the local allowance; refusing the call");
                self.uncommit(needs.get(..at).unwrap_or_default());
                return false;
            }
            self.commit(&hold.account, hold.amount);
        }
        true
    }

    pub(super) fn uncommit(&mut self, holds: &[Hold]) {
        holds.iter().for_each(|hold| self.commit(&hold.account, hold.amount.saturating_neg()));
    }

    /// Assigns committed amounts to a call. Returns the slices to request for later calls.
    pub(super) fn assign(&mut self, now: StateAt<'_>, call: CallId, holds: &[Hold]) -> Vec<AskPart> {
        // Permits are returned when the call ends, everything else when its completion is applied.
        let held = holds.iter().filter(|hold| !hold.account.limit.counts_permits()).cloned().collect();
        self.held.insert(call, held);
        holds.iter().filter_map(|hold| self.refill(now, hold)).collect()
    }

    fn serve(&mut self, now: StateAt<'_>, waiting: Waiting, turn: &mut Decisions) {
        if !self.commit_all(now.state, &waiting.needs) {
            return self.refuse(waiting, Shortage::Overloaded, turn);
        }
        let holds = waiting.needs;
        let refills = self.assign(now, waiting.call, &holds);
        turn.records.extend(ask(waiting.call, false, TimestampMs(0), refills));
        turn.answers.push((waiting.call, waiting.answer, Ok(holds)));
    }

    /// Returns why a call need not wait any longer, if so.
    fn final_shortage(&self, now: StateAt<'_>, waiting: &Waiting) -> Option<Shortage> {
        let late = now.at >= waiting.until || waiting.attempts >= ATTEMPTS_MAX;
        permanent_shortage(now.state, &waiting.needs)
            .or_else(|| late.then(|| self.shortage(now.state, &waiting.needs)))
    }

    /// Returns what a call lacked when its time was up.
    pub(super) fn shortage(&self, state: &State, needs: &[Need]) -> Shortage {
        let is_short = |need: &&Need| self.free(state, &need.account) < need.amount;
        // An account with enough left in the cluster's pool is not the reason that the call waits.
        let exhausted = needs.iter().filter(is_short).find(|need| exceeds_pool(need, state));
        let short = exhausted.or_else(|| needs.iter().find(is_short));
        let Some(need) = short.or(needs.first()) else { return Shortage::Overloaded };
        let (account, end) = (need.account.clone(), need.end);
        if account.limit.counts_permits() {
            Shortage::Concurrency { account, end }
        } else {
            Shortage::Unavailable { account, end }
        }
    }

    /// Returns to the cluster what calls in its queue wait for and no call here holds. Calls that wait here have no
    /// claim to it: if they were served first, two nodes could each keep what the other's calls wait for.
    fn return_wanted(&mut self, state: &State, turn: &mut Decisions) {
        #[cfg(feature = "mutants")]
        if crate::mutants::keeps_all() {
            return;
        }
        if state.ledger.waiters.is_empty() && self.line.is_empty() {
            return;
        }
        let mut wanted: BTreeSet<&AccountKey> = BTreeSet::new();
        for waiter in state.ledger.waiters.values() {
            if waiter.low_priority {
                wanted.extend(state.contended_by(waiter));
            } else {
                wanted.extend(waiter.parts.iter().map(|(account, _)| account));
            }
        }
        let mut parts = Vec::new();
        // An account with a requested slice is checked once the slice has arrived.
        for account in wanted.into_iter().filter(|account| !self.asked.contains(*account)).collect::<Vec<_>>()
        {
            let amount = self.uncommitted(state, account);
            if amount > 0 {
                self.commit(account, amount);
                parts.push(Return { account: account.clone(), amount });
            }
        }
        // After the limit on permits was lowered, the surplus is returned: permits have no period whose end would
        // remove it.
        let needed = self.line.iter().flat_map(|waiting| waiting.needs.iter().map(|need| &need.account));
        let standing: BTreeSet<AccountKey> =
            needed.filter(|account| account.limit.counts_permits()).cloned().collect();
        for account in standing {
            let amount = self.uncommitted(state, &account).min(excess(state, &account));
            if amount > 0 {
                self.commit(&account, amount);
                parts.push(Return { account, amount });
            }
        }
        turn.records.extend(returns(&parts));
    }
}

/// Returns why no waiting can meet `needs`, if so.
pub(crate) fn permanent_shortage(state: &State, needs: &[Need]) -> Option<Shortage> {
    // The cluster neither opens an account nor queues a call for a period that is over.
    if let Some(need) = needs.iter().find(|need| need.end <= state.log_time) {
        return Some(Shortage::PeriodOver { account: need.account.clone(), end: need.end });
    }
    let ledger = &state.ledger;
    for need in needs {
        let limit = limit_of_account(state, &need.account).map_or(0, |limit: Limit| limit.amount);
        let found = ledger.accounts.get(&need.account);
        let (account, end) = (need.account.clone(), need.end);
        let used_up = found.map_or(0, |account| account.posted);
        #[cfg(feature = "mutants")]
        let used_up = found.map_or(used_up, crate::mutants::used_up);
        if need.amount > limit.saturating_sub(used_up) {
            let permits = account.limit.counts_permits();
            return Some(if permits {
                Shortage::Concurrency { account, end }
            } else {
                Shortage::Exceeded { account, end }
            });
        }
        if found.is_none() && !ledger.has_capacity(&account, state.feature_level()) {
            return Some(Shortage::TooManyAccounts { account, end });
        }
    }
    None
}

/// Returns how much of a standing account is lent beyond its limit, over all nodes. For other accounts, see
/// `overdrawn.rs`.
fn excess(state: &State, account: &AccountKey) -> i128 {
    if !account.limit.counts_permits() {
        return 0;
    }
    let found = state.ledger.accounts.get(account).zip(limit_of_account(state, account));
    found.map_or(0, |(found, limit)| found.excess(limit.amount))
}

/// Whether a free permit should go back to the cluster, because others wait for it or because there are too many.
fn is_wanted_elsewhere(state: &State, node: NodeId, account: &AccountKey) -> bool {
    let elsewhere = |waiter: &Waiter| {
        !waiter.low_priority
            && waiter.node != node
            && waiter.parts.iter().any(|(wanted, _)| wanted == account)
    };
    state.ledger.waiters.values().any(elsewhere) || state.is_contended(account) || excess(state, account) > 0
}

/// Returns the tenant of a call, by its first account.
pub(super) fn tenant_of(needs: &[Need]) -> Option<&TenantId> {
    needs.first().map(|need| &need.account.tenant)
}

/// Returns the records that give back `parts`.
pub(crate) fn returns(parts: &[Return]) -> impl Iterator<Item = Record> {
    parts.chunks(limits::ASK_PARTS_MAX).map(|parts| Record::Return(parts.to_vec()))
}
