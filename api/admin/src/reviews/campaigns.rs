//! Lists, starts and closes campaigns, and passes on the decisions of reviewers.

use std::cmp::Reverse;

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{GrantId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, Permission, ReviewCampaign, ReviewCommand, ReviewStep};
use only1mcp_proto::admin as pb;
use only1mcp_proto::codec::write_plain;
use only1mcp_proto::model as m;
use only1mcp_proto::model::plain_record::Kind;
use pb::decide_grants_request::Verdict;

use super::access::Access;
use crate::authority::RequiredAuthority::InTenant;
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::{Consistency, View};
use crate::wire;

pub(super) fn to_wire(campaign: &ReviewCampaign) -> m::ReviewCampaign {
    match write_plain(&AnyRecord::from(campaign.clone())).and_then(|record| record.kind) {
        Some(Kind::ReviewCampaign(message)) => message,
        _ => m::ReviewCampaign::default(),
    }
}

/// For a reviewer of an open campaign, this looks at every principal of the tenant.
pub(super) fn info(view: &View, access: &Access, campaign: &ReviewCampaign) -> pb::CampaignInfo {
    let (state, is_open) = (&*view.state, campaign.is_open(view.now.0));
    let own = state.review_of(campaign).filter(|review| is_open && access.reviews(review));
    let pending_for_caller: usize = own.map_or(0, |review| {
        let holders = state.principals_of(&campaign.tenant);
        holders
            .filter(|holder| access.decides_for(review, holder, &state.team_of(holder)))
            .map(|holder| state.pending_grants(campaign, holder).len())
            .sum()
    });
    let status = match (is_open, campaign.is_closed()) {
        (true, _) => "open",
        (false, false) => "closing",
        (false, true) => "closed",
    };
    pb::CampaignInfo {
        campaign: Some(to_wire(campaign)),
        status: status.to_owned(),
        pending: campaign.pending(),
        pending_for_caller: pending_for_caller as u64,
    }
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListCampaignsRequest,
) -> Result<pb::ListCampaignsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    if tenant != call.identity.tenant {
        core.authorize_need(call, &view, &tenant, &InTenant(Permission::AuditView))?;
    }
    let (access, read) = (Access::of(core, call, &view, &tenant), core.read_info(&view));
    in_background(call, move |_| {
        let state = &*view.state;
        let mut seen: Vec<&ReviewCampaign> =
            state.review_campaigns(&tenant).filter(|campaign| access.sees(state, campaign)).collect();
        seen.sort_by_key(|campaign| (campaign.is_closed(), Reverse(campaign.first_index)));
        seen.truncate(limits::PAGE_ROWS_MAX);
        let campaigns = seen.into_iter().map(|campaign| info(&view, &access, campaign)).collect();
        let reviews = of_tenant(&state.plain.access_reviews, &tenant).filter(|_| access.sees_all);
        let reviews =
            reviews.filter_map(|review| match write_plain(&AnyRecord::from(review.clone()))?.kind? {
                Kind::AccessReview(message) => Some(message),
                _ => None,
            });
        Ok(pb::ListCampaignsResponse { read, campaigns, reviews: reviews.collect() })
    })
    .await
}

fn command(
    (tenant, id): (&TenantId, &RecordId),
    step: ReviewStep,
    grants: Vec<GrantId>,
    reason: &str,
) -> Result<Command, AdminError> {
    if grants.len() > limits::REVIEW_DECISIONS_MAX {
        let problem = format!("has more than {} entries", limits::REVIEW_DECISIONS_MAX);
        return Err(AdminError::invalid("grants", problem));
    }
    if reason.len() > limits::LABEL_BYTES_MAX {
        return Err(AdminError::invalid(
            "reason",
            format!("has more than {} bytes", limits::LABEL_BYTES_MAX),
        ));
    }
    let (tenant, id, reason) = (tenant.clone(), id.clone(), reason.trim().to_owned());
    Ok(Command::Review(ReviewCommand { tenant, id, step, grants, reason }))
}

pub(crate) async fn start(
    core: &Core,
    call: &AdminCall,
    message: pb::StartCampaignRequest,
) -> Result<pb::StartCampaignResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let review: RecordId = wire::id("review", &message.review)?;
    let write = core.write(call, &message, tenant.clone(), |_, _| {
        command((&tenant, &review), ReviewStep::Start, Vec::new(), "")
    });
    let result = write.await?;
    // The write stands even if this read fails, so the response then lacks only the campaign.
    let newest = core.ports.cluster.consistent(Consistency::Linearizable, call.deadline).await;
    let view = newest.unwrap_or_else(|_| core.ports.cluster.view());
    let log_index = result.as_ref().map(|result| result.log_index);
    let campaign = view
        .state
        .review_campaigns(&tenant)
        .find(|campaign| campaign.review == review && Some(campaign.revision) == log_index)
        .map(to_wire);
    Ok(pb::StartCampaignResponse { result, campaign })
}

pub(crate) async fn close(
    core: &Core,
    call: &AdminCall,
    message: pb::CloseCampaignRequest,
) -> Result<pb::CloseCampaignResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let id: RecordId = wire::id("campaign", &message.campaign)?;
    let write = core.write(call, &message, tenant.clone(), |_, _| {
        command((&tenant, &id), ReviewStep::End, Vec::new(), &message.reason)
    });
    Ok(pb::CloseCampaignResponse { result: write.await? })
}

pub(crate) async fn decide(
    core: &Core,
    call: &AdminCall,
    message: pb::DecideGrantsRequest,
) -> Result<pb::DecideGrantsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let id: RecordId = wire::id("campaign", &message.campaign)?;
    let mut managed = Vec::new();
    let write = core.write(call, &message, tenant.clone(), |_, view| {
        Access::of(core, call, view, &tenant).find((core, call), view, (&tenant, &id))?;
        let step = match message.verdict() {
            Verdict::Keep => ReviewStep::Keep,
            Verdict::Revoke => ReviewStep::Revoke,
            Verdict::Unspecified => return Err(AdminError::invalid("verdict", "is neither KEEP nor REVOKE")),
        };
        let grants: Vec<GrantId> = wire::ids("grants", &message.grants)?;
        if step == ReviewStep::Revoke {
            managed.extend(grants.iter().filter_map(|grant| managed_item(view, &tenant, grant)));
        }
        command((&tenant, &id), step, grants, &message.reason)
    });
    let result = write.await?;
    Ok(pb::DecideGrantsResponse { result, managed })
}

fn managed_item(view: &View, tenant: &TenantId, id: &GrantId) -> Option<pb::ReviewItem> {
    let grant = &view.state.grants.get(&(tenant.clone(), id.clone()))?.value;
    Some(pb::ReviewItem {
        managed_by: view.state.grant_managed_by(grant)?,
        grant: id.to_string(),
        principal: grant.principal.to_string(),
        role: grant.role.to_string(),
        ..Default::default()
    })
}
