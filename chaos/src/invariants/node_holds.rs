//! P1: the open calls of a node never hold more of an account than the log has lent to that node, minus what is posted
//! or returned. Only use above holds may exceed this. No more than that use is posted as an overrun, and every such
//! call is reported.
//!
//! Source: DESIGN, "Allowances", and "The promises", P1, which makes overruns known.

use std::collections::BTreeMap;

use only1mcp_domain::activity::{Completion, Hold, Record};
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{CallId, NodeId};
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::outcome::Effect;

use crate::history::Step;

#[derive(Debug, Default)]
pub struct NodeHolds {
    nodes: BTreeMap<NodeId, Open>,
}

/// The open calls of one run of a node.
#[derive(Debug, Default)]
struct Open {
    calls: BTreeMap<CallId, Vec<Hold>>,
    /// What its calls used above their holds, less what was posted as an overrun. It is taken from what is lent to
    /// others.
    above_holds: BTreeMap<AccountKey, i128>,
}

impl NodeHolds {
    pub fn check(&mut self, step: &Step<'_>) -> Result<(), String> {
        if let Some(batch) = step.batch() {
            let open = self.nodes.entry(batch.node).or_default();
            for record in &batch.records {
                match record {
                    Record::Admission(admission) => {
                        open.calls.insert(admission.call, admission.holds.clone());
                    }
                    Record::Completion(completion) => open.end_call(completion, step)?,
                    // Everything that it held is returned or posted.
                    Record::Restarted { .. } => *open = Open::default(),
                    _ => {}
                }
            }
            open.subtract_overruns(step)?;
        }
        if let (Command::RemoveNode { node, .. }, Ok(_)) = (&step.entry.command, &step.applied.outcome) {
            // Everything it had is posted, and its later actions have no effect.
            self.nodes.remove(node);
        }
        self.nodes.iter().try_for_each(|(node, open)| open.check_holds(step, *node))
    }
}

impl Open {
    fn end_call(&mut self, completion: &Completion, step: &Step<'_>) -> Result<(), String> {
        let holds = self.calls.remove(&completion.call).unwrap_or_default();
        for charge in completion.charges.iter().filter(|charge| charge.held) {
            let held = holds.iter().find(|hold| hold.account == charge.account);
            let more = charge.amount.saturating_sub(held.map_or(0, |hold| hold.amount));
            if more > 0 {
                let above_holds = self.above_holds.entry(charge.account.clone()).or_default();
                *above_holds = above_holds.saturating_add(more);
            }
            if more > 0 && held.is_some() && !is_overrun_reported(step, &charge.account, more) {
                return Err(format!(
                    "a call used {more} of {} beyond its hold, and no overrun is reported",
                    charge.account
                ));
            }
        }
        Ok(())
    }

    /// Subtracts what the batch posted as an overrun.
    fn subtract_overruns(&mut self, step: &Step<'_>) -> Result<(), String> {
        for (key, before, after) in step.changed() {
            let overrun = after.overrun.saturating_sub(before.overrun);
            if overrun <= 0 {
                continue;
            }
            let above_holds = self.above_holds.entry(key.clone()).or_default();
            *above_holds = above_holds.saturating_sub(overrun);
            if *above_holds < 0 {
                return Err(format!(
                    "{overrun} of {key} are an overrun, and no call used so much beyond its hold"
                ));
            }
        }
        Ok(())
    }

    fn check_holds(&self, step: &Step<'_>, node: NodeId) -> Result<(), String> {
        let mut held: BTreeMap<&AccountKey, i128> = BTreeMap::new();
        for hold in self.calls.values().flatten() {
            let sum = held.entry(&hold.account).or_default();
            *sum = sum.saturating_add(hold.amount);
        }
        for (key, held) in held {
            let lent = step.after.ledger.accounts.get(key).map(|account| account.lent_to(node));
            let lent = lent.unwrap_or_default();
            let above_holds = self.above_holds.get(key).copied().unwrap_or(0);
            if held > lent.outstanding.saturating_add(lent.forfeited).saturating_add(above_holds) {
                return Err(format!(
                    "open calls of node {node} hold {held} of {key}; it was lent {lent:?}, and calls used \
                     {above_holds} above their holds"
                ));
            }
        }
        Ok(())
    }
}

