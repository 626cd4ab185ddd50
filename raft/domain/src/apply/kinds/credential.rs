//! The record kind of credentials. `people/proof.rs` writes them.

use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, invalid};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::{Lookup, relist};
use crate::model::{Credential, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::state::State;

impl Kind for Credential {
    const INFO: KindInfo = KindInfo::new("credential", "credential")
        .summary("Which passwords and second factors people have set up.")
        .listed(KindGroup::People, 60)
        .columns("methods invited_at")
        .read_only(
            "People change their own credentials. Administrators can invite, unlock or reset a person.",
        )
        .page("people")
        .impact(ReplayImpact::Everything);
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (limits::subjects_per_tenant_max, "credentials in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PEOPLE;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    /// Excludes the counters: a tenant at its storage quota must not get uncounted guesses.
    fn size_bytes(&self) -> usize {
        let ids = texts([self.tenant.as_str(), self.id.as_str(), &self.invitation]);
        let inviter = self.issued_by.as_ref().map_or(0, |inviter| inviter.size_bytes());
        sum([ids, inviter, self.secrets.size_bytes(), texts(self.methods.iter().chain(&self.names))])
    }

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).texts("methods", &self.methods);
        object.flag("invited", !self.invitation.is_empty()).bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        self.check_unused(state)
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(
            Self::NAME,
            "is changed by its person, or by `ctl principal invite`, `unlock` and `reset`",
        ))
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let [old, new] = [old, new].map(|one| one.map(|one| (&one.tenant, &one.id, &*one.names)));
        relist(&mut lookup.named, old, new);
    }
}
