//! Runs all invariants that are checked entry by entry.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::State;
use only1mcp_domain::command::Entry;
use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::ids::NodeId;

use super::{
    conservation, cost_records, exposure, fencing, lending, log_time, node_holds, periods, phantom_refusals,
    raised_bounds, revoked_in_flight, stranding,
};
use crate::coincidences;
use crate::history::{Step, replay};

/// The result of replaying the log.
pub struct ReplayResult {
    pub state: State,
    /// Violated invariants, each at its first entry.
    pub broken: Vec<(&'static str, String)>,
    pub usage: Usage,
    pub cost_records: Vec<CostRecord>,
    /// Rare situations that occurred, by kind.
    pub coincidences: BTreeMap<&'static str, u64>,
}

/// How often the world used each feature of the ledger.
#[derive(Debug, Default)]
pub struct Usage {
    pub lent: u64,
    pub waited: u64,
    pub returned: u64,
    pub forfeited: u64,
    pub lowered_below_what_was_taken: u64,
    pub periods: u64,
}

/// Replays the log and checks every entry. `cut_off_at` returns the nodes that were cut off when the entry of an index
/// was committed.
pub fn check_entries(entries: &[(u64, Entry)], cut_off_at: impl Fn(u64) -> BTreeSet<NodeId>) -> ReplayResult {
    let mut broken: Vec<(&'static str, String)> = Vec::new();
    let (mut local, mut fencing, mut periods) =
        (node_holds::NodeHolds::default(), fencing::Fencing::default(), periods::Periods::default());
    let mut log_time = log_time::LogTime::default();
    let mut exposure = exposure::Exposure::default();
    let mut phantom = phantom_refusals::PhantomRefusals::default();
    let (mut usage, mut coincidences) = (Usage::default(), BTreeMap::new());
    let mut produced = Vec::new();
    let state = replay(entries, |step| {
        produced.extend(cost_records::produced(step).cloned());
        usage.count(step);
        coincidences::count_in_step(step, &cut_off_at(step.index), &mut coincidences);
        let checks = [
            ("P1 escrow and lending", lending::check(step)),
            ("P1 conservation", conservation::check(step)),
            ("P1 stranding", stranding::check(step)),
            ("P1 local", local.check(step)),
            ("P3 fencing", fencing.check(step)),
            ("P1 periods", periods.check(step)),
            ("P1 phantom refusals", phantom.check(step)),
            ("P1 cost records", cost_records::check(step)),
            ("P1 raised bounds", raised_bounds::check(step)),
            ("log time", log_time.check(step)),
            ("P4 revoked in flight", revoked_in_flight::check(step)),
            ("P9 flow rules", exposure.check(step)),
        ];
        for (name, result) in checks {
            if let Err(what) = result
                && broken.iter().all(|(reported, _)| *reported != name)
            {
                broken.push((name, format!("entry {}: {what}", step.index)));
            }
        }
    });
    for record in &mut produced {
        record.log_time = state.clock.rewinds.corrected(record.audit_index, record.log_time);
    }
    if !state.clock.rewinds.is_empty() {
        coincidences.insert("log time returned", 1);
    }
    ReplayResult { state, broken, usage, cost_records: produced, coincidences }
}

impl Usage {
    fn count(&mut self, step: &Step<'_>) {
        let more = |count: &mut u64, by: usize| *count = count.saturating_add(u64::try_from(by).unwrap_or(0));
        let (before, after) = (&step.before.ledger, &step.after.ledger);
        more(&mut self.periods, after.accounts.len().saturating_sub(before.accounts.len()));
        more(
            &mut self.waited,
            after.waiters.keys().filter(|place| !before.waiters.contains_key(*place)).count(),
        );
        for (key, before, after) in step.changed() {
            more(&mut self.lent, usize::from(after.outstanding() > before.outstanding()));
            let (charged, returned) = step.charged_and_returned(key);
            more(&mut self.returned, usize::from(returned > 0));
            let rest = after.posted.saturating_sub(before.posted).saturating_sub(charged);
            more(&mut self.forfeited, usize::from(rest > 0));
        }
        if let only1mcp_domain::command::Command::Record(
            only1mcp_domain::command::RecordCommand::PutBudget { budget, .. },
        ) = &step.entry.command
        {
            let own = after.accounts.iter().filter(|(key, account)| {
                key.tenant == budget.tenant
                    && key.limit == only1mcp_domain::ledger::LimitId::Budget(budget.id.clone())
                    && account.taken() > budget.amount
            });
            more(&mut self.lowered_below_what_was_taken, own.count());
        }
    }
}

impl std::fmt::Display for Usage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "accounts {}, lent {}, waited {}, returned {}, forfeited {}, lowered below what was taken {}",
            self.periods,
            self.lent,
            self.waited,
            self.returned,
            self.forfeited,
            self.lowered_below_what_was_taken
        )
    }
}
