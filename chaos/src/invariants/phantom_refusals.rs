//! P1: no phantom refusals. When a caller is refused because a limit is used up, the account that the refusal names had
//! less left, at some time before, than one more call may take.
//!
//! Source: `raft/enforcer/OVERVIEW.md`, "Near exhaustion": "No request is refused while the amount is available or can
//! be recalled from reachable nodes".

use std::collections::BTreeSet;

use only1mcp_domain::State;
use only1mcp_domain::activity::Record;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ledger::{AccountKey, limit_of_account};

use crate::history::Step;
use crate::prices;

/// Accounts that once had too little left for another call.
#[derive(Debug, Default)]
pub struct PhantomRefusals {
    used_up: BTreeSet<AccountKey>,
}

impl PhantomRefusals {
    pub fn check(&mut self, step: &Step<'_>) -> Result<(), String> {
        let changed: Vec<AccountKey> = step.changed().map(|(key, ..)| key.clone()).collect();
        self.used_up.extend(changed.into_iter().filter(|key| is_used_up(step.after, key)));
        if matches!(step.entry.command, Command::Record(RecordCommand::PutBudget { .. })) {
            let accounts = step.before.ledger.accounts.keys().cloned();
            let short = |key: &AccountKey| is_used_up(step.before, key) || is_used_up(step.after, key);
            self.used_up.extend(accounts.filter(short));
        }
        for record in step.records() {
            let Record::Refusal(refusal) = record else { continue };
            if refusal.reason != Reason::BudgetExceeded {
                continue;
            }
            let Some((account, _)) = &refusal.limit else {
                return Err(format!("the refusal {} names no limit", refusal.decision));
            };
            // The maximum that a call takes may have grown since the account last changed.
            if !self.used_up.contains(account) && !is_used_up(step.before, account) {
                let left = step.before.ledger.accounts.get(account);
                return Err(format!("a caller was refused, but {account} was never used up: {left:?}"));
            }
        }
        Ok(())
    }
}

fn is_used_up(state: &State, key: &AccountKey) -> bool {
    let posted = state.ledger.accounts.get(key).map_or(0, |account| account.posted);
    let limit = limit_of_account(state, key);
    limit.is_some_and(|limit| limit.amount.saturating_sub(posted) < prices::most(state, limit.measure))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::testing::{account, charge, refuse, step};

    #[test]
    fn refusal_below_the_limit_is_detected() {
        let (full, short) = (account(20, 20, 0), account(20, 19, 0));
        let check_refusal = |posted: &only1mcp_domain::ledger::Account| {
            let refusal = refuse(Reason::BudgetExceeded, true);
            step(&refusal, 20, posted, posted, |step| PhantomRefusals::default().check(step))
        };
        check_refusal(&full).unwrap();
        check_refusal(&short).unwrap_err();
        let unnamed = refuse(Reason::BudgetExceeded, false);
        step(&unnamed, 20, &full, &full, |step| PhantomRefusals::default().check(step)).unwrap_err();
        let other = refuse(Reason::BudgetUnavailable, false);
        step(&other, 20, &short, &short, |step| PhantomRefusals::default().check(step)).unwrap();
    }

    #[test]
    fn refusal_before_a_raised_limit_is_accepted() {
        let (full, short) = (account(20, 20, 0), account(20, 19, 0));
        let mut phantom = PhantomRefusals::default();
        step(&charge(1), 20, &short, &full, |step| phantom.check(step)).unwrap();
        let refusal = refuse(Reason::BudgetExceeded, true);
        step(&refusal, 40, &full, &full, |step| phantom.check(step)).unwrap();
    }
}
