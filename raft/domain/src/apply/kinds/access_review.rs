//! Access reviews: which grants are reviewed, by whom, and how often. `apply/reviews/` runs their campaigns.

use crate::apply::change::Change;
use crate::apply::describe::texts_by_name;
use crate::apply::json::Object;
use crate::apply::kinds::{principal, role};
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::reviews::calendar;
use crate::apply::validate::{Check, distinct, ensure, filled, invalid, list, long_list, one_of, text};
use crate::audit::EventKind;
use crate::ids::{PrincipalId, RecordId, RoleId, TenantId};
use crate::limits;
use crate::lookup::{Lookup, set_member};
use crate::model::{AccessReview, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::outcome::Rejection;
use crate::state::State;
use crate::time::TimestampMs;

impl AccessReview {
    /// Returns when the first campaign after `now` opens; 0 if campaigns are only started by hand.
    pub(in crate::apply) fn next_after(&self, now: TimestampMs) -> u64 {
        match self.frequency.as_str() {
            "on_demand" => 0,
            "monthly" => calendar::next_period_ms(now, 1),
            "yearly" => calendar::next_period_ms(now, 12),
            _ => calendar::next_period_ms(now, 3),
        }
    }

    /// Refuses if one of its campaigns has not closed yet. `advice` says what to do then.
    pub(in crate::apply) fn check_idle(&self, state: &State, advice: &str) -> Check {
        match state.active_campaigns(&self.tenant).find(|campaign| campaign.review == self.id) {
            Some(open) => Err(invalid(Self::NAME, format!("has the open campaign {}: {advice}", open.id))),
            None => Ok(()),
        }
    }
}

impl Kind for AccessReview {
    const INFO: KindInfo = KindInfo::new("access_review", "access review")
        .summary("Has reviewers keep or revoke grants, in recurring campaigns.")
        .listed(KindGroup::Access, 140)
        .columns("frequency roles reviewers revoke_unreviewed")
        .main("id title frequency reviewers team_reviewers roles duration_days revoke_unreviewed")
        .presets("frequency=quarterly")
        .page("compliance/reviews")
        .on_delete("Its closed campaigns and their reports are kept.")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const TITLE: &'static str = "access review";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    /// Reviewers revoke grants on behalf of whoever writes the record.
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (|_| limits::ACCESS_REVIEWS_PER_TENANT_MAX, "access reviews in one tenant");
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
            texts([self.tenant.as_str(), self.id.as_str(), &self.title, &self.frequency]),
            texts(self.roles.iter().chain([&self.principal_kind]).chain(self.team_reviewers.keys())),
            texts(self.all_reviewers()),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("title", &self.title)
            .text("frequency", &self.frequency)
            .texts("roles", &self.roles)
            .text("principal_kind", &self.principal_kind)
            .texts("reviewers", &self.reviewers)
            .object("team_reviewers", texts_by_name(&self.team_reviewers))
            .number("duration_days", self.duration_days())
            .number("reminder_days", self.reminder_days())
            .flag("revoke_unreviewed", self.revoke_unreviewed)
            .bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        text("id", self.id.as_str(), limits::REVIEW_ID_BYTES_MAX)?;
        ensure(!self.id.as_str().contains('/'), "id", "contains a slash")?;
        text("title", &self.title, limits::LABEL_BYTES_MAX)?;
        one_of("frequency", &self.frequency, &["monthly", "quarterly", "yearly", "on_demand"])?;
        one_of("principal_kind", &self.principal_kind, &["person", "service"])?;
        list("roles", self.roles.len())?;
        distinct("roles", &self.roles)?;
        for id in &self.roles {
            let id = RoleId::new(id).map_err(|error| invalid("roles", error.to_string()))?;
            role::known(state, &self.tenant, &id)?;
        }
        ensure(!self.reviewers.is_empty(), "reviewers", "is empty: name at least one principal")?;
        list("reviewers", self.reviewers.len())?;
        distinct("reviewers", &self.reviewers)?;
        long_list(state, "team_reviewers", self.team_reviewers.len())?;
        for team in self.team_reviewers.keys() {
            filled("team_reviewers", team, limits::LABEL_BYTES_MAX)?;
        }
        for id in self.all_reviewers() {
            let id = PrincipalId::new(id).map_err(|error| invalid("reviewers", error.to_string()))?;
            principal::find(state, &self.tenant, &id)?;
        }
        let too_long = format!("is more than {}", limits::REVIEW_DAYS_MAX);
        ensure(self.duration_days <= limits::REVIEW_DAYS_MAX, "duration_days", &too_long)?;
        ensure(self.reminder_days <= limits::REVIEW_DAYS_MAX, "reminder_days", &too_long)
    }

    fn accept(&self, change: &mut Change<'_>, old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let unchanged = old.filter(|old| old.frequency == self.frequency);
        let next_at_ms = unchanged.map_or_else(|| self.next_after(change.now()), |old| old.next_at_ms);
        Ok(Self { next_at_ms, ..self.clone() })
    }

    fn check_unused(&self, state: &State) -> Check {
        self.check_idle(state, "close it first")
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (review, is_stored) in [(old, false), (new, true)] {
            if let Some(review) = review.filter(|review| review.next_at_ms > 0) {
                set_member(&mut lookup.reviews_due, (review.next_at_ms, review.key()), is_stored);
            }
        }
    }
}
