//! P1: every amount posted to an account of money or tokens has a cost record in the same entry. So the records alone
//! add up to the ledger.
//!
//! Source: `raft/enforcer/OVERVIEW.md`, "How an allowance ends": the journal posts "any remainder as a cost record
//! `unattributed_restart`".

use std::collections::BTreeMap;

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ledger::{AccountKey, limit_of_account};
use only1mcp_domain::model::Measure;
use only1mcp_domain::row::RowValue;

use crate::history::Step;

/// Returns the cost records that an entry produced.
pub fn produced<'a>(step: &'a Step<'_>) -> impl Iterator<Item = &'a CostRecord> {
    step.applied.rows.iter().filter_map(|row| match &row.value {
        Some(RowValue::Cost(record)) => Some(&**record),
        _ => None,
    })
}

/// Checks that a node returns exactly the records that the log produced, whether from rows, files or the archive.
pub fn check_stored(produced: &[CostRecord], stored: &[CostRecord]) -> Result<(), String> {
    let mut expected: Vec<&CostRecord> = produced.iter().collect();
    expected.sort_by_key(|record| (&record.tenant, CostPosition::of(record)));
    match expected.into_iter().eq(stored) {
        true => Ok(()),
        false => Err(format!("its {} records are not the {} of the log", stored.len(), produced.len())),
    }
}

pub fn check(step: &Step<'_>) -> Result<(), String> {
    let mut recorded: BTreeMap<&AccountKey, i128> = BTreeMap::new();
    for record in produced(step) {
        for charge in &record.charges {
            let sum = recorded.entry(&charge.account).or_default();
            *sum = sum.saturating_add(charge.amount);
        }
    }
    for (key, before, after) in step.changed() {
        if limit_of_account(step.after, key).is_none_or(|limit| limit.measure == Measure::Calls) {
            continue;
        }
        let posted = after.posted.saturating_sub(before.posted);
        let recorded = recorded.get(key).copied().unwrap_or(0);
        if posted != recorded {
            return Err(format!("{posted} were posted on {key}, but cost records contain {recorded}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::testing::{account, charge, money_step};

    #[test]
    fn posting_without_cost_record_is_detected() {
        let (before, after) = (account(20, 4, 10), account(20, 7, 7));
        assert!(money_step(&charge(3), &before, &after, Some(3), check).is_ok());
        assert!(money_step(&charge(3), &before, &after, Some(2), check).is_err());
        assert!(money_step(&charge(3), &before, &after, None, check).is_err());
        assert!(money_step(&charge(3), &before, &before, Some(3), check).is_ok(), "covered before");
    }
}
