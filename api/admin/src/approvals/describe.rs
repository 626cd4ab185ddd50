//! The context that requesters and approvers need, although they may not read people, roles or rules.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{PrincipalId, RecordId, RoleId, TenantId};
use only1mcp_domain::model::{Approval, ApprovalSubject, Permission};
use only1mcp_domain::state::State;
use only1mcp_proto::admin as pb;

use super::visibility::Visibility;
use crate::roles::definitions::with_ancestors;

/// Returns the display names of those who have one, by id.
pub(super) fn names<'a>(
    visibility: &Visibility<'_>,
    ids: impl Iterator<Item = &'a PrincipalId>,
) -> BTreeMap<String, String> {
    let people = ids.filter_map(|id| visibility.person(id));
    people.filter(|one| !one.display_name.is_empty()).map(|one| (one.id, one.display_name)).collect()
}

pub(super) fn role(state: &State, tenant: &TenantId, id: &RoleId) -> Option<pb::RoleSummary> {
    let roles = with_ancestors(state, tenant, id);
    let own = roles.first()?;
    let permissions: BTreeSet<&Permission> = roles.iter().flat_map(|role| &role.permissions).collect();
    Some(pb::RoleSummary {
        id: id.to_string(),
        name: own.name.clone(),
        description: own.description.clone(),
        permissions: permissions.into_iter().map(Permission::text).collect(),
    })
}

/// Returns the description of the approval's rule or offer; `None` if that was deleted.
pub(super) fn rule(state: &State, approval: &Approval) -> Option<String> {
    let Approval { tenant, rule, wanted, .. } = approval;
    let description = if matches!(wanted, ApprovalSubject::Call { .. }) {
        state.call_rule(tenant, rule)?.description
    } else if let Some(increase) = wanted.increase() {
        state.budgets.get(&(tenant.clone(), increase.budget.clone()))?.value.description.as_str()
    } else {
        state.plain.access_offers.get(&(tenant.clone(), RecordId::from(rule)))?.value.description.as_str()
    };
    Some(description.to_owned())
}
