//! Liveness of allowances: after all faults have ended, calls on any node can spend what is left of a limit, until less
//! is left than one more call may take. That is the last unit of a count, or less than one hold of money. Forfeited
//! amounts count as spent. While a node is cut off, the same holds for everything that is not lent to it.
//!
//! Source: `raft/enforcer/OVERVIEW.md`, "Near exhaustion": "No request is refused while the amount is available or can
//! be recalled from reachable nodes".

use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::ids::{BudgetId, NodeId};
use only1mcp_domain::ledger::{Account, LimitId, limit_of_account};

use crate::fixtures;
use crate::prices;

/// Checks the states after calls were made until every caller was refused because `binding_budget` is used up.
pub fn check<'a>(states: impl Iterator<Item = &'a Arc<State>>, binding_budget: &str) -> Result<(), String> {
    for state in states {
        let (account, limit, call) = binding_account(state, binding_budget)?;
        check_spent(account, limit, call)?;
    }
    Ok(())
}

/// Does the same while callers could not reach the node `alone`. What was lent to it cannot be recalled, but nothing
/// else may be left.
pub fn check_while_cut_off(state: Option<&State>, binding_budget: &str, alone: NodeId) -> Result<(), String> {
    let (account, limit, call) = binding_account(state.ok_or("no node is up")?, binding_budget)?;
    check_spent(account, limit.saturating_sub(account.lent_to(alone).outstanding), call)
}

/// Returns the budget's account, its limit, and the most that one more call may take.
fn binding_account<'a>(state: &'a State, binding_budget: &str) -> Result<(&'a Account, i128, i128), String> {
    let id = LimitId::Budget(BudgetId::new(binding_budget).map_err(|error| error.to_string())?);
    let binding =
        |key: &only1mcp_domain::ledger::AccountKey| key.tenant.as_str() == fixtures::TIGHT && key.limit == id;
    let Some((key, account)) = state.ledger.accounts.iter().find(|(key, _)| binding(key)) else {
        return Err(format!("no call was charged to the {binding_budget} budget"));
    };
    let limit =
        limit_of_account(state, key).ok_or_else(|| format!("the {binding_budget} budget does not exist"))?;
    Ok((account, limit.amount, prices::most(state, limit.measure)))
}

/// Checks that less is left than `call`, the most that one more call may take.
fn check_spent(account: &Account, limit: i128, call: i128) -> Result<(), String> {
    let rest = limit.saturating_sub(account.posted);
    if rest >= call {
        return Err(format!(
            "{rest} of {limit} were left, and a call that takes at most {call} was refused: {account:?}"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::TenantId;
    use only1mcp_domain::ledger::AccountKey;
    use only1mcp_domain::model::PeriodKind;
    use only1mcp_domain::state::Versioned;
    use only1mcp_domain::time::TimestampMs;

    use super::*;
    use crate::invariants::testing::{NODE, account};

    /// What is lent to an unreachable node need not be spent, but everything else must be.
    #[test]
    fn recallable_rest_is_detected() {
        let tenant = TenantId::new(fixtures::TIGHT).unwrap();
        let check_budget = |posted, outstanding, alone| {
            let mut state = State::default();
            let budget = fixtures::budget(&tenant, fixtures::TOTAL, 20, PeriodKind::Total).unwrap();
            let limit = LimitId::Budget(budget.id.clone());
            state
                .budgets
                .insert((tenant.clone(), budget.id.clone()), Versioned { revision: 1, value: budget });
            let key = AccountKey { tenant: tenant.clone(), limit, subject: "".into(), start: TimestampMs(0) };
            state.ledger.accounts.insert(key, account(20, posted, outstanding));
            check_while_cut_off(Some(&state), fixtures::TOTAL, alone)
        };
        check_budget(17, 3, NODE).unwrap();
        check_budget(17, 2, NODE).unwrap_err();
        check_budget(17, 3, NodeId(2)).unwrap_err();
        check_budget(20, 0, NodeId(2)).unwrap();
        check_while_cut_off(None, fixtures::TOTAL, NODE).unwrap_err();
    }

    #[test]
    fn unspendable_unit_is_detected() {
        assert!(check_spent(&account(20, 20, 0), 20, 1).is_ok());
        assert!(check_spent(&account(20, 19, 1), 20, 1).is_err());
        assert!(check_spent(&account(20, 19, 0), 20, 1).is_err());
    }

    #[test]
    fn rest_below_one_call_is_accepted() {
        assert!(check_spent(&account(20, 14, 0), 20, 7).is_ok());
        assert!(check_spent(&account(20, 13, 0), 20, 7).is_err());
    }
}
