//! The queue of requests to models, which can wait for minutes and never block a tool call.
//!
//! Requests that wait for the same accounts are served in order of arrival. Only the first of them is in the cluster's
//! queue, so nodes take turns and proposals do not grow with the number of requests.
//!
//! When it is a request's turn, its needs are *reserved* and its task is woken. The task decides and plans again, and
//! exchanges the reservation for its holds. INVARIANT: P1, P4

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::activity::{Hold, Record};
use only1mcp_domain::ids::{CallId, NodeId, TenantId};
use only1mcp_domain::ledger::{AccountKey, Ask, AskPart, Waiter, limit_of_account};
use only1mcp_domain::limits;
use only1mcp_domain::time::TimestampMs;
use tokio::sync::Notify;

use super::asking::exact_part;
use super::table::{AllowanceTable, Decisions, Need, Shortage, StateAt, permanent_shortage, tenant_of};

/// How long a place in the cluster's queue lasts without renewal, so that a failed node loses it.
const LEASE_MS: u64 = 6_000;
/// Asks for one plan, in case the cluster ignores them.
const ASKS_MAX: u32 = 3;
/// Requests of one node, and of one tenant on it, in the cluster's queue. Further ones wait on the node. INVARIANT: P7
const PLACES_MAX: usize = 256;
const PLACES_PER_TENANT_MAX: usize = 128;

#[derive(Default)]
pub(super) struct RequestQueue {
    line: Vec<Request>,
    /// Requests whose latest direct ask is not applied yet.
    pub(super) in_flight: BTreeSet<CallId>,
}

impl RequestQueue {
    pub(super) fn is_empty(&self) -> bool {
        self.line.is_empty()
    }

    fn position(&self, call: CallId) -> Option<usize> {
        self.line.iter().position(|request| request.call == call)
    }

    /// INVARIANT: P7
    fn has_place(&self, tenant: Option<&TenantId>) -> bool {
        let of_tenant = self.line.iter().filter(|request| tenant_of(&request.needs) == tenant);
        self.line.len() < limits::LINE_MAX && of_tenant.count() < limits::LINE_PER_TENANT_MAX
    }
}

struct Request {
    call: CallId,
    needs: Vec<Need>,
    /// Units: log time.
    planned_at: TimestampMs,
    stage: Stage,
    /// Asks that were sent for this plan.
    asks: u32,
    /// Whether it entered the cluster's queue. Once it is no longer there, it has had its turn.
    has_entered: bool,
    wake: Arc<Notify>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// An earlier request on this node waits for the same accounts.
    Behind,
    First,
    /// Its needs can no longer be met, and its task was woken to plan again.
    Outdated,
    Reserved,
}

/// The accounts that each earlier request waits for. A later one stays behind it only if it needs all of them, because
/// it would otherwise wait for somebody else's budget.
#[derive(Default)]
struct Claims(BTreeMap<AccountKey, Vec<Vec<AccountKey>>>);

impl Claims {
    fn add(&mut self, needs: &[&Need]) {
        let accounts: Vec<AccountKey> = needs.iter().map(|need| need.account.clone()).collect();
        // The account of one subject is in the fewest other claims.
        if let Some(key) = accounts.iter().max_by_key(|account| account.subject.len()).cloned() {
            self.0.entry(key).or_default().push(accounts);
        }
    }

    fn block(&self, needs: &[Need]) -> bool {
        let is_needed = |account: &AccountKey| needs.iter().any(|need| need.account == *account);
        let mut claims = needs.iter().filter_map(|need| self.0.get(&need.account)).flatten();
        claims.any(|claim| claim.iter().all(is_needed))
    }
}

/// This node's places in the cluster's queue, by tenant.
#[derive(Default)]
struct Places(BTreeMap<Option<TenantId>, usize>);

impl Places {
    fn take(&mut self, request: &Request) -> bool {
        let all: usize = self.0.values().sum();
        let of_tenant = self.0.entry(tenant_of(&request.needs).cloned()).or_default();
        let is_free = all < PLACES_MAX && *of_tenant < PLACES_PER_TENANT_MAX;
        *of_tenant += usize::from(is_free);
        is_free
    }
}

