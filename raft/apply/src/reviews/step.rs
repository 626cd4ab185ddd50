//! Applies the commands of access reviews: starting and ending a campaign, and the decisions of reviewers.

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::command::Actor;
use only1mcp_domain::limits;
use only1mcp_domain::model::{AccessReview, Grant, ReviewCampaign, ReviewCommand, ReviewOutcome, ReviewStep};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::reviews::is_pending;
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use super::lifecycle::open;
use super::outcome::conclude;
use crate::activity_event::detail;
use crate::audit::{Report, event_actor};
use crate::change::Change;
use crate::grant_usage;
use crate::kinds::access_review::check_idle;
use crate::kinds::principal;
use crate::kinds::tenant::{ensure_open, not_found};
use crate::records::Kind as _;
use crate::reviews::scope::active_campaigns;
use crate::validate::{Check, ensure, erasable_text, invalid, list_of};

/// Appends events of its own, and only after every check has passed.
pub(crate) fn take_step(change: &mut Change<'_>, command: &ReviewCommand) -> Result<Report, Rejection> {
    let is_supported = change.state.feature_level() >= limits::RELEASE_24;
    ensure(is_supported, AccessReview::NAME, "needs feature level 24")?;
    ensure_open(change.state, &command.tenant)?;
    erasable_text(change.state, "reason", &command.reason, limits::LABEL_BYTES_MAX)?;
    let report = Report::changed(None, None).detail("reason", command.reason.as_str());
    let outcome = match command.step {
        ReviewStep::Start => {
            let review = change.state.plain.access_reviews.get(&(command.tenant.clone(), command.id.clone()));
            let review = review.ok_or_else(|| not_found(AccessReview::TITLE, command.id.as_str()))?;
            let review = review.value.clone();
            check_idle(&review, change.state, "finish or close it first")?;
            return Ok(report.detail("campaign", open(change, &review)?.as_str()));
        }
        ReviewStep::End => {
            let (campaign, ends_at_ms) = (open_campaign(change.state, command)?, change.now().0);
            change.put(ReviewCampaign { ends_at_ms, ..campaign });
            return Ok(report);
        }
        ReviewStep::Keep => ReviewOutcome::Kept,
        ReviewStep::Revoke => ReviewOutcome::Revoked,
    };
    let savepoint = change.savepoint();
    match decide(change, command, outcome) {
        Ok(events) => {
            for event in &events {
                change.seal(event);
            }
            Ok(report.detail("grants", command.grants.len().to_string()))
        }
        Err(rejection) => {
            change.roll_back(savepoint);
            Err(rejection)
        }
    }
}

fn open_campaign(state: &State, command: &ReviewCommand) -> Result<ReviewCampaign, Rejection> {
    let campaign = state.review_campaign(&command.tenant, &command.id);
    let campaign = campaign.ok_or_else(|| not_found(ReviewCampaign::TITLE, command.id.as_str()))?;
    ensure(campaign.is_open(state.log_time.0), "campaign", "has ended")?;
    Ok(campaign.clone())
}

fn forbidden(whose: &str) -> Rejection {
    Rejection::Forbidden { permission: format!("of {whose}") }
}

/// Returns the review in which the actor is a reviewer. Others do not learn whether the campaign exists.
fn review_by(state: &State, command: &ReviewCommand, actor: &Actor) -> Result<AccessReview, Rejection> {
    let key = actor.key.as_ref().and_then(|id| state.api_keys.get(id)).map(|record| &record.value);
    // An impersonator could otherwise keep its own grants in the name of a reviewer.
    if key.is_some_and(|key| key.run_as.is_some() || key.is_for_tools_only()) {
        return Err(forbidden("a key that is neither run-as nor limited to tools"));
    }
    let campaign = state.review_campaign(&command.tenant, &command.id);
    let review = campaign.and_then(|campaign| state.review_of(campaign)).filter(|review| {
        actor.tenant == review.tenant && review.all_reviewers().any(|one| one == actor.principal.as_str())
    });
    review.cloned().ok_or_else(|| forbidden(&format!("a reviewer of {}", command.id)))
}

fn check_reviewer(state: &State, review: &AccessReview, grant: &Grant, actor: &Actor) -> Check {
    if grant.principal == actor.principal {
        return Err(forbidden("a reviewer other than the grant's holder"));
    }
    let team = state.team_of(&principal::find(state, &grant.tenant, &grant.principal)?.value);
    if review.reviewers_of(&grant.principal, &team).contains(&actor.principal.as_str()) {
        return Ok(());
    }
    Err(forbidden(&format!("a reviewer of the grant {}", grant.id)))
}

fn decide(
    change: &mut Change<'_>,
    command: &ReviewCommand,
    outcome: ReviewOutcome,
) -> Result<Vec<AuditEvent>, Rejection> {
    let (actor, tenant) = (change.actor(), &command.tenant);
    let review = review_by(change.state, command, actor)?;
    let mut campaign = open_campaign(change.state, command)?;
    ensure(!command.grants.is_empty(), "grants", "is empty")?;
    list_of("grants", command.grants.len(), limits::REVIEW_DECISIONS_MAX)?;
    let active: Vec<u64> = active_campaigns(change.state, tenant).map(|one| one.first_index).collect();
    let (principals, mut events) = (change.state.principals.clone(), Vec::new());
    for id in &command.grants {
        let (state, key) = (&*change.state, (tenant.clone(), id.clone()));
        let record =
            state.grants.get(&key).filter(|record| is_pending(state, &campaign, record, &principals));
        let grant = record.map(|record| record.value.clone()).ok_or_else(|| {
            invalid("grants", format!("includes {id}, which is already decided or not in the campaign"))
        })?;
        check_reviewer(state, &review, &grant, actor)?;
        let mut activity = state.grant_activity.of(&grant).cloned().unwrap_or_default();
        activity.reviewed_in.retain(|index| active.contains(index));
        activity.reviewed_in.push(campaign.first_index);
        grant_usage::put(change, key, activity);
        events.extend(conclude(change, &mut campaign, (&grant, &principals), outcome)?);
    }
    change.put(campaign);
    for event in &mut events {
        event.actor = event_actor(actor);
        event.details.push(detail("reviewer", actor.principal.as_str()));
        event.details.push(("reason".to_owned(), command.reason.clone()));
    }
    Ok(events)
}
