//! Requests the next period's slices in advance, so that a node partitioned by then still has an allowance and the
//! first calls of a period do not wait for the log. Drops the slices of periods that are over, and of deleted runs.

use only1mcp_domain::State;
use only1mcp_domain::ids::CallId;
use only1mcp_domain::ledger::{AccountKey, Limit, LimitId, Period, limit_of_account};
use only1mcp_domain::limits;
use only1mcp_domain::time::TimestampMs;

use super::asking::{Slice, ask};
use super::table::{AllowanceTable, Decisions, Need, StateAt};
use super::unneeded::is_large;

/// Slices that one round renews or drops. There is a round a second, which spreads the work at the end of an hour.
pub(super) const DUE_PER_ROUND_MAX: usize = 4_096;

/// Returns when to look again whether a run was deleted. Times are rounded, so that each run is queued once.
fn next_check(now: TimestampMs) -> TimestampMs {
    TimestampMs(now.0 - now.0 % limits::ENDED_RUN_AGE_MS).plus_ms(limits::ENDED_RUN_AGE_MS)
}

impl AllowanceTable {
    /// Asks once for each account that calls here used in its current period.
    pub(super) fn look_ahead(
        &mut self,
        now: StateAt<'_>,
        calendar: impl Fn(&Limit, TimestampMs) -> Option<Period>,
        turn: &mut Decisions,
    ) {
        let (state, mut parts, mut ended) = (now.state, Vec::new(), Vec::new());
        for _ in 0..DUE_PER_ROUND_MAX {
            let Some((account, slice)) = self.take_due(state.log_time) else { break };
            let Some(slice) = slice else { continue };
            if matches!(account.limit, LimitId::Run(_)) {
                match limit_of_account(state, &account) {
                    Some(_) => drop(self.due.insert((next_check(state.log_time), account))),
                    None => drop(self.slices.remove(&account)),
                }
                continue;
            }
            if slice.end <= state.log_time {
                self.slices.remove(&account);
                ended.push((account, slice.end));
                continue;
            }
            let Some(period) = self.next_period(state, &account, &slice, &calendar) else { continue };
            if period.lending_starts_at() > state.log_time {
                self.due.insert((period.lending_starts_at(), account));
                continue;
            }
            let account = AccountKey { start: period.start, ..account };
            let renewed = Slice { asked_at: now.at, end: period.end, used: false, ..slice };
            self.slices.insert(account.clone(), renewed);
            parts.push(self.ask_part(now, &Need { account, end: period.end, amount: slice.need }));
        }
        // The slices belong to no call, because none waits for them.
        let records = parts.chunks(limits::ASK_PARTS_MAX);
        let records = records.filter_map(|parts| ask(CallId([0; 16]), false, TimestampMs(0), parts.to_vec()));
        turn.records.extend(records);
        self.return_behind_long_call(state, ended, turn);
    }

    /// Removes the next account that is due, and returns it with its slice unless that was recalled.
    fn take_due(&mut self, now: TimestampMs) -> Option<(AccountKey, Option<Slice>)> {
        self.due.first().filter(|(at, _)| *at <= now)?;
        let (_, account) = self.due.pop_first()?;
        let slice = self.slices.get(&account).copied();
        Some((account, slice))
    }

    /// Returns the period after that of `slice`, if a slice of it should be requested and was not yet.
    fn next_period(
        &self,
        state: &State,
        account: &AccountKey,
        slice: &Slice,
        calendar: impl Fn(&Limit, TimestampMs) -> Option<Period>,
    ) -> Option<Period> {
        let next = AccountKey { start: slice.end, ..account.clone() };
        if !slice.used
            || is_large(state, account, slice.want.max(slice.need))
            || self.slices.contains_key(&next)
            || !state.ledger.has_capacity(&next, state.feature_level())
        {
            return None;
        }
        let limit = limit_of_account(state, account).filter(|limit| limit.hard)?;
        // If a node's share does not suffice for one call, a node that dies must not take what another could use.
        let members = state.nodes.keys().filter(|node| state.is_member(**node)).count().max(1);
        let share = limit.amount / i128::try_from(members.saturating_mul(2)).ok()?;
        calendar(&limit, slice.end).filter(|period| share >= slice.need && period.start == slice.end)
    }

    /// While a long call is open, this node reports no later period as settled, and the ledger keeps every closed account
    /// of which the node has an allowance. So the rest of those allowances is returned.
    fn return_behind_long_call(
        &mut self,
        state: &State,
        ended: Vec<(AccountKey, TimestampMs)>,
        turn: &mut Decisions,
    ) {
        if ended.is_empty() {
            return;
        }
        let Some(oldest) = self.calls.values().copied().min() else { return };
        let behind = ended.into_iter().filter(|(_, end)| end.since_ms(oldest) > limits::SHORT_ACCOUNT_AGE_MS);
        let accounts: Vec<AccountKey> = behind.map(|(account, _)| account).collect();
        turn.records.extend(self.return_all(state, &accounts));
    }
}
