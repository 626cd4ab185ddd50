//! Requests the next period's slices in advance, so that a node partitioned by then still has an allowance and the
//! first calls of a period do not wait for the log.

use only1mcp_domain::ids::CallId;
use only1mcp_domain::ledger::{AccountKey, Limit, Period, limit_of_account};
use only1mcp_domain::limits;
use only1mcp_domain::time::TimestampMs;

use super::asking::{Slice, ask};
use super::table::{AllowanceTable, Decisions, Need, StateAt};

impl AllowanceTable {
    /// Asks once for each account that calls here used in its current period.
    pub(super) fn look_ahead(
        &mut self,
        now: StateAt<'_>,
        calendar: impl Fn(&Limit, TimestampMs) -> Option<Period>,
        turn: &mut Decisions,
    ) {
        // Periods that are over need no slices.
        self.slices.retain(|_, slice| slice.end > now.state.log_time);
        let due: Vec<(Need, Slice)> = self
            .slices
            .iter()
            .filter_map(|(key, slice)| self.next_need(now, key, slice, &calendar))
            .collect();
        let mut parts = Vec::with_capacity(due.len());
        for (need, slice) in due {
            self.slices.insert(need.account.clone(), slice);
            parts.push(self.ask_part(now.at, &need));
        }
        // The slices belong to no call, because none waits for them.
        let records = parts.chunks(limits::ASK_PARTS_MAX);
        let records = records.filter_map(|parts| ask(CallId([0; 16]), false, TimestampMs(0), parts.to_vec()));
        turn.records.extend(records);
    }

    /// Returns what to request of the period after that of `slice`, if it is time and not done yet.
    fn next_need(
        &self,
        now: StateAt<'_>,
        account: &AccountKey,
        slice: &Slice,
        calendar: impl Fn(&Limit, TimestampMs) -> Option<Period>,
    ) -> Option<(Need, Slice)> {
        let state = now.state;
        let soon = slice.end.since_ms(state.log_time) <= limits::PERIOD_AHEAD_MS_MAX;
        let next = AccountKey { start: slice.end, ..account.clone() };
        if !slice.used
            || !soon
            || self.slices.contains_key(&next)
            || !state.ledger.has_capacity(&next, state.feature_level())
        {
            return None;
        }
        let limit = limit_of_account(state, account).filter(|limit| limit.hard)?;
        // If a node's share does not suffice for one call, a node that dies must not take what another could use.
        let members = state.nodes.keys().filter(|node| state.is_member(**node)).count().max(1);
        let share = limit.amount / i128::try_from(members.saturating_mul(2)).ok()?;
        let period = calendar(&limit, slice.end)?;
        if share < slice.need || period.start != slice.end || period.lending_starts_at() > state.log_time {
            return None;
        }
        let need = Need { account: next, end: period.end, amount: slice.need };
        Some((need, Slice { asked_at: now.at, end: period.end, used: false, ..*slice }))
    }
}
