//! Users provisioned by SCIM.

use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::limits;
use crate::lookup::{Lookup, of_tenant, relist};
use crate::model::{Confidential, KindGroup, KindInfo, Provider, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::{State, Versioned};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScimUser {
    pub tenant: TenantId,
    /// The user.
    pub id: RecordId,
    pub provider: RecordId,
    /// All attributes, as JSON.
    pub profile: Confidential,
    /// Keyed hashes of the user name, which nobody else has, and then of external id and email address. If a name
    /// is the subject of the user's logins, the id of that link follows.
    pub names: Vec<String>,
    /// Ids of SCIM groups.
    pub groups: Vec<String>,
    pub active: bool,
    /// Deleted by the provider. The names are kept, so that a departed user is not mistaken for a new one.
    pub deleted: bool,
}

impl State {
    /// Whether a directory has deactivated or deleted the user.
    pub fn is_deprovisioned(&self, tenant: &TenantId, person: &PrincipalId) -> bool {
        self.plain.scim_users.get(&(tenant.clone(), person.into())).is_some_and(|user| !user.value.active)
    }

    /// Whether the provider's user may be somebody else than the person who has logged in as this principal.
    pub fn is_match_unconfirmed(&self, provider: &Provider, person: &PrincipalId) -> bool {
        let subject = self.subjects.get(&(provider.tenant.clone(), person.clone()));
        subject.is_some_and(|one| one.is_match_unconfirmed) && self.scim_user(provider, person).is_some()
    }

    pub fn is_deleted_by(&self, provider: &Provider, person: &PrincipalId) -> bool {
        self.scim_user(provider, person).is_some_and(|user| user.value.deleted)
    }

    /// Includes deleted users.
    pub fn scim_user(&self, provider: &Provider, person: &PrincipalId) -> Option<&Versioned<ScimUser>> {
        let found = self.plain.scim_users.get(&(provider.tenant.clone(), person.into()));
        found.filter(|user| user.value.provider == provider.id)
    }

    /// Includes deleted users.
    pub fn scim_users<'s>(&'s self, provider: &'s Provider) -> impl Iterator<Item = &'s ScimUser> {
        of_tenant(&self.plain.scim_users, &provider.tenant).filter(|user| user.provider == provider.id)
    }
}

impl Record for ScimUser {
    const INFO: KindInfo = KindInfo::new("scim_user", "SCIM user")
        .summary("People whom an identity provider provisions.")
        .listed(KindGroup::People, 70)
        .columns("provider active deleted")
        .read_only("The identity provider changes these records through SCIM.")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (limits::subjects_per_tenant_max, "SCIM users in one tenant");

    fn size_bytes(&self) -> usize {
        let ids = texts([self.tenant.as_str(), self.id.as_str(), self.provider.as_str()]);
        sum([ids, self.profile.size_bytes(), texts(self.names.iter().chain(&self.groups))])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let [before, after] = [old, new].map(|one| one.map(|one| (&one.tenant, &one.id, &*one.names)));
        relist(&mut lookup.named, before, after);
        let [before, after] = [old, new].map(|one| one.map(|one| (&one.tenant, &one.id, &*one.groups)));
        relist(&mut lookup.members, before, after);
        if let Some(user) = new.or(old) {
            lookup.departed.set_provisioned(&(user.tenant.clone(), (&user.id).into()), new);
        }
    }
}