impl AllowanceTable {
    /// Holds `needs` if it is the request's turn. Otherwise it is queued, or keeps its position with these needs.
    pub(super) fn hold_request(
        &mut self,
        now: StateAt<'_>,
        (call, planned_at): (CallId, TimestampMs),
        needs: Vec<Need>,
        turn: &mut Decisions,
    ) -> Result<Vec<Hold>, Shortage> {
        if let Some(shortage) = outdated(now.state, &needs) {
            return Err(shortage);
        }
        let (at, mut request) = match self.requests.position(call) {
            Some(at) => (at, self.requests.line.remove(at)),
            None if self.requests.has_place(tenant_of(&needs)) => {
                let (needs, stage, wake) = (Vec::new(), Stage::First, Arc::default());
                (
                    self.requests.line.len(),
                    Request { call, needs, planned_at, stage, asks: 0, has_entered: false, wake },
                )
            }
            None => return Err(Shortage::Overloaded),
        };
        let before = request.stage;
        self.end_reservation(&request);
        (request.needs, request.planned_at, request.asks) = (needs, planned_at, 0);
        if before != Stage::Behind {
            request.stage = Stage::First;
        }
        if before == Stage::Reserved {
            self.reserve(now, &mut request, turn);
        }
        self.requests.line.insert(at, request);
        if before != Stage::Behind {
            self.serve_queue(now, turn);
        }
        let request = self.requests.line.get(at).ok_or(Shortage::Overloaded)?;
        if request.stage != Stage::Reserved {
            return Err(self.shortage(now.state, &request.needs));
        }
        let holds = self.requests.line.remove(at).needs;
        let refills = self.assign(now, call, &holds);
        if !refills.is_empty() {
            turn.records.push(record(slices(call, refills)));
        }
        Ok(holds)
    }

    pub(super) fn remove_request(&mut self, now: StateAt<'_>, call: CallId, turn: &mut Decisions) {
        let Some(at) = self.requests.position(call) else { return };
        let request = self.requests.line.remove(at);
        self.end_reservation(&request);
        self.serve_queue(now, turn);
    }

    pub(super) fn queued(&self, call: CallId) -> Option<Arc<Notify>> {
        Some(self.requests.line.get(self.requests.position(call)?)?.wake.clone())
    }

    /// Reserves what the cluster's queue has lent for requests, before other calls can take it.
    pub(super) fn reserve_granted(&mut self, now: StateAt<'_>, turn: &mut Decisions) {
        if self.requests.is_empty() {
            return;
        }
        let waiters = waiters_of(now.state, self.node);
        let mut line = std::mem::take(&mut self.requests.line);
        for request in line.iter_mut().filter(|request| request.has_entered) {
            if request.stage != Stage::Reserved && !waiters.contains_key(&request.call) {
                self.reserve(now, request, turn);
                request.has_entered = self.requests.in_flight.contains(&request.call);
            }
        }
        self.requests.line = line;
    }

    /// Serves the requests in their order. Tool calls on this node wait for the `blocked` accounts.
    pub(super) fn serve_requests(
        &mut self,
        now: StateAt<'_>,
        blocked: &BTreeSet<AccountKey>,
        turn: &mut Decisions,
    ) {
        let state = now.state;
        if self.requests.is_empty() && state.ledger.waiters.is_empty() {
            return;
        }
        let mut waiters = waiters_of(state, self.node);
        let contended = state.ledger.waiters.values().flat_map(|waiter| state.contended_by(waiter));
        let contended: BTreeSet<&AccountKey> = contended.chain(blocked).collect();
        let (mut claims, mut places) = (Claims::default(), Places::default());
        let mut line = std::mem::take(&mut self.requests.line);
        for request in line.iter().filter(|request| request.has_entered) {
            places.take(request);
        }
        for request in line.iter_mut().filter(|request| request.stage != Stage::Reserved) {
            let waiter = waiters.remove(&request.call);
            if request.stage != Stage::Outdated {
                if !request.has_entered && claims.block(&request.needs) {
                    request.stage = Stage::Behind;
                    continue;
                }
                request.stage = Stage::First;
                if outdated(state, &request.needs).is_some() {
                    request.stage = Stage::Outdated;
                    request.wake.notify_one();
                }
            }
            let is_contended = |need: &Need| contended.contains(&need.account);
            if waiter.is_none() && !request.needs.iter().any(is_contended) && self.reserve(now, request, turn)
            {
                continue;
            }
            let short = self.short_of(state, &request.needs);
            let is_scarce = |need: &&Need| {
                is_contended(need) || (short.contains(need) && state.pool_lacks(&need.account, need.amount))
            };
            let scarce: Vec<&Need> = request.needs.iter().filter(is_scarce).collect();
            let wants_slices = scarce.is_empty() && request.asks == 0;
            claims.add(if scarce.is_empty() { &short } else { &scarce });
            let is_asking = self.requests.in_flight.contains(&request.call)
                || (scarce.is_empty() && short.iter().any(|need| self.asked.contains(&need.account)));
            if is_asking || request.stage == Stage::Outdated || request.asks >= ASKS_MAX {
                continue;
            }
            let ask = match waiter {
                Some(waiter) => request.renewal(waiter),
                None if wants_slices => {
                    let parts = short.iter().map(|need| self.ask_part(now, need)).collect();
                    Some(slices(request.call, parts))
                }
                None => request.entry(state).filter(|_| places.take(request)),
            };
            let Some(ask) = ask else { continue };
            request.asks += 1;
            if ask.direct {
                request.has_entered = true;
                self.requests.in_flight.insert(request.call);
            }
            turn.records.push(record(ask));
        }
        self.requests.line = line;
        // No request waits for these places anymore.
        for (call, _) in waiters.into_iter().filter(|(_, waiter)| waiter.low_priority) {
            if self.requests.in_flight.insert(call) {
                turn.records.push(record(Ask { direct: true, replaces: true, ..slices(call, Vec::new()) }));
            }
        }
    }

