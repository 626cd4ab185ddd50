//! Compares the conditions on a grantee's present access with those on the role that gets new tools.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{PrincipalId, RoleId};
use only1mcp_domain::lookup;
use only1mcp_domain::model::{Approval, Constraints, Grant, Role};

use super::draft::Draft;
use super::evaluator::lineage;

pub(super) struct PresentAccess {
    /// Each role, and for a principal the grant that gives it.
    held: Vec<(RoleId, Option<Grant>)>,
}

fn requires_mfa(draft: &Draft<'_>, role: &Role) -> bool {
    role.constraints.mfa_required || draft.state.policy_asks_second_factor(&draft.scope.tenant, &role.id)
}

/// Whether all that the role gives, also by inheritance, needs a second factor.
fn always_requires_mfa(draft: &Draft<'_>, id: &RoleId) -> bool {
    let (mut seen, mut open) = (BTreeSet::new(), vec![id]);
    while let Some(id) = open.pop() {
        let Some(role) = lookup::role(&draft.state, &draft.scope.tenant, id) else { return false };
        if seen.insert(id) && !requires_mfa(draft, role) {
            if !role.permissions.is_empty() || role.inherits_from.is_empty() {
                return false;
            }
            open.extend(&role.inherits_from);
        }
    }
    true
}

impl PresentAccess {
    pub(super) fn of_roles(roles: Vec<RoleId>) -> Self {
        Self { held: roles.into_iter().map(|role| (role, None)).collect() }
    }

    /// Leaves out the temporary roles that approvals create.
    pub(super) fn of_principal(draft: &Draft<'_>, id: &PrincipalId) -> Self {
        let (state, tenant) = (&draft.state, &draft.scope.tenant);
        let ids = state.lookup.grants_of(tenant, id);
        let held = ids
            .filter_map(|id| Some(&state.grants.get(&(tenant.clone(), id.clone()))?.value))
            .filter(|grant| grant.expires_at.is_none_or(|end| end > draft.scope.view.now))
            .filter(|grant| !grant.role.as_str().starts_with(Approval::MADE_ID_PREFIX))
            .map(|grant| (grant.role.clone(), Some(grant.clone())))
            .collect();
        Self { held }
    }

    /// Makes `own` require a second factor if all present access does.
    pub(super) fn carry_over_mfa(&self, draft: &mut Draft<'_>, own: &mut Role) {
        let is_required = self.held.iter().all(|(role, grant)| match grant {
            Some(grant) if grant.waive_mfa => false,
            Some(grant) if grant.conditions.mfa_required => true,
            _ => always_requires_mfa(draft, role),
        });
        if is_required && !self.held.is_empty() && !requires_mfa(draft, own) {
            own.constraints.mfa_required = true;
            draft.note(format!("The role {} requires a second factor, like their other roles.", own.id));
        }
    }

    /// Describes the conditions and limits that do not apply to the permissions of `own`.
    pub(super) fn warnings(&self, draft: &Draft<'_>, own: &Role) -> Vec<String> {
        let without_mfa = |all: &Constraints| Constraints { mfa_required: false, ..all.clone() };
        let kept = [Constraints::default(), without_mfa(&own.constraints)];
        let is_lost = |all: &Constraints| !kept.contains(&without_mfa(all));
        let mut sources = BTreeMap::new();
        for (id, grant) in &self.held {
            let is_waived = grant.as_ref().is_some_and(|grant| grant.waive_mfa);
            let lacks_mfa = !is_waived && !requires_mfa(draft, own);
            for role in lineage(&draft.state, &draft.scope.tenant, id) {
                let lost = (lacks_mfa && requires_mfa(draft, role), is_lost(&role.constraints));
                sources.insert(format!("role {}", role.id), lost);
            }
            if let Some(grant) = grant.as_ref().filter(|grant| grant.role != own.id) {
                let is_timed = grant.expires_at.is_some() || !grant.is_in_force(draft.scope.view.now);
                let is_narrow = !grant.is_from_group() && (is_timed || !grant.projects.is_empty());
                let lost =
                    (lacks_mfa && grant.conditions.mfa_required, is_narrow || is_lost(&grant.conditions));
                sources.insert(format!("grant {}", grant.id), lost);
            }
        }
        let mut texts = Vec::new();
        for (source, (loses_mfa, loses_conditions)) in sources {
            if loses_mfa {
                texts.push(format!("The {source} requires a second factor, but the added tools do not."));
            }
            if loses_conditions {
                texts.push(format!(
                    "The conditions and limits of the {source} do not apply to the added tools."
                ));
            }
        }
        texts
    }
}
