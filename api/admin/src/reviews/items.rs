//! Lists the grants that wait for a decision, by principal.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::ids::{PrincipalId, RecordId};
use only1mcp_domain::limits::PAGE_ROWS_MAX;
use only1mcp_domain::lookup::role;
use only1mcp_domain::model::{Grant, Principal, PrincipalKind, ReviewCampaign};
use only1mcp_domain::state::State;
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;

use super::access::{Access, add_names, name_of};
use super::campaigns::info;
use crate::audit::read_record::record_read;
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::{Cursor, filter_digest, page_size};
use crate::ports::View;
use crate::roles::grants::usage;
use crate::wire;

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListReviewItemsRequest,
) -> Result<pb::ListReviewItemsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let id: RecordId = wire::id("campaign", &message.campaign)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let access = Access::of(core, call, &view, &tenant);
    let campaign = access.find((core, call), &view, (&tenant, &id))?.clone();
    let size = page_size(message.page_size)?;
    let filter = filter_digest(call, &[tenant.as_str(), id.as_str()]);
    let after = match message.page_token.as_str() {
        "" => String::new(),
        token => Cursor::open(token, &view, filter)?.after,
    };
    let copy = view.clone();
    let (campaign, mut items, mut awaited) = in_background(call, move |_| {
        let items = pending((&copy, &access), &campaign, &message, &after, size + 1);
        Ok((info(&copy, &access, &campaign), items, awaited_reviewers(&copy, &access, &campaign)))
    })
    .await?;
    let has_more = items.len() > size;
    items.truncate(size);
    let next = items.last().filter(|_| has_more).and_then(|last| {
        let after = format!("{} {}", last.principal, last.grant);
        Cursor { log_index: view.state.last_applied, after }.seal(&view, filter)
    });
    let asked = format!("access review {id}");
    record_read(core, call, AuditReadKind::Query, (tenant.clone(), false), asked, items.len() as u64)?;
    add_names(core, &view.state, &tenant, &mut items);
    for reviewer in &mut awaited {
        reviewer.name = name_of(core, &view.state, &tenant, &reviewer.principal);
    }
    Ok(pb::ListReviewItemsResponse {
        awaited,
        read: core.read_info(&view),
        campaign: Some(campaign),
        items,
        next_page_token: next.unwrap_or_default(),
    })
}

fn awaited_reviewers(view: &View, access: &Access, campaign: &ReviewCampaign) -> Vec<pb::AwaitedReviewer> {
    let state = &*view.state;
    let Some(review) = state.review_of(campaign).filter(|_| campaign.is_open(view.now.0)) else {
        return Vec::new();
    };
    let is_enabled = |id: &&str| {
        let record =
            PrincipalId::new(*id).ok().and_then(|id| state.principals.get(&(campaign.tenant.clone(), id)));
        record.is_some_and(|record| record.value.enabled)
    };
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for holder in state.principals_of(&campaign.tenant) {
        let (pending, team) = (state.pending_grants(campaign, holder).len() as u64, state.team_of(holder));
        if pending == 0 || !(access.sees_all || access.decides_for(review, holder, &team)) {
            continue;
        }
        let mut reviewers: BTreeSet<&str> =
            review.reviewers_of(&holder.id, &team).into_iter().filter(is_enabled).collect();
        if reviewers.is_empty() {
            reviewers.insert("");
        }
        for id in reviewers {
            *counts.entry(id.to_owned()).or_default() += pending;
        }
    }
    let mut all: Vec<_> = counts
        .into_iter()
        .map(|(principal, pending)| pb::AwaitedReviewer { principal, pending, name: String::new() })
        .collect();
    all.sort_by_key(|reviewer| Reverse(reviewer.pending));
    all.truncate(PAGE_ROWS_MAX);
    all
}

/// Returns up to `count` items that follow `after`, which is empty or `PRINCIPAL GRANT`.
fn pending(
    (view, access): (&View, &Access),
    campaign: &ReviewCampaign,
    request: &pb::ListReviewItemsRequest,
    after: &str,
    count: usize,
) -> Vec<pb::ReviewItem> {
    let (state, mut items) = (&*view.state, Vec::new());
    let Some(review) = state.review_of(campaign).filter(|_| campaign.is_open(view.now.0)) else {
        return items;
    };
    let after = after.split_once(' ').unwrap_or_default();
    let idle_since_ms = view.now.0.saturating_sub(u64::from(request.unused_days) * DAY_MS);
    let in_rules = state.roles_in_rules(&campaign.tenant);
    let is_wanted = |grant: &Grant| {
        let is_idle = || state.grant_idle_since(grant, &in_rules).is_some_and(|at| at.0 < idle_since_ms);
        (grant.principal.as_str(), grant.id.as_str()) > after
            && (request.role.is_empty() || grant.role.as_str() == request.role)
            && (request.unused_days == 0 || is_idle())
    };
    for holder in state.principals_of(&campaign.tenant).filter(|holder| holder.id.as_str() >= after.0) {
        let team = state.team_of(holder);
        let may_decide = access.decides_for(review, holder, &team);
        if !may_decide && (request.only_mine || !access.sees_all) {
            continue;
        }
        let has_reviewer = state.has_reviewer(review, &holder.id, &team);
        for grant in state.pending_grants(campaign, holder).into_iter().filter(|grant| is_wanted(grant)) {
            items.push(pb::ReviewItem {
                team: team.clone(),
                may_decide,
                has_reviewer,
                role_in_rules: state.grant_gives_any(grant, &in_rules),
                ..item(state, holder, grant)
            });
            if items.len() == count {
                return items;
            }
        }
    }
    items
}

/// Returns all grants of the campaign that have no outcome yet.
pub(super) fn all_pending(state: &State, campaign: &ReviewCampaign) -> Vec<pb::ReviewItem> {
    let of_holder = |holder| {
        state.pending_grants(campaign, holder).into_iter().map(move |grant| item(state, holder, grant))
    };
    state.principals_of(&campaign.tenant).flat_map(of_holder).collect()
}

fn item(state: &State, holder: &Principal, grant: &Grant) -> pb::ReviewItem {
    let kind = if holder.kind == PrincipalKind::Service { "service" } else { "person" };
    let description = role(state, &grant.tenant, &grant.role).map(|role| role.description.clone());
    pb::ReviewItem {
        grant: grant.id.to_string(),
        principal: holder.id.to_string(),
        principal_kind: kind.to_owned(),
        role: grant.role.to_string(),
        role_description: description.unwrap_or_default(),
        granted_by: grant.created_by.clone(),
        granted_at_ms: grant.created_at.0,
        usage: Some(usage(state, grant)),
        managed_by: state.grant_managed_by(grant).unwrap_or_default(),
        ..Default::default()
    }
}
