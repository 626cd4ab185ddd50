//! Requests allowances from the cluster: slices of accounts, and the exact needs of a call that slices could not cover.

use std::collections::BTreeSet;

use only1mcp_domain::State;
use only1mcp_domain::activity::Record;
use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_domain::ledger::{AccountKey, Ask, AskPart, LimitId, Waiter, limit_of_account};
use only1mcp_domain::limits;
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Duration, Instant};

use super::table::{AllowanceTable, Need, StateAt, Waiting, exceeds_pool, tenant_of};
use super::unneeded::is_large;

/// How often the request for one call is repeated after another call took what was lent for it.
pub(super) const ATTEMPTS_MAX: u32 = 16;
/// The first requests for a call name only what it lacks, because a request in the cluster's queue stops all calls on its
/// accounts, on every node. Later ones name all its accounts, so that it cannot keep losing one while it gets another.
const NARROW_ATTEMPTS: u32 = 3;
/// A slice that lasted less than this doubles the size of the next. One that lasted more than ten times this halves it.
const HORIZON: Duration = Duration::from_secs(1);
/// The first slice of an account is this many times what a call needs.
/// [`WANT_MAX`] bounds every slice in the same way.
const WANT_MIN: i128 = 16;
/// The same if that would be a large amount, as for most requests to models.
const LARGE_WANT_MIN: i128 = 2;
const WANT_MAX: i128 = 16 * 1_024;

/// How large the next slice should be.
#[derive(Clone, Copy)]
pub(super) struct Slice {
    pub(super) want: i128,
    pub(super) asked_at: Instant,
    /// What the last call needed of the account.
    pub(super) need: i128,
    /// End of the account's period.
    pub(super) end: TimestampMs,
    /// Whether a call here has used the slice.
    pub(super) used: bool,
}

impl AllowanceTable {
    /// Returns the request for the next slice of an account before the current one is used up.
    pub(super) fn refill(&mut self, now: StateAt<'_>, need: &Need) -> Option<AskPart> {
        let slice = self.slices.get_mut(&need.account)?;
        if !slice.used {
            // The slice was requested before its period began, so the time of the request does not show how long it
            // lasts.
            (slice.used, slice.asked_at) = (true, now.at);
            let renew_at = TimestampMs(slice.end.0.saturating_sub(limits::PERIOD_AHEAD_MS_MAX));
            schedule(&mut self.due, renew_at, &need.account);
        }
        let want = slice.want;
        if self.free(now.state, &need.account) >= want / 4
            || self.asked.contains(&need.account)
            || now.state.is_contended(&need.account)
        {
            return None;
        }
        let limit = limit_of_account(now.state, &need.account)?;
        let available = now.state.ledger.accounts.get(&need.account)?.available(limit.amount);
        // When little is left, a slice could sit unused on one node, so each call makes its own request.
        (available >= want.max(need.amount)).then(|| self.ask_part(now, need))
    }

    pub(super) fn ask_part(&mut self, StateAt { state, at: now }: StateAt<'_>, need: &Need) -> AskPart {
        let is_large = is_large(state, &need.account, need.amount.saturating_mul(WANT_MIN));
        let least = need.amount.saturating_mul(if is_large { LARGE_WANT_MIN } else { WANT_MIN });
        let most = need.amount.saturating_mul(WANT_MAX);
        let first = Slice { want: least, asked_at: now, need: need.amount, end: need.end, used: false };
        let slice = self.slices.entry(need.account.clone()).or_insert(first);
        slice.need = need.amount;
        let lasted = now.saturating_duration_since(slice.asked_at);
        if lasted > HORIZON * 10 {
            slice.want /= 2;
        } else if lasted < HORIZON && slice.asked_at < now {
            slice.want = slice.want.saturating_mul(2);
        }
        slice.want = slice.want.clamp(least, most.max(least));
        slice.asked_at = now;
        schedule(&mut self.due, slice.end, &need.account);
        self.asked.insert(need.account.clone());
        AskPart { account: need.account.clone(), end: need.end, need: need.amount, want: slice.want }
    }

