//! Which grants an access review covers, and who reviews them.

use imbl::OrdMap;

use crate::cost::{CostOwner, Spender};
use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::lookup::of_tenant;
use crate::model::{AccessReview, Grant, Principal, PrincipalKind, RecordName, ReviewCampaign};
use crate::query::holdings::is_past;
use crate::records::Keyed as _;
use crate::state::{State, Versioned};
use crate::time::TimestampMs;

pub type Principals = OrdMap<(TenantId, PrincipalId), Versioned<Principal>>;

/// Returns `person` or `service`.
pub fn holder_kind(principals: &Principals, grant: &Grant) -> &'static str {
    match principals.get(&(grant.tenant.clone(), grant.principal.clone())).map(|record| record.value.kind) {
        Some(PrincipalKind::Service) => "service",
        Some(PrincipalKind::Person) | None => "person",
    }
}

/// Whether the campaign covers this version of the grant, and has no outcome for it. `principals` includes its holder.
pub fn is_pending(
    state: &State,
    campaign: &ReviewCampaign,
    record: &Versioned<Grant>,
    principals: &Principals,
) -> bool {
    let grant = &record.value;
    covers(campaign, record, principals)
        && grant.id.as_str() > campaign.cursor.as_str()
        && state.grant_activity.of(grant).is_none_or(|of| !of.reviewed_in.contains(&campaign.first_index))
}

pub fn covers(campaign: &ReviewCampaign, record: &Versioned<Grant>, principals: &Principals) -> bool {
    let grant = &record.value;
    record.revision <= campaign.revision
        && grant.tenant == campaign.tenant
        && !is_past(grant.expires_at, TimestampMs(campaign.opened_at_ms))
        && (campaign.roles.is_empty() || campaign.roles.iter().any(|role| role == grant.role.as_str()))
        && (campaign.principal_kind.is_empty() || campaign.principal_kind == holder_kind(principals, grant))
}

impl State {
    pub fn review_campaigns<'s>(&'s self, tenant: &'s TenantId) -> impl Iterator<Item = &'s ReviewCampaign> {
        of_tenant(&self.plain.review_campaigns, tenant)
    }

    pub fn review_campaign(&self, tenant: &TenantId, id: &RecordId) -> Option<&ReviewCampaign> {
        self.plain.review_campaigns.get(&(tenant.clone(), id.clone())).map(|record| &record.value)
    }

    /// Returns the review that names the campaign's reviewers. Only a closed campaign can lack one.
    pub fn review_of(&self, campaign: &ReviewCampaign) -> Option<&AccessReview> {
        let key = (campaign.tenant.clone(), campaign.review.clone());
        self.plain.access_reviews.get(&key).map(|record| &record.value)
    }

    /// Returns the principal's grants that have no outcome in the campaign yet, in the order of their ids.
    pub fn pending_grants<'s>(&'s self, campaign: &ReviewCampaign, holder: &'s Principal) -> Vec<&'s Grant> {
        let ids = self.lookup.grants_of(&holder.tenant, &holder.id);
        ids.filter_map(|id| self.grants.get(&(holder.tenant.clone(), id.clone())))
            .filter(|record| !campaign.is_closed() && is_pending(self, campaign, record, &self.principals))
            .map(|record| &record.value)
            .collect()
    }

    /// Returns the `first_index` of the campaigns that last kept the grant, or an earlier version of it.
    pub fn grant_kept_in(&self, grant: &Grant) -> &[u64] {
        self.grant_activity.of(grant).map(|activity| activity.reviewed_in.as_slice()).unwrap_or_default()
    }

    /// Whether an enabled principal may decide on the grants of `holder`, a member of `team`.
    pub fn has_reviewer(&self, review: &AccessReview, holder: &PrincipalId, team: &str) -> bool {
        let mut ids =
            review.reviewers_of(holder, team).into_iter().filter_map(|id| PrincipalId::new(id).ok());
        ids.any(|id| self.principals.get(&(review.tenant.clone(), id)).is_some_and(|one| one.value.enabled))
    }

    /// Returns the team that the principal's costs are attributed to; empty if there is none. Encrypted attributes do not
    /// count, because `apply` cannot read them.
    pub fn team_of(&self, principal: &Principal) -> String {
        let tenant = &principal.tenant;
        let groups = &self.groups_of(tenant, &principal.id);
        let spender = Spender { tenant, principal: &principal.id, project: None, key: None, groups };
        CostOwner::of(self, tenant, spender, || Some(principal.attributes.clone())).team
    }

    /// Returns where the grant comes from, as `provider okta`, `scim okta` or `source NAME`.
    pub fn grant_managed_by(&self, grant: &Grant) -> Option<String> {
        if grant.created_by.starts_with("provider ") || grant.created_by.starts_with("scim ") {
            return Some(grant.created_by.clone());
        }
        let source = self.sources.get(&RecordName::of::<Grant>(&grant.key(), &grant.tenant))?;
        Some(format!("source {source}"))
    }
}
