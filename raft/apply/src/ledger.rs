//! Applies activity to the ledger: posts charges, lends and takes back allowances, serves waiters, and forgets old
//! accounts.

use std::collections::BTreeMap;

use only1mcp_domain::activity::{Completion, Return};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::ledger::{AccountKey, Ask, Forfeit, ForfeitReason, LimitId, Posted, ReachedLevel};
use only1mcp_domain::limits;
use only1mcp_domain::model::Measure;
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::change::Change;
use crate::{activity_event as event, cost};

/// Posts the charges of a call. Returns the effect of each, for the cost record and for the events that follow the
/// completion's own.
pub(super) fn charge(change: &mut Change<'_>, node: NodeId, completion: &Completion) -> Vec<Posted> {
    let mut all = Vec::with_capacity(completion.charges.len());
    for charge in &completion.charges {
        let Some(posted) = change.state.post(node, charge) else { continue };
        change.touch(&charge.account);
        all.push(posted);
    }
    all.extend(super::earlier_usage::charge_unheld(change, node, completion));
    all
}

/// Appends an event for each overrun and each budget level that the postings caused.
pub(super) fn report_postings(
    change: &mut Change<'_>,
    node: NodeId,
    completion: &Completion,
    posted: &[Posted],
) {
    let is_undeclared = cost::undeclared_model(change.state, completion).is_some();
    for posted in posted {
        let every = change.state.feature_level() >= limits::RELEASE_7;
        // An amount beyond all that was lent is also beyond the hold.
        let beyond = if every { posted.beyond.max(posted.overrun) } else { posted.overrun };
        // Nothing was held for an undeclared model, even if this call happened to cost less than its hold.
        let is_money_budget = || {
            posted.account.limit.is_budget()
                && only1mcp_domain::ledger::limit_of_account(change.state, &posted.account)
                    .is_some_and(|limit| limit.measure == Measure::Cost)
        };
        if beyond > 0 || (is_undeclared && is_money_budget()) {
            let lent = every.then_some(posted.overrun);
            let event = event::overrun(change, node, completion, (&posted.account, beyond, lent));
            change.seal(&event);
            change.effect(Effect::Overrun { account: posted.account.clone(), amount: beyond });
        }
        report_levels(change, node, Some(completion), &posted.account, &posted.levels);
    }
}

/// Appends an event for each level that an account's use has reached. `completion` is the call that caused it, if there
/// was one.
fn report_levels(
    change: &mut Change<'_>,
    node: NodeId,
    completion: Option<&Completion>,
    account: &AccountKey,
    reached: &[ReachedLevel],
) {
    for reached in reached {
        let event = event::level(change, node, completion, account, reached);
        change.seal(&event);
        let ReachedLevel { level, posted, limit } = *reached;
        change.effect(Effect::BudgetLevel { account: account.clone(), level, posted, limit });
    }
}

/// Reports levels that were reached without a call: by what a lost or restarted node was lent, or by a lowered limit.
/// `posted` is the posted amount before the entry. A period that is over is reported only if something was posted to
/// it.
pub(super) fn report_new_levels(change: &mut Change<'_>, key: &AccountKey, posted: i128) {
    if !change.state.reports_every_level() {
        return;
    }
    let Some(account) = change.state.ledger.accounts.get(key) else { return };
    if account.end <= change.now() && account.posted <= posted {
        return;
    }
    let (node, reached) = (change.node(), change.state.take_new_levels(key));
    report_levels(change, node, None, key, &reached);
}

/// Stores a budget's measure in its account, which outlives the budget.
pub(super) fn keep_measure(change: &mut Change<'_>, key: &AccountKey) {
    if matches!(key.limit, LimitId::Budget(_))
        && change.state.feature_level() >= limits::release_35::AGENT_SESSIONS
        && let Some(limit) = only1mcp_domain::ledger::limit_of_account(change.state, key)
        && let Some(account) = change.state.ledger.accounts.get_mut(key)
    {
        account.measure = Some(limit.measure);
    }
}

pub(super) fn lend_or_queue(change: &mut Change<'_>, node: NodeId, ask: &Ask, ordinal: u32) {
    let changed = if ask.direct {
        let place = if ask.replaces && change.state.has_low_priority(ask) {
            let Some(place) = change.state.ledger.low_priority_place(node, ask.call) else { return };
            place
        } else {
            (change.log_index, ordinal)
        };
        let changed = change.state.wait_for(node, ask, place);
        change.touch_waiter(place);
        changed
    } else {
        // A slice must not take what this batch has returned for a waiter.
        if change.state.ledger.waiters.values().any(|waiter| waiter.low_priority) {
            serve_waiters(change);
        }
        change.state.lend(node, ask)
    };
    changed.iter().for_each(|key| change.touch(key));
    // Waiters are served after each record, so the next record sees what this one took.
    serve_waiters(change);
}