    /// Asks for what a waiting call lacks: first for slices, and then in the cluster's queue. Updates its claims.
    pub(super) fn ask_for(&mut self, now: StateAt<'_>, waiting: &mut Waiting) -> Option<Record> {
        let state = now.state;
        let waits = |waiter: &Waiter| waiter.call == waiting.call;
        if self.direct.contains_key(&waiting.call) || state.ledger.waiters.values().any(waits) {
            return None;
        }
        let is_short = |need: &&Need| self.free(state, &need.account) < need.amount;
        let short: Vec<Need> = waiting.needs.iter().filter(is_short).cloned().collect();
        let is_narrow = waiting.attempts < NARROW_ATTEMPTS;
        waiting.claimed = accounts_of(if is_narrow { &short } else { &waiting.needs });
        if waiting.claimed.iter().any(|account| self.asked.contains(account)) {
            return None;
        }
        if !waiting.sliced {
            waiting.sliced = true;
            let parts = short.iter().map(|need| self.ask_part(now, need)).collect();
            return ask(waiting.call, false, TimestampMs(0), parts);
        }
        let tenant = tenant_of(&waiting.needs)?;
        if !self.may_ask_directly(state, tenant) || waiting.attempts >= ATTEMPTS_MAX {
            return None;
        }
        waiting.attempts += 1;
        self.direct.insert(waiting.call, tenant.clone());
        if is_narrow {
            let asked = most_scarce(state, short);
            waiting.claimed = accounts_of(&asked);
            return ask(waiting.call, true, waiting.until_log, asked.iter().map(exact_part).collect());
        }
        // If only permits are lacking, only they are requested: the other nodes need not return what they have of the
        // call's other accounts, and the call keeps its own. That cannot make two calls wait for each other, because a
        // call that lacks anything else asks for everything.
        let permits_only = !short.is_empty() && short.iter().all(|need| need.account.limit.counts_permits());
        let asked = if permits_only { &short } else { &waiting.needs };
        ask(waiting.call, true, waiting.until_log, asked.iter().map(exact_part).collect())
    }

    /// Whether one more call may enter the cluster's queue, given the calls of this node and of the tenant there.
    /// INVARIANT: P7
    fn may_ask_directly(&self, state: &State, tenant: &TenantId) -> bool {
        let is_of_tenant =
            |waiter: &Waiter| waiter.parts.first().is_some_and(|(account, _)| account.tenant == *tenant);
        let mine =
            state.ledger.waiters.values().filter(|waiter| waiter.node == self.node && !waiter.low_priority);
        let (all, of_tenant) = mine.fold((0, 0), |(all, of_tenant), waiter| {
            (all + 1, of_tenant + usize::from(is_of_tenant(waiter)))
        });
        let asked_of_tenant = self.direct.values().filter(|asked| *asked == tenant).count();
        may_ask(self.direct.len() + all, asked_of_tenant + of_tenant)
    }
}

pub(super) fn exact_part(need: &Need) -> AskPart {
    AskPart { account: need.account.clone(), end: need.end, need: need.amount, want: need.amount }
}

fn accounts_of(needs: &[Need]) -> Vec<AccountKey> {
    needs.iter().map(|need| need.account.clone()).collect()
}

/// Returns the needs that the cluster cannot meet at once, or all of `short` if there are none. Permits come last: every
/// call of the tenant needs one, and they are free again sooner.
fn most_scarce(state: &State, short: Vec<Need>) -> Vec<Need> {
    let is_scarce = |need: &&Need| !need.account.limit.counts_permits() && exceeds_pool(need, state);
    let scarce: Vec<Need> = short.iter().filter(is_scarce).cloned().collect();
    if scarce.is_empty() { short } else { scarce }
}

/// INVARIANT: P7
pub(super) fn may_ask(of_node: usize, of_tenant: usize) -> bool {
    of_node < limits::WAITERS_PER_NODE_MAX && of_tenant < limits::WAITERS_PER_TENANT_AND_NODE_MAX
}

pub(super) fn ask(call: CallId, direct: bool, until: TimestampMs, parts: Vec<AskPart>) -> Option<Record> {
    (!parts.is_empty()).then(|| {
        Record::Ask(Box::new(Ask { call, direct, until, parts, low_priority: false, replaces: false }))
    })
}

/// The period of a run never ends, so its slice is due at once, and again until the run is deleted.
fn schedule(due: &mut BTreeSet<(TimestampMs, AccountKey)>, at: TimestampMs, account: &AccountKey) {
    let is_run = matches!(account.limit, LimitId::Run(_));
    due.insert((if is_run { TimestampMs(0) } else { at }, account.clone()));
}
