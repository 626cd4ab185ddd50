//! Groups provisioned by SCIM. Members list their groups, so that a group of any size fits in a row.

use crate::ids::{RecordId, TenantId};
use crate::lookup::of_tenant;
use crate::model::Provider;
use crate::state::{State, Versioned};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScimGroup {
    pub tenant: TenantId,
    pub id: RecordId,
    pub provider: RecordId,
    pub name: String,
    /// Its id at the provider; may be empty.
    pub external_id: String,
    pub created_at_ms: u64,
    pub updated_at_ms: u64,
}

impl State {
    pub fn scim_group(&self, provider: &Provider, id: &str) -> Option<&Versioned<ScimGroup>> {
        let found = self.plain.scim_groups.get(&(provider.tenant.clone(), RecordId::new(id).ok()?));
        found.filter(|group| group.value.provider == provider.id)
    }

    pub fn scim_groups<'s>(&'s self, provider: &'s Provider) -> impl Iterator<Item = &'s ScimGroup> {
        of_tenant(&self.plain.scim_groups, &provider.tenant).filter(|group| group.provider == provider.id)
    }
}
