//! An authenticated caller: a user or a service account.

use std::collections::BTreeMap;

use crate::ids::{PrincipalId, ProjectId, TenantId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{KindGroup, KindInfo, Personal, ReplayImpact};
use crate::records::{CountBound, Keyed as _, Record, sum, texts};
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

    /// Returns the number of a tenant's principals that count towards its bound and its quota `max_users`.
    pub fn user_count(&self, tenant: &TenantId) -> usize {
        self.count_of::<Principal>(tenant).saturating_sub(self.departed_count(tenant))
    }
}

impl Record for Principal {
    const INFO: KindInfo = KindInfo::new("principal", "principal")
        .summary("The people and service accounts that can call the gateway.")
        .listed(KindGroup::People, 10)
        .columns("kind email enabled projects")
        .main("id kind display_name email enabled projects")
        .on_delete(
            "Deleting removes a person's roles, keys and name. The audit trail and cost reports then find them only by \
             ID, and they can log in again while their account at the identity provider exists. To keep them out and \
             their history findable, offboard them instead.",
        )
        .page("people")
        .impact(ReplayImpact::Scoped);
    const BOUND: CountBound = (limits::principals_per_tenant_max, "principals in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.display_name, &self.email]),
            self.personal.as_ref().map_or(0, |personal| personal.slot.ciphertext.len()),
            texts(&self.projects),
            texts(self.attributes.keys()),
            texts(self.attributes.values()),
        ])
    }

    fn count(state: &State, tenant: &TenantId) -> usize {
        state.user_count(tenant)
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        if let Some(user) = new.or(old) {
            lookup.departed.set_disabled(user.key(), new.is_some_and(|new| !new.enabled));
        }
    }
}
