//! Tracks departed users: those whom SCIM deleted or, since release 35, deactivated, and who are still disabled.
//! Their records stay for the audit trail, but do not count as users.

use imbl::{OrdMap, OrdSet};

use crate::ids::{PrincipalId, TenantId};
use crate::limits;
use crate::lookup::{count, set_member};
use crate::model::ScimUser;
use crate::state::State;

type User = (TenantId, PrincipalId);

#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Departed {
    disabled: OrdSet<User>,
    deleted: Leavers,
    /// Includes the deleted ones. Some directories, such as Okta, never delete.
    inactive: Leavers,
}

#[derive(Clone, PartialEq, Debug, Default)]
struct Leavers {
    users: OrdSet<User>,
    /// How many of them are disabled.
    in_tenant: OrdMap<TenantId, usize>,
}

impl Departed {
    pub(crate) fn set_disabled(&mut self, user: User, is_disabled: bool) {
        if self.disabled.contains(&user) != is_disabled {
            for leavers in [&mut self.deleted, &mut self.inactive] {
                if leavers.users.contains(&user) {
                    count(&mut leavers.in_tenant, &user.0, is_disabled);
                }
            }
            set_member(&mut self.disabled, user, is_disabled);
        }
    }

    pub(crate) fn set_provisioned(&mut self, user: &User, record: Option<&ScimUser>) {
        let (is_deleted, is_inactive) = record.map_or((false, false), |one| (one.deleted, !one.active));
        for (leavers, has_left) in [(&mut self.deleted, is_deleted), (&mut self.inactive, is_inactive)] {
            if leavers.users.contains(user) != has_left {
                if self.disabled.contains(user) {
                    count(&mut leavers.in_tenant, &user.0, has_left);
                }
                set_member(&mut leavers.users, user.clone(), has_left);
            }
        }
    }
}

impl State {
    fn leavers(&self) -> Option<&Leavers> {
        let (level, departed) = (self.feature_level(), &self.lookup.departed);
        if level >= limits::release_35::INFRASTRUCTURE {
            return Some(&departed.inactive);
        }
        (level >= limits::release_24::GROWTH).then_some(&departed.deleted)
    }

    /// Whether the principal has departed by deletion, which also ended its grants.
    pub fn has_departed_for_good(&self, user: &User) -> bool {
        self.has_departed(user) && self.lookup.departed.deleted.users.contains(user)
    }

    /// Whether the principal is left out of the tenant's number of users.
    pub fn has_departed(&self, user: &User) -> bool {
        self.lookup.departed.disabled.contains(user)
            && self.leavers().is_some_and(|leavers| leavers.users.contains(user))
    }

    /// The number of principals for which [`State::has_departed`] holds.
    pub(crate) fn departed_count(&self, tenant: &TenantId) -> usize {
        self.leavers().and_then(|leavers| leavers.in_tenant.get(tenant)).copied().unwrap_or(0)
    }
}
