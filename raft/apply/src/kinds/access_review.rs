//! Access reviews: which grants are reviewed, by whom, and how often. `reviews/` runs their campaigns.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::ids::{PrincipalId, RoleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{AccessReview, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::change::Change;
use crate::describe::texts_by_name;
use crate::json::Object;
use crate::kinds::{principal, role};
use crate::records::Kind;
use crate::reviews::calendar;
use crate::reviews::scope::active_campaigns;
use crate::validate::{Check, distinct, ensure, filled, invalid, list, long_list, one_of, text};

/// Returns when the first campaign after `now` opens; 0 if campaigns are only started by hand.
pub(crate) fn next_after(review: &AccessReview, now: TimestampMs) -> u64 {
    match review.frequency.as_str() {
        "on_demand" => 0,
        "monthly" => calendar::next_period_ms(now, 1),
        "yearly" => calendar::next_period_ms(now, 12),
        _ => calendar::next_period_ms(now, 3),
    }
}

/// Refuses if one of its campaigns has not closed yet. `advice` says what to do then.
pub(crate) fn check_idle(review: &AccessReview, state: &State, advice: &str) -> Check {
    match active_campaigns(state, &review.tenant).find(|campaign| campaign.review == review.id) {
        Some(open) => {
            Err(invalid(AccessReview::NAME, format!("has the open campaign {}: {advice}", open.id)))
        }
        None => Ok(()),
    }
}

impl Kind for AccessReview {
    const TITLE: &'static str = "access review";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    /// Reviewers revoke grants on behalf of whoever writes the record.
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::RELEASE_24;

    type Options = ();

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
        let next_at_ms = unchanged.map_or_else(|| next_after(self, change.now()), |old| old.next_at_ms);
        Ok(Self { next_at_ms, ..self.clone() })
    }

    fn check_unused(&self, state: &State) -> Check {
        check_idle(self, state, "close it first")
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
