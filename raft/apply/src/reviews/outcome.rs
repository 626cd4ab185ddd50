//! Gives grants their outcome in a campaign, and builds the campaign's events.

use std::collections::BTreeSet;

use only1mcp_domain::audit::{AuditEvent, EventKind, EventResource, Severity};
use only1mcp_domain::command::RecordCommand;
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    AccessReview, Grant, Permission, REVIEW_OUTCOME_ACTION, REVIEW_REVOKE_ACTION, ReviewCampaign,
    ReviewOutcome,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::administrators::is_lasting_administrator;
use only1mcp_domain::query::grant_usage::permissions_of;
use only1mcp_domain::query::holdings::grants;
use only1mcp_domain::query::reviews::{Principals, holder_kind};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use super::calendar;
use crate::activity_event::{detail, event_by_node};
use crate::change::Change;
use crate::people::administrators::check_tenant_lockout;
use crate::records::{Kind as _, apply_one};
use crate::validate::{Check, ensure};

fn event(change: &Change<'_>, campaign: &ReviewCampaign, action: &str) -> AuditEvent {
    AuditEvent {
        kind: EventKind::ComplianceCheck,
        severity: Severity::Notice,
        tenant: campaign.tenant.clone(),
        action: action.to_owned(),
        resource: EventResource { kind: ReviewCampaign::NAME.to_owned(), id: campaign.id.to_string() },
        ..event_by_node(change, change.node(), change.now())
    }
}

/// Appends an event with the campaign's terms and progress, for alerts and reports.
pub(super) fn announce(change: &mut Change<'_>, campaign: &ReviewCampaign, action: &str) {
    let (state, ReviewCampaign { tenant, id, .. }) = (&*change.state, campaign);
    let reviewers: BTreeSet<&str> =
        state.review_of(campaign).into_iter().flat_map(AccessReview::all_reviewers).collect();
    let address = state.browser_providers(tenant).next().map_or("", |provider| &provider.address);
    let mut details = vec![
        detail("review", campaign.review.as_str()),
        detail("title", campaign.title.as_str()),
        detail("revision", campaign.revision.to_string()),
        detail("opened_at_ms", campaign.opened_at_ms.to_string()),
        detail("deadline_ms", campaign.deadline_ms.to_string()),
        detail("deadline", calendar::date(TimestampMs(campaign.deadline_ms))),
        detail("grants", campaign.grants.to_string()),
        detail("pending", campaign.pending().to_string()),
        detail("first_index", campaign.first_index.to_string()),
        detail("reviewers", Vec::from_iter(reviewers).join(" ")),
        detail("link", format!("{address}/console/{tenant}/compliance/reviews/{id}")),
    ];
    details.extend(ReviewOutcome::ALL.iter().map(|one| detail(one.name(), campaign.count(*one).to_string())));
    let after_state = Some(campaign.describe(state.feature_level()));
    let event = AuditEvent { details, after_state, ..event(change, campaign, action) };
    change.seal(&event);
}

/// Counts the outcome, revokes the grant if the outcome says so, and returns the events. The caller appends them, and
/// stores the campaign.
/// Errors: the revocation is refused; nothing has changed then.
pub(super) fn conclude(
    change: &mut Change<'_>,
    campaign: &mut ReviewCampaign,
    (grant, principals): (&Grant, &Principals),
    outcome: ReviewOutcome,
) -> Result<Vec<AuditEvent>, Rejection> {
    let mut details = grant_details(change.state, grant, principals);
    details.push(detail("outcome", outcome.name()));
    let mut events = vec![AuditEvent { details, ..event(change, campaign, REVIEW_OUTCOME_ACTION) }];
    if outcome.revokes() {
        revoke(change, grant)?;
        events.push(AuditEvent {
            kind: EventKind::RoleRevoked,
            resource: EventResource { kind: Grant::NAME.to_owned(), id: grant.id.to_string() },
            before_state: Some(grant.describe(change.state.feature_level())),
            details: vec![
                detail("principal", grant.principal.as_str()),
                detail("role", grant.role.as_str()),
                detail("campaign", campaign.id.as_str()),
            ],
            ..event(change, campaign, REVIEW_REVOKE_ACTION)
        });
    }
    let count = campaign.count(outcome).saturating_add(1);
    campaign.outcomes.insert(outcome.name().to_owned(), count);
    Ok(events)
}

fn grant_details(state: &State, grant: &Grant, principals: &Principals) -> Vec<(String, String)> {
    let usage = state.grant_usage(grant);
    let unused = usage.unused_permissions.iter().take(limits::UNUSED_PERMISSIONS_NAMED_MAX);
    let mut details = vec![
        detail("grant", grant.id.as_str()),
        detail("principal", grant.principal.as_str()),
        detail("principal_kind", holder_kind(principals, grant)),
        detail("role", grant.role.as_str()),
        detail("granted_by", grant.created_by.as_str()),
        detail("granted_at_ms", grant.created_at.0.to_string()),
    ];
    if usage.is_recorded {
        details.push(detail("unused_permission_count", usage.unused_permissions.len().to_string()));
        details.push(detail("unused_permissions", Vec::from_iter(unused.map(Permission::text)).join(", ")));
    }
    details.extend(usage.last_used_at.map(|at| detail("last_used_at_ms", at.0.to_string())));
    details.extend(usage.recorded_since.map(|at| detail("recorded_since_ms", at.0.to_string())));
    details.extend(state.grant_managed_by(grant).map(|manager| detail("managed_by", manager)));
    details
}

/// Revokes the grant as `RevokeGrant` does. A review never leaves its tenant without an administrator. INVARIANT: P4
fn revoke(change: &mut Change<'_>, grant: &Grant) -> Check {
    let command = RecordCommand::RevokeGrant { tenant: grant.tenant.clone(), grant: grant.id.clone() };
    if !gives_admin(change.state, grant) {
        return apply_one(change, &command).map(drop);
    }
    let problem = format!("includes {}, the last grant of an administrator in the tenant: keep it", grant.id);
    ensure(has_other_administrator(change.state, grant), "grants", &problem)?;
    let savepoint = change.savepoint();
    let result = apply_one(change, &command).and_then(|_| check_tenant_lockout(change, &grant.tenant));
    if result.is_err() {
        change.roll_back(savepoint);
    }
    result
}

fn gives_admin(state: &State, grant: &Grant) -> bool {
    permissions_of(state, grant).contains(&Permission::GlobalAdmin)
}

/// An administrator whose grant expires, or who cannot authenticate, does not replace a lasting one.
fn has_other_administrator(state: &State, revoked: &Grant) -> bool {
    let (tenant, must_last) = (&revoked.tenant, is_lasting_administrator(state, revoked, None));
    let replaces = |grant: &Grant| {
        if must_last { is_lasting_administrator(state, grant, None) } else { gives_admin(state, grant) }
    };
    // The holders of the same role come first, because one of them usually remains.
    let peers = state.lookup.grants_to(tenant, &revoked.role).filter_map(|id| {
        let grant = &state.grants.get(&(tenant.clone(), id.clone()))?.value;
        state.principals.get(&(tenant.clone(), grant.principal.clone())).map(|record| &record.value)
    });
    peers.chain(state.principals_of(tenant)).filter(|principal| principal.enabled).any(|principal| {
        grants(state, tenant, &principal.id, state.log_time)
            .any(|grant| grant.id != revoked.id && replaces(grant))
    })
}
