//! Users provisioned by SCIM.

use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::lookup::of_tenant;
use crate::model::{Confidential, Provider};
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
