//! Finds campaigns, the grants that wait for a decision in them, and what reviewers are shown about a grant.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::ReviewCampaign;
use only1mcp_domain::state::State;

/// Returns the tenant's campaigns that have not closed yet.
pub(crate) fn active_campaigns<'s>(
    state: &'s State,
    tenant: &'s TenantId,
) -> impl Iterator<Item = &'s ReviewCampaign> {
    state.lookup.active_campaigns(tenant).filter_map(move |id| state.review_campaign(tenant, id))
}
