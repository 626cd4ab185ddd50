//! An authenticated caller: a user or a service account.

use std::collections::BTreeMap;

use crate::ids::{PrincipalId, ProjectId, TenantId};
use crate::model::Personal;
use crate::state::State;
use crate::time::TimestampMs;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PrincipalKind {
    Person,
    Service,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Principal {
    pub tenant: TenantId,
    pub id: PrincipalId,
    pub kind: PrincipalKind,
    /// Empty if it is encrypted, like `email`.
    pub display_name: String,
    pub email: String,
    /// Name and email address, encrypted by the proposer. In a tenant whose data stays in a region the attributes are
    /// encrypted too.
    pub personal: Option<Personal>,
    /// The projects in which it may act. A request that names another is refused.
    pub projects: Vec<ProjectId>,
    pub attributes: BTreeMap<String, String>,
    /// A disabled principal is refused everywhere.
    pub enabled: bool,
    pub created_at: TimestampMs,
    pub updated_at: TimestampMs,
}

impl State {
    /// When the id last lost its holder. What was issued for the id until then belongs to somebody else.
    pub fn vacated_at(&self, tenant: &TenantId, id: &PrincipalId) -> Option<TimestampMs> {
        self.subjects.get(&(tenant.clone(), id.clone()))?.vacated_at
    }

    /// Whether a console session or an external token from that time was ended. The state has no record of either.
    pub fn has_session_ended(&self, tenant: &TenantId, id: &PrincipalId, began_at: TimestampMs) -> bool {
        let subject = self.subjects.get(&(tenant.clone(), id.clone()));
        subject.and_then(|subject| subject.sessions_ended_at).is_some_and(|at| began_at <= at)
    }

    /// The time from which records under this id are about its current holder.
    pub fn held_since(&self, tenant: &TenantId, id: &PrincipalId) -> TimestampMs {
        let holder = self.vacated_at(tenant, id).and(self.principals.get(&(tenant.clone(), id.clone())));
        holder.map_or(TimestampMs(0), |holder| holder.value.created_at)
    }
}
