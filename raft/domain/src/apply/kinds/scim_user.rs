//! The record kind of SCIM users. `people/provision.rs` writes them.

use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, invalid};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::{Lookup, relist};
use crate::model::{KindGroup, KindInfo, Permission, ReplayImpact, ScimUser};
use crate::state::State;

impl Kind for ScimUser {
    const INFO: KindInfo = KindInfo::new("scim_user", "SCIM user")
        .summary("People whom an identity provider provisions.")
        .listed(KindGroup::People, 70)
        .columns("provider active deleted")
        .read_only("The identity provider changes these records through SCIM.")
        .impact(ReplayImpact::Everything);
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (limits::subjects_per_tenant_max, "SCIM users in one tenant");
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
        if let Some(user) = new.or(old) {
            lookup.departed.set_provisioned(&(user.tenant.clone(), (&user.id).into()), new);
        }
    }
}
