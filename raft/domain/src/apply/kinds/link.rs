//! Validation and event descriptions of links between provider accounts and principals.

use crate::apply::audit::Report;
use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::kinds::principal;
use crate::apply::people::withdrawal;
use crate::apply::records::{CountBound, Kind, texts};
use crate::apply::validate::Check;
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{KindGroup, KindInfo, Link, Permission, ReplayImpact};
use crate::outcome::Rejection;
use crate::state::State;

impl Kind for Link {
    const INFO: KindInfo = KindInfo::new("link", "account link")
        .summary("Maps an account at an identity provider to a person.")
        .listed(KindGroup::People, 50)
        .columns("provider")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    /// Reassigning a link allows impersonating its user.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (limits::links_per_tenant_max, "links in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_TOKENS;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str(), self.provider.as_str(), self.principal.as_str()])
    }

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).text("provider", &self.provider);
        object.text("principal", &self.principal).bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        principal::find(state, &self.tenant, &self.principal).map(drop)
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        if let Some(old) = old.filter(|old| old.principal != self.principal) {
            withdrawal::follow_link(change, old);
        }
        Ok(report)
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        withdrawal::follow_link(change, self);
        report
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let place = |link: &Self| (link.tenant.clone(), link.principal.clone(), link.id.clone());
        old.map(|old| lookup.links_of.remove(&place(old)));
        new.map(|new| lookup.links_of.insert(place(new)));
    }
}