    fn short_of<'a>(&self, state: &State, needs: &'a [Need]) -> Vec<&'a Need> {
        needs.iter().filter(|need| self.free(state, &need.account) < need.amount).collect()
    }

    fn reserve(&mut self, now: StateAt<'_>, request: &mut Request, turn: &mut Decisions) -> bool {
        self.return_overdrawn_of(now.state, &request.needs, turn);
        let fits =
            self.short_of(now.state, &request.needs).is_empty() && self.commit_all(now.state, &request.needs);
        if fits {
            request.stage = Stage::Reserved;
            request.wake.notify_one();
        }
        fits
    }

    fn end_reservation(&mut self, request: &Request) {
        if request.stage == Stage::Reserved {
            self.uncommit(&request.needs);
        }
    }
}

impl Request {
    fn direct(&self) -> Ask {
        let (until, parts) = (self.planned_at.plus_ms(LEASE_MS), self.needs.iter().map(exact_part).collect());
        Ask { call: self.call, direct: true, until, parts, low_priority: true, replaces: false }
    }

    /// Returns the ask for a place in the cluster's queue.
    fn entry(&self, state: &State) -> Option<Ask> {
        (!state.ledger.is_queue_full(true)).then(|| self.direct())
    }

    /// Returns the update of its waiter, if its needs have changed or half of the lease is over.
    fn renewal(&self, waiter: &Waiter) -> Option<Ask> {
        let parts = waiter.parts.iter().map(|(account, amount)| (account, *amount));
        let is_current = parts.eq(self.needs.iter().map(|need| (&need.account, need.amount)))
            && waiter.until > self.planned_at.plus_ms(LEASE_MS / 2);
        (waiter.low_priority && !is_current).then(|| Ask { replaces: true, ..self.direct() })
    }
}

/// Returns why `needs` cannot be met as they were planned, if so.
fn outdated(state: &State, needs: &[Need]) -> Option<Shortage> {
    let is_lifted = |need: &&Need| limit_of_account(state, &need.account).is_none_or(|limit| !limit.hard);
    let lifted = needs.iter().find(is_lifted);
    let lifted = lifted.map(|need| Shortage::Exceeded { account: need.account.clone(), end: need.end });
    lifted.or_else(|| permanent_shortage(state, needs))
}

fn waiters_of(state: &State, node: NodeId) -> BTreeMap<CallId, &Waiter> {
    state
        .ledger
        .waiters
        .values()
        .filter(|waiter| waiter.node == node)
        .map(|waiter| (waiter.call, waiter))
        .collect()
}

fn slices(call: CallId, parts: Vec<AskPart>) -> Ask {
    Ask { call, direct: false, until: TimestampMs(0), parts, low_priority: true, replaces: false }
}

fn record(ask: Ask) -> Record {
    Record::Ask(Box::new(ask))
}
