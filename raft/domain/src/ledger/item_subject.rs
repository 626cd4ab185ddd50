//! Names the accounts of per-tool budgets. Callers share them, so no personal key could erase a URI in their subject.

use std::sync::Arc;

use crate::audit::DigestKey;
use crate::decide::{coarsest_reading, split_item};
use crate::free_text::is_free_item;
use crate::ids::TenantId;
use crate::ledger::{AccountKey, LimitId, subject};
use crate::limits;
use crate::model::Budget;
use crate::state::State;

/// Returns the subject that stands for an item with free text; `None` for other items.
pub fn item_pseudonym(state: &State, tenant: &TenantId, item: &str) -> Option<String> {
    if state.feature_level() < limits::release_35::SUCCESSION || !is_free_item(item) {
        return None;
    }
    let (upstream, _) = split_item(item)?;
    // Otherwise each spelling would get a budget of its own.
    let item = coarsest_reading(item);
    // The prefix keeps it apart from the pseudonyms of alerts.
    let pseudonym = DigestKey::of_pseudonyms(state, tenant)?.pseudonym(&format!("account {item}"));
    Some(format!("{upstream}__{pseudonym}"))
}

/// An open account that has the item itself as its subject stays in use, so that an upgrade resets no budget.
pub(super) fn item_subject(state: &State, budget: &Budget, item: &str) -> Arc<str> {
    let Some(pseudonym) = item_pseudonym(state, &budget.tenant, item) else { return subject(item) };
    let plain = AccountKey {
        tenant: budget.tenant.clone(),
        limit: LimitId::Budget(budget.id.clone()),
        subject: subject(item),
        start: state.log_time,
    };
    if state.ledger.account_at(&plain, state.log_time).is_some() {
        plain.subject
    } else {
        subject(&pseudonym)
    }
}
