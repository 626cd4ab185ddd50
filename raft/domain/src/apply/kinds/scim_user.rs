//! SCIM users: what a provider keeps of a person here. `people/provision.rs` writes them.

use crate::apply::json::Object;
use crate::apply::kinds::Provider;
use crate::apply::records::{Kind, sum, texts};
use crate::apply::validate::{Check, invalid};
use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::limits;
use crate::lookup::{Lookup, of_tenant, relist};
use crate::model::{Confidential, Permission};
use crate::state::{State, Versioned};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScimUser {
    pub tenant: TenantId,
    /// The person.
    pub id: RecordId,
    pub provider: RecordId,
    /// All attributes, as JSON.
    pub profile: Confidential,
    /// Keyed hashes of the user name, which nobody else has, and then of external id and mail address.
    pub names: Vec<String>,
    /// Ids of SCIM groups.
    pub groups: Vec<String>,
    pub active: bool,
    /// The provider has deleted it. The names stay, so that whoever has left is not taken for somebody new.
    pub deleted: bool,
}

impl State {
    /// Deleted ones too.
    pub fn scim_user(&self, provider: &Provider, person: &PrincipalId) -> Option<&Versioned<ScimUser>> {
        let found = self.plain.scim_users.get(&(provider.tenant.clone(), person.into()));
        found.filter(|user| user.value.provider == provider.id)
    }

    /// Deleted ones too.
    pub fn scim_users<'s>(&'s self, provider: &'s Provider) -> impl Iterator<Item = &'s ScimUser> {
        of_tenant(&self.plain.scim_users, &provider.tenant).filter(|user| user.provider == provider.id)
    }
}

impl Kind for ScimUser {
    const NAME: &'static str = "scim_user";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: (usize, &'static str) = (limits::PRINCIPALS_PER_TENANT_MAX, "SCIM users in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PEOPLE;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        let ids = texts([self.tenant.as_str(), self.id.as_str(), self.provider.as_str()]);
        sum([ids, self.profile.size_bytes(), texts(self.names.iter().chain(&self.groups))])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new().text("id", &self.id).flag("active", self.active).bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        self.check_unused(state)
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "is changed at its provider"))
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let [before, after] = [old, new].map(|one| one.map(|one| (&one.tenant, &one.id, &*one.names)));
        relist(&mut lookup.named, before, after);
        let [before, after] = [old, new].map(|one| one.map(|one| (&one.tenant, &one.id, &*one.groups)));
        relist(&mut lookup.members, before, after);
    }
}
