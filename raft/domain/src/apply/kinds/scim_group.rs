//! The record kind of SCIM groups. `people/provision.rs` writes them.

use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, texts};
use crate::apply::validate::{Check, invalid};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::{Lookup, set_member};
use crate::model::{KindGroup, KindInfo, Permission, ReplayImpact, ScimGroup};
use crate::state::State;

impl Kind for ScimGroup {
    const INFO: KindInfo = KindInfo::new("scim_group", "SCIM group")
        .summary("Groups that an identity provider provisions.")
        .listed(KindGroup::People, 80)
        .columns("provider external_id updated_at")
        .read_only("The identity provider changes these records through SCIM.")
        .page("groups")
        .impact(ReplayImpact::Everything);
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (limits::scim_groups_per_tenant_max, "SCIM groups in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PEOPLE;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str(), self.provider.as_str(), &self.name, &self.external_id])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new().text("name", &self.name).text("external_id", &self.external_id).bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        self.check_unused(state)
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "is changed at its provider"))
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (group, is_stored) in [(old, false), (new, true)] {
            let Some(group) = group else { continue };
            let member = (group.tenant.clone(), group.name.to_ascii_lowercase(), group.id.clone());
            set_member(&mut lookup.groups_named, member, is_stored);
        }
    }
}
