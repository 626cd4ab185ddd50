//! P1: after every entry, an account's posted and outstanding amounts stay within the limit at the time of the last
//! lending, plus overruns, which include what late counting posts beyond it. Nothing is lent above the current limit,
//! even if that was lowered or passed by late counting.
//!
//! Source: `raft/enforcer/OVERVIEW.md`, "Allowances": the bound on `posted + sum(outstanding)`, and "After a limit is
//! decreased, nothing is lent until the total is below it".

use only1mcp_domain::ledger::limit_of_account;

use crate::history::Step;

pub fn check(step: &Step<'_>) -> Result<(), String> {
    for (key, before, after) in step.changed() {
        let negative = after.lent.iter().any(|(_, lent)| lent.outstanding < 0 || lent.forfeited < 0);
        if negative || after.taken() > after.ceiling.saturating_add(after.overrun) {
            return Err(format!("{key} breaks its escrow: {after:?}"));
        }
        let Some(limit) = limit_of_account(step.after, key).filter(|limit| limit.hard) else { continue };
        let overrun = after.overrun.saturating_sub(before.overrun);
        if after.taken() > limit.amount.max(before.taken()).saturating_add(overrun) {
            return Err(format!(
                "{key} is lent past its limit of {}: {before:?}, then {after:?}",
                limit.amount
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::testing::{account, step, tick};

    #[test]
    fn lending_above_a_lowered_limit_is_detected() {
        let before = account(20, 4, 10);
        assert!(step(&tick(), 14, &before, &account(20, 4, 10), check).is_ok());
        assert!(step(&tick(), 20, &before, &account(20, 4, 16), check).is_ok());
        assert!(step(&tick(), 14, &before, &account(20, 4, 11), check).is_err());
    }

    #[test]
    fn late_counting_may_pass_the_limit_but_nothing_is_lent_after_it() {
        let counted = |overrun, lent| only1mcp_domain::ledger::Account { overrun, ..account(20, 25, lent) };
        assert!(step(&tick(), 20, &account(20, 4, 10), &counted(15, 10), check).is_ok());
        assert!(step(&tick(), 20, &counted(15, 0), &counted(15, 1), check).is_err());
    }

    #[test]
    fn a_broken_escrow_is_detected() {
        assert!(step(&tick(), 99, &account(20, 4, 10), &account(20, 4, 17), check).is_err());
        assert!(step(&tick(), 99, &account(20, 4, 10), &account(20, 4, -1), check).is_err());
    }
}
