//! Who sees what of a tenant's access reviews. A reviewer needs no role, and sees only the grants it may decide on.

use std::collections::BTreeMap;

use only1mcp_apply::check_key_reach;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{DecisionId, PrincipalId, RecordId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AccessReview, ApiKey, Permission, Principal, ReviewCampaign};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use crate::authority::RequiredAuthority::InTenant;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::{AdminRefusal, View};
use crate::subjects::open_principal;

#[derive(Clone)]
pub(crate) struct Access {
    pub(super) sees_all: bool,
    /// The caller, if it belongs to the tenant and its key is neither scoped nor from an issuer who could not review.
    caller: Option<PrincipalId>,
}

impl Access {
    pub(crate) fn of(core: &Core, call: &AdminCall, view: &View, tenant: &TenantId) -> Self {
        let permissions = [Permission::AuditView, Permission::RoleAssign];
        let sees_all = permissions.into_iter().any(|one| core.may(call, view, tenant, &InTenant(one)));
        let key = call.identity.key.as_ref().and_then(|id| view.state.api_keys.get(id));
        let reaches = |key: &ApiKey| {
            let mut reviews = of_tenant(&view.state.plain.access_reviews, tenant);
            !key.is_scoped()
                && reviews.all(|review| check_key_reach(&view.state, key, review.id.as_str()).is_ok())
        };
        let may_review = call.identity.tenant == *tenant && key.is_none_or(|key| reaches(&key.value));
        Self { sees_all, caller: may_review.then(|| call.identity.principal.clone()) }
    }

    /// Whether there is anything for the caller to see.
    pub(crate) fn is_concerned(&self, state: &State, tenant: &TenantId) -> bool {
        self.sees_all || of_tenant(&state.plain.access_reviews, tenant).any(|review| self.reviews(review))
    }

    pub(super) fn reviews(&self, review: &AccessReview) -> bool {
        self.caller.as_ref().is_some_and(|caller| review.all_reviewers().any(|one| one == caller.as_str()))
    }

    pub(super) fn sees(&self, state: &State, campaign: &ReviewCampaign) -> bool {
        self.sees_all || state.review_of(campaign).is_some_and(|review| self.reviews(review))
    }

    /// Whether the caller may decide on the grants of `holder`, a member of `team`.
    pub(super) fn decides_for(&self, review: &AccessReview, holder: &Principal, team: &str) -> bool {
        self.caller
            .as_ref()
            .is_some_and(|caller| review.reviewers_of(&holder.id, team).contains(&caller.as_str()))
    }

    /// Returns a campaign that the caller may see.
    /// Errors: `NotEntitled`, after the refusal was recorded, whether or not the campaign exists.
    pub(super) fn find<'v>(
        &self,
        (core, call): (&Core, &AdminCall),
        view: &'v View,
        (tenant, id): (&TenantId, &RecordId),
    ) -> Result<&'v ReviewCampaign, AdminError> {
        match view.state.review_campaign(tenant, id) {
            Some(campaign) if self.sees(&view.state, campaign) => return Ok(campaign),
            None if self.sees_all => return Err(AdminError::not_found_in("review campaign", (tenant, id))),
            _ => {}
        }
        let decision = core.ports.host.record_refusal(AdminRefusal {
            decision: DecisionId(core.random_id().0),
            caller: call.caller(),
            tenant: tenant.clone(),
            method: call.method,
            permission: Permission::RoleAssign,
            reason: Reason::NoPermission,
            revision: view.state.policy_revision,
            at: TimestampMs(core.ports.host.now_ms()),
        });
        let detail = format!(
            "you are not a reviewer of a campaign {id}: check its id, or ask to be added to its review"
        );
        Err(AdminError::NotEntitled { code: "NO_PERMISSION", detail, decision })
    }
}

/// Returns a principal's name, or else its id.
pub(super) fn name_of(core: &Core, state: &State, tenant: &TenantId, id: &str) -> String {
    let record = PrincipalId::new(id).ok().and_then(|id| state.principals.get(&(tenant.clone(), id)));
    let opened = record.map(|record| open_principal(core, state, &record.value)).unwrap_or_default();
    [opened.display_name, opened.email]
        .into_iter()
        .find(|name| !name.is_empty())
        .unwrap_or_else(|| id.to_owned())
}

/// Fills in the names of the items' holders, granters and reviewers.
pub(super) fn add_names(core: &Core, state: &State, tenant: &TenantId, items: &mut [pb::ReviewItem]) {
    let mut known: BTreeMap<String, String> = BTreeMap::new();
    let mut name =
        |id: &str| known.entry(id.to_owned()).or_insert_with(|| name_of(core, state, tenant, id)).clone();
    let prefix = format!("{tenant}/");
    for item in items {
        item.principal_name = name(&item.principal);
        item.reviewer_name = name(&item.reviewer);
        item.granted_by_name = match item.granted_by.strip_prefix(&prefix) {
            Some(id) => name(id),
            None => item.granted_by.clone(),
        };
    }
}