pub(super) fn return_allowances(change: &mut Change<'_>, node: NodeId, returned: &[Return]) {
    for Return { account, amount } in returned {
        if change.state.return_allowance(node, account, *amount) {
            change.touch(account);
        }
    }
}

/// Frees the permits of the node's earlier process. That process is fenced, so no response of a call that it still runs
/// can leave.
pub(super) fn free_permits(change: &mut Change<'_>, node: NodeId) {
    for key in change.state.free_permits(node) {
        change.touch(&key);
    }
}

/// Settles what was lent to a restarted node: it is returned if the journal was complete, and otherwise posted in full.
/// INVARIANT: P1 (a node with an incomplete journal may have spent all of it)
pub(super) fn settle_restart(change: &mut Change<'_>, node: NodeId, complete: bool) -> Vec<Forfeit> {
    if complete {
        for key in change.state.return_all_allowances(node) {
            change.touch(&key);
        }
        return Vec::new();
    }
    let keys = change.state.lent_to(node);
    keys.iter().for_each(|key| change.touch(key));
    let forfeits = change.state.forfeit_all(node, ForfeitReason::UnattributedRestart);
    if !forfeits.is_empty() {
        cost::record_forfeits(change, node, &forfeits, change.next_audit_index());
    }
    forfeits
}

/// Posts in full what a removed node was lent, in the entry that removes it.
pub(super) fn forfeit_of_removed(change: &mut Change<'_>, node: NodeId, report: Report) -> Report {
    change.state.lent_to(node).iter().for_each(|key| change.touch(key));
    let forfeits = change.state.forfeit_all(node, ForfeitReason::NodeRemoved);
    change.remove_settled(node);
    report_forfeits(change, node, report, &forfeits)
}

/// Writes the cost records of forfeited amounts and adds their sum for each measure to the report.
pub(super) fn report_forfeits(
    change: &mut Change<'_>,
    node: NodeId,
    report: Report,
    forfeits: &[Forfeit],
) -> Report {
    // The command's own event is appended next, with no other event in between.
    cost::record_forfeits(change, node, forfeits, change.next_audit_index());
    let mut sums: BTreeMap<Measure, i128> = BTreeMap::new();
    for forfeit in forfeits {
        change.touch(&forfeit.account);
        if let Some(limit) = only1mcp_domain::ledger::limit_of_account(change.state, &forfeit.account) {
            let sum = sums.entry(limit.measure).or_default();
            *sum = sum.saturating_add(forfeit.amount);
        }
    }
    sums.iter().fold(report, |report, (measure, sum)| {
        report.detail(&format!("posted_in_full_{}", measure.text()), sum.to_string())
    })
}

/// Records that the node has no open call that was admitted before `at`. The time never goes back.
pub(super) fn set_settled_through(change: &mut Change<'_>, node: NodeId, at: TimestampMs) {
    let before = change.state.ledger.settled_through.get(&node).copied().unwrap_or_default();
    // The report may be from before a rewind.
    let is_ahead = at.since_ms(change.now()) > limits::CLOCK_AGREEMENT_MS;
    if at > before && (!is_ahead || change.state.clock.rewinds.is_empty()) {
        change.put_settled(node, at);
    }
}

/// Serves waiting calls, after any change that may have freed an amount.
pub(super) fn serve_waiters(change: &mut Change<'_>) {
    #[cfg(feature = "mutants")]
    reclaim_silent(change);
    if change.state.ledger.waiters.is_empty() {
        return;
    }
    let (changed, removed) = change.state.serve_waiters();
    changed.iter().for_each(|key| change.touch(key));
    removed.into_iter().for_each(|place| change.touch_waiter(place));
}

#[cfg(feature = "mutants")]
fn reclaim_silent(change: &mut Change<'_>) {
    const TTL_MS: u64 = 2_000;
    if !only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::TtlReclaim) {
        return;
    }
    let now = change.now();
    let silent = change.state.clocks.iter().filter(|(_, at)| at.plus_ms(TTL_MS) < now);
    let silent: Vec<NodeId> = silent.map(|(node, _)| *node).collect();
    for key in
        silent.into_iter().flat_map(|node| change.state.return_all_allowances(node)).collect::<Vec<_>>()
    {
        change.touch(&key);
    }
}

/// Forgets accounts that are old enough, a bounded number for each entry.
pub(super) fn forget_accounts(change: &mut Change<'_>) {
    let times = (change.state.horizon(), change.state.return_limit());
    for _ in 0..limits::FORGET_PER_ENTRY_MAX {
        let state = &*change.state;
        let members: Vec<NodeId> =
            state.nodes.keys().copied().filter(|node| state.is_member(*node)).collect();
        let Some(key) = state.ledger.forgettable(times, state.feature_level(), &members) else { break };
        change.state.ledger.unset_account(&key);
        change.touch(&key);
    }
}
