//! Rare situations that only chance creates. They are counted by kind, as faults are, so that a run shows which of them
//! it covered.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::ledger::{Account, LimitId};
use only1mcp_domain::{Outcome, Rejection};

use crate::history::Step;

pub const PAUSED: &str = "call paused between check and dispatch";
pub const APART: &str = "what is left spent while a node was cut off";
pub const RAISED: &str = "feature level raised while faults struck";
pub const OLD_COSTS_READ: &str = "old cost records read after a start";
const LOWERED: &str = "limit lowered while a node cut off had some of it";
const TURNED: &str = "period over while a node cut off had some of it";
const TWICE: &str = "batch came twice";
const OVERTAKEN: &str = "batch came behind a later one";
const OVERRUN: &str = "use beyond all that was lent";

/// Which nodes were cut off from all others, and when.
#[derive(Debug, Default)]
pub struct Partitions {
    cut: BTreeSet<(u64, u64)>,
    /// Ascending times, each with the nodes that were cut off from then on.
    alone: Vec<(u64, BTreeSet<NodeId>)>,
}

impl Partitions {
    /// Records that the link between two nodes was cut or restored.
    pub fn cut(&mut self, now_ms: u64, (a, b): (u64, u64), is_cut: bool, members: &[u64]) {
        let link = (a.min(b), a.max(b));
        let changed = if is_cut { self.cut.insert(link) } else { self.cut.remove(&link) };
        if !changed {
            return;
        }
        let cut = |a: u64, b: u64| a == b || self.cut.contains(&(a.min(b), a.max(b)));
        let alone = members.iter().filter(|node| members.iter().all(|other| cut(**node, *other)));
        let alone = alone.map(|node| NodeId(*node)).collect();
        self.alone.push((now_ms, alone));
    }

    /// Returns the nodes that were cut off at that time.
    pub fn at(&self, ms: u64) -> BTreeSet<NodeId> {
        let begun = self.alone.partition_point(|(since, _)| *since <= ms);
        let latest = begun.checked_sub(1).and_then(|last| self.alone.get(last));
        latest.map(|(_, alone)| alone.clone()).unwrap_or_default()
    }
}

/// Counts the rare situations in an entry that was committed while the nodes `alone` were cut off.
pub fn count_in_step(step: &Step<'_>, alone: &BTreeSet<NodeId>, counts: &mut BTreeMap<&'static str, u64>) {
    let mut count_if = |kind: &'static str, occurred: bool| {
        if occurred {
            let count = counts.entry(kind).or_default();
            *count = count.saturating_add(1);
        }
    };
    if let Command::Activity(batch) = &step.entry.command {
        let last = step.before.activity.get(&batch.node).map_or(0, |activity| activity.last_sequence);
        let twice = matches!(step.applied.outcome, Ok(Outcome::BatchDuplicate { .. }));
        let early = matches!(step.applied.outcome, Err(Rejection::Gap { .. }));
        count_if(TWICE, twice);
        count_if(OVERTAKEN, early || twice && batch.sequence < last);
    }
    let is_lent_to_cut_off =
        |account: &Account| alone.iter().any(|node| account.lent_to(*node).outstanding > 0);
    let accounts = &step.before.ledger.accounts;
    if let (Command::Record(RecordCommand::PutBudget { budget, .. }), Ok(_)) =
        (&step.entry.command, &step.applied.outcome)
    {
        let id = (budget.tenant.clone(), budget.id.clone());
        let before = step.before.budgets.get(&id).map_or(budget.amount, |before| before.value.amount);
        let limit = LimitId::Budget(budget.id.clone());
        let mut own = accounts.iter().filter(|(key, _)| key.tenant == budget.tenant && key.limit == limit);
        count_if(LOWERED, budget.amount < before && own.any(|(_, account)| is_lent_to_cut_off(account)));
    }
    for (key, before, after) in step.changed() {
        let held = step.batch().is_some() && amount_is_hard(step, key);
        count_if(OVERRUN, held && after.overrun > before.overrun);
        if alone.is_empty() || accounts.contains_key(key) {
            continue;
        }
        let earlier = accounts.range(key.first()..key.clone()).next_back();
        count_if(
            TURNED,
            earlier.is_some_and(|(earlier, account)| earlier.is_sibling(key) && is_lent_to_cut_off(account)),
        );
    }
}

fn amount_is_hard(step: &Step<'_>, key: &only1mcp_domain::ledger::AccountKey) -> bool {
    only1mcp_domain::ledger::limit_of_account(step.after, key).is_some_and(|limit| limit.hard)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_is_alone_once_all_links_are_cut() {
        let (mut partitions, members) = (Partitions::default(), [1, 2, 3]);
        partitions.cut(10, (2, 1), true, &members);
        partitions.cut(20, (2, 3), true, &members);
        partitions.cut(30, (1, 2), false, &members);
        let alone = |ms| partitions.at(ms).into_iter().map(|node| node.0).collect::<Vec<_>>();
        assert_eq!((alone(5), alone(19), alone(20), alone(29)), (vec![], vec![], vec![2], vec![2]));
        assert_eq!(alone(30), Vec::<u64>::new());
    }
}
