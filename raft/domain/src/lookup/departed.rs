//! Tracks departed users: those whom SCIM deleted and who are still disabled. Their records stay for the audit trail, but
//! do not count as users.

use imbl::{OrdMap, OrdSet};

use crate::ids::{PrincipalId, TenantId};
use crate::limits;
use crate::lookup::{count, set_member};
use crate::state::State;

type User = (TenantId, PrincipalId);

#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Departed {
    disabled: OrdSet<User>,
    deleted: OrdSet<User>,
    /// The number of users of each tenant that are in both sets.
    in_tenant: OrdMap<TenantId, usize>,
}

impl Departed {
    pub(crate) fn set_disabled(&mut self, user: User, is_disabled: bool) {
        if self.disabled.contains(&user) != is_disabled {
            if self.deleted.contains(&user) {
                count(&mut self.in_tenant, &user.0, is_disabled);
            }
            set_member(&mut self.disabled, user, is_disabled);
        }
    }

    pub(crate) fn set_deleted(&mut self, user: User, is_deleted: bool) {
        if self.deleted.contains(&user) != is_deleted {
            if self.disabled.contains(&user) {
                count(&mut self.in_tenant, &user.0, is_deleted);
            }
            set_member(&mut self.deleted, user, is_deleted);
        }
    }
}

impl State {
    /// Whether the principal is left out of the tenant's number of users.
    pub fn has_departed(&self, user: &User) -> bool {
        let Departed { disabled, deleted, .. } = &self.lookup.departed;
        self.feature_level() >= limits::FEATURE_LEVEL_GROWTH
            && disabled.contains(user)
            && deleted.contains(user)
    }

    /// The number of principals for which [`State::has_departed`] holds.
    pub(crate) fn departed_count(&self, tenant: &TenantId) -> usize {
        let count = self.lookup.departed.in_tenant.get(tenant).copied();
        count.filter(|_| self.feature_level() >= limits::FEATURE_LEVEL_GROWTH).unwrap_or(0)
    }
}
