//! Gives each holder of a principal's id separate accounts: `jim`, then `jim#2`. No account is reset, so an earlier
//! holder's allowances and late reports still reach theirs. INVARIANT: P1

use std::sync::Arc;

use crate::ids::{PrincipalId, TenantId};
use crate::ledger::{AccountKey, LimitId, subject};
use crate::model::Dimension;
use crate::state::State;

/// No id contains it.
const SEPARATOR: char = '#';

/// Returns the id in the subject of an account that counts one principal.
pub fn principal_of(subject: &str) -> &str {
    let numbered = subject.rsplit_once(SEPARATOR).filter(|(_, number)| number.parse::<u64>().is_ok());
    numbered.map_or(subject, |(id, _)| id)
}

impl State {
    pub fn earlier_holders(&self, tenant: &TenantId, id: &PrincipalId) -> u32 {
        self.subjects.get(&(tenant.clone(), id.clone())).map_or(0, |known| known.earlier_holders)
    }

    /// Returns the subject of the accounts that count the id's latest holder.
    pub fn account_subject(&self, tenant: &TenantId, id: &PrincipalId) -> Arc<str> {
        match self.earlier_holders(tenant, id) {
            0 => subject(id.as_str()),
            earlier => subject(&format!("{id}{SEPARATOR}{}", u64::from(earlier) + 1)),
        }
    }

    /// Returns the subject of a budget's account, without a holder's number. `None` if it counts an earlier holder.
    pub fn current_budget_subject<'k>(&self, key: &'k AccountKey) -> Option<&'k str> {
        let LimitId::Budget(budget) = &key.limit else { return None };
        if self.budgets.get(&(key.tenant.clone(), budget.clone()))?.value.per != Some(Dimension::Principal) {
            return Some(&*key.subject);
        }
        let name = principal_of(&key.subject);
        let is_earlier = PrincipalId::new(name).is_ok_and(|id| {
            self.earlier_holders(&key.tenant, &id) > 0
                && self.account_subject(&key.tenant, &id) != key.subject
        });
        (!is_earlier).then_some(name)
    }
}
