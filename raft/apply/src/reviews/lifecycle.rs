//! Opens campaigns, reminds their reviewers and closes them, at the same log index on every node. Each entry does a
//! bounded part of that work; there is at least one per second.

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use only1mcp_domain::audit::RetentionClass;
use only1mcp_domain::ids::{GrantId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::records_of_tenant;
use only1mcp_domain::model::{
    AccessReview, Grant, REVIEW_CLOSE_ACTION, REVIEW_OPEN_ACTION, REVIEW_REMIND_ACTION, ReviewCampaign,
    ReviewOutcome,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::reviews::{Principals, covers, is_pending};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::{DAY_MS, TimestampMs};

use super::calendar;
use super::outcome::{announce, conclude};
use crate::change::Change;
use crate::grant_usage;
use crate::kinds::access_review::next_after;
use crate::records::check_capacity;
use crate::reviews::scope::active_campaigns;
use crate::validate::invalid;

/// The grants and their holders, as campaigns last saw them.
pub(crate) struct Before {
    grants: OrdMap<(TenantId, GrantId), Versioned<Grant>>,
    principals: Principals,
}

impl Before {
    pub(crate) fn of(state: &State) -> Self {
        Self { grants: state.grants.clone(), principals: state.principals.clone() }
    }
}

/// Gives an outcome to pending grants that were deleted or replaced, and deletes their activity. Changes are found by
/// diffing the maps, so no command can omit one.
pub(crate) fn follow_grants(change: &mut Change<'_>, before: &mut Before) {
    if change.state.grant_activity.since.is_none() || before.grants.ptr_eq(&change.state.grants) {
        return;
    }
    let earlier = std::mem::replace(before, Before::of(change.state));
    for item in earlier.grants.diff(&before.grants) {
        let (key, old, new) = match item {
            DiffItem::Add(..) => continue,
            DiffItem::Remove(key, old) => (key, old, None),
            DiffItem::Update { old: (key, old), new: (_, new) } => (key, old, Some(&new.value)),
        };
        let state = &*change.state;
        let waiting = active_campaigns(state, &key.0)
            .filter(|campaign| is_pending(state, campaign, old, &earlier.principals));
        let waiting: Vec<ReviewCampaign> = waiting.cloned().collect();
        let outcome = if new.is_some() { ReviewOutcome::Changed } else { ReviewOutcome::Removed };
        for mut campaign in waiting {
            record(change, &mut campaign, (&old.value, &earlier.principals), outcome);
            change.put(campaign);
        }
        if new.is_none_or(|new| new.principal != old.value.principal || new.role != old.value.role) {
            grant_usage::forget(change, key);
        }
    }
}

/// Records an outcome that no reviewer decided. A grant that cannot be revoked stays, as not reviewed.
fn record(
    change: &mut Change<'_>,
    campaign: &mut ReviewCampaign,
    grant: (&Grant, &Principals),
    outcome: ReviewOutcome,
) {
    let events = conclude(change, campaign, grant, outcome)
        .or_else(|_| conclude(change, campaign, grant, ReviewOutcome::NotReviewed));
    for event in events.unwrap_or_default() {
        change.seal(&event);
    }
}

/// Runs after every accepted entry. [`follow_grants`] must run again afterwards, because this can revoke grants.
pub(crate) fn advance(change: &mut Change<'_>, before: &mut Before) {
    follow_grants(change, before);
    let now = change.now();
    let certain = change.state.horizon().max(change.state.return_limit());
    let due = change.state.lookup.reviews_due.get_min().filter(|(due_ms, _)| *due_ms <= certain.0);
    if let Some(stored) = due.and_then(|(_, key)| change.state.plain.access_reviews.get(key)).cloned() {
        let review = AccessReview { next_at_ms: next_after(&stored.value, now), ..stored.value };
        if change.state.is_active(&review.tenant) == Some(true) {
            // It fails only at the bound of campaigns, which has a capacity warning.
            open(change, &review).ok();
        }
        change.put_unchanged(Versioned { revision: stored.revision, value: review });
    }
    let Some((mut campaign, reached)) = next_due(change.state) else { return };
    if campaign.pending() > 0 && campaign.is_open(reached.0) {
        campaign.remind_at_ms = next_reminder_ms(change.state, &campaign);
        announce(change, &campaign, REVIEW_REMIND_ACTION);
    } else if conclude_unreviewed(change, &mut campaign) {
        let kept_days = change.state.retention.days.of(RetentionClass::Compliance);
        campaign.closed_at_ms = now.0;
        campaign.expires_at_ms = now.plus_ms(u64::from(kept_days) * DAY_MS).0;
        campaign.last_index = change.next_audit_index().0;
        campaign.cursor.clear();
        announce(change, &campaign, REVIEW_CLOSE_ACTION);
    }
    change.put(campaign);
}

/// Returns a campaign that needs a reminder or has ended, and the time by which it is judged. A deadline revokes grants, so
/// it follows the horizon. A campaign that somebody has ended does not wait.
fn next_due(state: &State) -> Option<(ReviewCampaign, TimestampMs)> {
    let due = state.lookup.campaigns_due.iter().take_while(|(due_ms, _)| *due_ms <= state.log_time.0);
    due.take(limits::FORGET_PER_ENTRY_MAX).find_map(|(due_ms, key)| {
        let campaign = &state.plain.review_campaigns.get(key)?.value;
        let reached = if campaign.ends_at_ms == campaign.deadline_ms {
            state.horizon_since(TimestampMs(campaign.opened_at_ms))
        } else {
            state.log_time
        };
        (*due_ms <= reached.0).then(|| (campaign.clone(), reached))
    })
}

/// Opens a campaign on the current grants, and returns its id.
/// Errors: the tenant has too many campaigns; nothing has changed then.
pub(super) fn open(change: &mut Change<'_>, review: &AccessReview) -> Result<RecordId, Rejection> {
    let (state, tenant, now) = (&*change.state, &review.tenant, change.now());
    check_capacity::<ReviewCampaign>(state, tenant)?;
    let name = format!("{}-{}", review.id, calendar::date(now));
    let numbered = (2..=limits::REVIEW_CAMPAIGNS_PER_TENANT_MAX).map(|number| format!("{name}.{number}"));
    let id = std::iter::once(name.clone())
        .chain(numbered)
        .filter_map(|id| RecordId::new(id).ok())
        .find(|id| state.review_campaign(tenant, id).is_none())
        .ok_or_else(|| invalid("id", "leaves no name for a campaign"))?;
    let deadline_ms = now.plus_ms(u64::from(review.duration_days()) * DAY_MS).0;
    let mut campaign = ReviewCampaign {
        tenant: tenant.clone(),
        id: id.clone(),
        review: review.id.clone(),
        title: if review.title.is_empty() { review.id.to_string() } else { review.title.clone() },
        roles: review.roles.clone(),
        principal_kind: review.principal_kind.clone(),
        revoke_unreviewed: review.revoke_unreviewed,
        revision: change.log_index,
        opened_at_ms: now.0,
        deadline_ms,
        ends_at_ms: deadline_ms,
        remind_at_ms: 0,
        closed_at_ms: 0,
        expires_at_ms: 0,
        grants: 0,
        outcomes: Default::default(),
        cursor: String::new(),
        first_index: change.next_audit_index().0,
        last_index: 0,
    };
    let frozen = records_of_tenant(&state.grants, tenant)
        .filter(|(_, record)| covers(&campaign, record, &state.principals))
        .count();
    campaign.grants = frozen as u64;
    campaign.remind_at_ms = next_reminder_ms(state, &campaign);
    announce(change, &campaign, REVIEW_OPEN_ACTION);
    change.put(campaign);
    Ok(id)
}

/// Reminders follow the review's interval, and one comes a day before the deadline.
fn next_reminder_ms(state: &State, campaign: &ReviewCampaign) -> u64 {
    let days = state.review_of(campaign).map_or(limits::REVIEW_DAYS_MAX, AccessReview::reminder_days);
    let last_ms = campaign.deadline_ms.saturating_sub(DAY_MS);
    if state.log_time.0 >= last_ms {
        return campaign.deadline_ms;
    }
    state.log_time.plus_ms(u64::from(days) * DAY_MS).0.min(last_ms)
}

/// Without this check, a tenant whose reviewers have left would lose all its grants at the next deadline.
fn can_be_reviewed(state: &State, campaign: &ReviewCampaign, grant: &Grant) -> bool {
    let holder = state.principals.get(&(grant.tenant.clone(), grant.principal.clone()));
    let team = holder.map(|record| state.team_of(&record.value)).unwrap_or_default();
    state.review_of(campaign).is_some_and(|review| state.has_reviewer(review, &grant.principal, &team))
}

/// Gives an outcome to the next pending grants of a campaign that has ended. Returns whether none is left.
fn conclude_unreviewed(change: &mut Change<'_>, campaign: &mut ReviewCampaign) -> bool {
    let tenant = campaign.tenant.clone();
    // Reviewers of a suspended tenant cannot log in.
    let revokes = campaign.revoke_unreviewed
        && campaign.ends_at_ms == campaign.deadline_ms
        && change.state.is_active(&tenant) == Some(true);
    let Before { grants, principals } = Before::of(change.state);
    let first = || records_of_tenant(&grants, &tenant).next().map(|((_, id), _)| id.clone());
    let Some(start) = GrantId::new(&campaign.cursor).ok().or_else(first) else { return true };
    let rest = grants.range((tenant.clone(), start)..).take_while(|((owner, _), _)| *owner == tenant);
    let mut concluded = 0;
    for (scanned, (_, stored)) in rest.enumerate() {
        if campaign.pending() == 0 {
            break;
        }
        if scanned == limits::REVIEW_GRANTS_SCANNED_MAX || concluded == limits::FORGET_PER_ENTRY_MAX {
            return false;
        }
        if is_pending(change.state, campaign, stored, &principals) {
            let outcome = if revokes && can_be_reviewed(change.state, campaign, &stored.value) {
                ReviewOutcome::AutoRevoked
            } else {
                ReviewOutcome::NotReviewed
            };
            record(change, campaign, (&stored.value, &principals), outcome);
            concluded += 1;
        }
        stored.value.id.as_str().clone_into(&mut campaign.cursor);
    }
    true
}