fn is_overrun_reported(step: &Step<'_>, key: &AccountKey, more: i128) -> bool {
    let reports =
        |e: &Effect| matches!(e, Effect::Overrun { account, amount } if account == key && *amount >= more);
    // An account without a limit is not charged.
    !step.after.ledger.accounts.contains_key(key) || step.applied.effects.iter().any(reports)
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::outcome::Applied;

    use super::*;
    use crate::invariants::testing::{account, admission, charge, key, step};

    /// Checks the step as if `apply` had reported this overrun.
    fn check_reporting(local: &mut NodeHolds, step: &Step<'_>, overrun: Option<i128>) -> Result<(), String> {
        let effects = overrun.map(|amount| Effect::Overrun { account: key(), amount });
        let applied = Applied { effects: effects.into_iter().collect(), ..step.applied.clone() };
        local.check(&Step { applied: &applied, ..*step })
    }

    #[test]
    fn a_call_without_an_allowance_is_detected() {
        let check = |step: &Step<'_>| NodeHolds::default().check(step);
        assert!(step(&admission(3), 20, &account(20, 4, 3), &account(20, 4, 3), check).is_ok());
        assert!(step(&admission(3), 20, &account(20, 4, 2), &account(20, 4, 2), check).is_err());
    }

    #[test]
    fn allowance_taken_from_an_open_call_is_detected() {
        let mut local = NodeHolds::default();
        let admitted = admission(3);
        assert!(step(&admitted, 20, &account(20, 4, 3), &account(20, 4, 3), |s| local.check(s)).is_ok());
        let tick = crate::invariants::testing::tick();
        assert!(step(&tick, 20, &account(20, 4, 3), &account(20, 4, 2), |s| local.check(s)).is_err());
    }
    #[test]
    fn overrun_without_excess_use_is_detected() {
        let (lent, mut over) = (account(20, 4, 3), account(20, 9, 0));
        over.overrun = 2;
        let mut local = NodeHolds::default();
        assert!(step(&admission(3), 20, &lent, &lent, |s| local.check(s)).is_ok());
        assert!(step(&charge(5), 20, &lent, &over, |s| check_reporting(&mut local, s, Some(2))).is_ok());
        let mut local = NodeHolds::default();
        assert!(step(&admission(3), 20, &lent, &lent, |s| local.check(s)).is_ok());
        assert!(step(&charge(4), 20, &lent, &over, |s| check_reporting(&mut local, s, Some(2))).is_err());
    }

    #[test]
    fn unreported_overrun_is_detected() {
        let (lent, after) = (account(20, 4, 6), account(20, 9, 1));
        for (reported, is_ok) in [(None, false), (Some(1), false), (Some(2), true)] {
            let mut local = NodeHolds::default();
            assert!(step(&admission(3), 20, &lent, &lent, |s| local.check(s)).is_ok());
            let result = step(&charge(5), 20, &lent, &after, |s| check_reporting(&mut local, s, reported));
            assert_eq!(result.is_ok(), is_ok, "{reported:?}: {result:?}");
        }
    }

    #[test]
    fn use_above_a_hold_may_reduce_other_holds() {
        let mut local = NodeHolds::default();
        let mut second = admission(3);
        if let Command::Activity(batch) = &mut second.command {
            for record in &mut batch.records {
                if let Record::Admission(admission) = record {
                    admission.call = CallId([7; 16]);
                }
            }
        }
        let both = account(20, 4, 6);
        assert!(step(&admission(3), 20, &both, &both, |s| local.check(s)).is_ok());
        assert!(step(&second, 20, &both, &both, |s| local.check(s)).is_ok());
        let tick = crate::invariants::testing::tick();
        assert!(
            step(&charge(5), 20, &both, &account(20, 9, 1), |s| check_reporting(&mut local, s, Some(2)))
                .is_ok()
        );
        assert!(step(&tick, 20, &both, &account(20, 9, 0), |s| local.check(s)).is_err());
    }
}
