//! What legal holds exempt from retention.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::audit::DropRule;
use crate::ids::{PrincipalId, TenantId};
use crate::limits;
use crate::state::State;

impl State {
    /// Whether a legal hold can be placed on the principal: it exists or has left personal data, and is not erased.
    pub fn can_be_held(&self, tenant: &TenantId, id: &PrincipalId) -> bool {
        let person = (tenant.clone(), id.clone());
        match self.subjects.get(&person) {
            Some(subject) => subject.erased.is_none(),
            None => self.principals.contains_key(&person),
        }
    }

    /// Returns the users under a legal hold, ascending.
    pub fn persons_under_legal_hold(&self) -> Vec<(TenantId, PrincipalId)> {
        let held = self.subjects.iter().filter(|(_, subject)| !subject.hold.is_empty());
        held.map(|(person, _)| person.clone()).collect()
    }

    /// Returns the tenants that have a user under a legal hold.
    pub fn tenants_with_legal_holds(&self) -> BTreeSet<TenantId> {
        self.persons_under_legal_hold().into_iter().map(|(tenant, _)| tenant).collect()
    }

    /// Returns a rule that drops nothing yet, and exempts what is held now. If it cannot list all users, it exempts the
    /// tenants with the most holds as a whole, so that retention continues for the others. INVARIANT: P7
    pub fn exemptions(&self) -> DropRule {
        let mut held = self.persons_under_legal_hold();
        let mut whole = BTreeSet::new();
        if self.feature_level() >= limits::release_35::AUTHORITY {
            let mut by_tenant: Vec<_> = held.chunk_by(|one, next| one.0 == next.0).collect();
            by_tenant.sort_by_key(|persons| Reverse(persons.len()));
            let mut listed = held.len();
            for persons in by_tenant {
                if listed > limits::RETENTION_HOLDS_MAX {
                    listed -= persons.len() - 1;
                    whole.extend(persons.first().map(|(tenant, _)| tenant.clone()));
                }
            }
            held.retain(|(tenant, _)| !whole.contains(tenant));
        }
        // With that many tenants, each of them is exempt as a whole.
        if whole.len() > limits::RETENTION_HOLDS_MAX && self.feature_level() >= limits::release_35::DELEGATION
        {
            let fingerprints: BTreeSet<_> =
                whole.iter().map(|id: &TenantId| DropRule::fingerprint(id.as_str())).collect();
            return DropRule { held_fingerprints: fingerprints.into_iter().collect(), ..DropRule::default() };
        }
        DropRule { held, held_tenants: whole.into_iter().collect(), ..DropRule::default() }
    }
}
