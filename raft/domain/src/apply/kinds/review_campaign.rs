//! The campaigns of access reviews, as records. Only `apply/reviews/` writes them.

use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, invalid};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::{Lifetime, Lookup, set_member};
use crate::model::{KindGroup, KindInfo, Permission, ReplayImpact, ReviewCampaign};
use crate::state::State;
use crate::time::TimestampMs;

impl Kind for ReviewCampaign {
    const INFO: KindInfo = KindInfo::new("review_campaign", "review campaign")
        .summary("The open and closed campaigns of access reviews.")
        .listed(KindGroup::Access, 150)
        .columns("review opened_at grants outcomes")
        .read_only("An access review opens them. They expire with the retention of compliance events.")
        .page("compliance/reviews")
        .impact(ReplayImpact::None);
    const TITLE: &'static str = "review campaign";
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (|_| limits::REVIEW_CAMPAIGNS_PER_TENANT_MAX, "review campaigns in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_COMPLIANCE;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.review.as_str(), &self.title, &self.cursor]),
            texts(self.roles.iter().chain([&self.principal_kind]).chain(self.outcomes.keys())),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .texts("roles", &self.roles)
            .text("principal_kind", &self.principal_kind)
            .flag("revoke_unreviewed", self.revoke_unreviewed)
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is written by its access review: use `ctl compliance review start`"))
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "cannot be deleted; it expires with the retention of compliance events"))
    }

    fn lifetime(&self) -> Option<Lifetime> {
        self.is_closed().then_some(Lifetime::Until(TimestampMs(self.expires_at_ms)))
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (campaign, is_stored) in [(old, false), (new, true)] {
            let Some(campaign) = campaign.filter(|campaign| !campaign.is_closed()) else { continue };
            let due_ms = match campaign.pending() {
                0 => 0,
                _ => campaign.remind_at_ms.min(campaign.ends_at_ms),
            };
            set_member(&mut lookup.campaigns_due, (due_ms, campaign.key()), is_stored);
            set_member(&mut lookup.active_campaigns, campaign.key(), is_stored);
        }
    }
}
