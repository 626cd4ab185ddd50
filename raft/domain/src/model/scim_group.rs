//! Groups provisioned by SCIM. Members list their groups, so that a group of any size fits in a row.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::{Lookup, of_tenant, set_member};
use crate::model::{KindGroup, KindInfo, Provider, ReplayImpact};
use crate::records::{CountBound, Record, texts};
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
    /// Its earlier names that the provider's mappings still have, oldest first. In release 36: all that no other
    /// group has taken since.
    pub former_names: Vec<String>,
}

impl ScimGroup {
    /// Returns all texts by which a mapping can name it.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.current_names().chain(&self.former_names)
    }

    /// Returns the texts under which its provider reports it now.
    pub fn current_names(&self) -> impl Iterator<Item = &String> {
        let external_id = Some(&self.external_id).filter(|id| !id.is_empty() && **id != self.name);
        std::iter::once(&self.name).chain(external_id)
    }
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

impl Record for ScimGroup {
    const INFO: KindInfo = KindInfo::new("scim_group", "SCIM group")
        .summary("Groups that an identity provider provisions.")
        .listed(KindGroup::People, 80)
        .columns("provider external_id updated_at")
        .read_only("The identity provider changes these records through SCIM.")
        .page("groups")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (limits::scim_groups_per_tenant_max, "SCIM groups in one tenant");

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str(), self.provider.as_str(), &self.name, &self.external_id])
            .saturating_add(texts(&self.former_names))
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (group, is_stored) in [(old, false), (new, true)] {
            let Some(group) = group else { continue };
            let member = (group.tenant.clone(), group.name.to_ascii_lowercase(), group.id.clone());
            set_member(&mut lookup.groups_named, member, is_stored);
            for name in
                group.former_names.iter().chain([&group.name]).filter(|_| !group.former_names.is_empty())
            {
                set_member(
                    &mut lookup.renamed_groups,
                    (group.tenant.clone(), name.clone(), group.id.clone()),
                    is_stored,
                );
            }
        }
    }
}
