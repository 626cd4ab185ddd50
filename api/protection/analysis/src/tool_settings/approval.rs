//! Requires approval for tools, with one restriction for each, and stops requiring it.

use std::collections::BTreeSet;

use only1mcp_domain::ids::{RoleId, RuleId};
use only1mcp_domain::model::{Approvers, Permission, Role, ToolRestriction};

use super::callers::{all_roles, grants_to};
use super::draft::Draft;
use super::error::{SettingsError, in_field};
use super::evaluator::lineage;
use super::plan::pattern;
use super::rules::RuleFinder;
use super::scope::Tool;

/// `role` is that of the approvers; `None`: those who may assign roles.
pub(super) fn require(
    draft: &mut Draft<'_>,
    tools: &[Tool],
    role: Option<RoleId>,
) -> Result<(), SettingsError> {
    let finder = RuleFinder::new(draft.scope)?;
    check_approvers(draft, role.as_ref())?;
    let approvers = Approvers { roles: role.into_iter().collect(), ..Approvers::default() };
    for tool in tools {
        let rules = finder.of(tool);
        let present: Vec<_> = rules.on_every_call.iter().filter_map(|rule| rule.approval()).collect();
        let others = || present.iter().filter(|rule| rule.approvers != approvers);
        if let Some(blocker) = rules.blocker() {
            draft.obstruct(
                tool,
                format!(
                    "The rule {} refuses every call, even an approved one. Change or delete that rule.",
                    blocker.name().name
                ),
            );
        } else if let Some(wider) = others().find(|rule| !rule.tools.is_exact()) {
            draft.obstruct(
                tool,
                format!(
                    "The restriction {} has other approvers, and covers other tools too. Change that rule.",
                    wider.id
                ),
            );
        } else if !present.is_empty() {
            for rule in others() {
                draft.warn(format!("The present approvers of {} will be replaced.", tool.name()));
                draft.put(ToolRestriction { approvers: approvers.clone(), ..(*rule).clone() });
            }
        } else {
            if draft.scope.priced_as(tool.name()).is_some() {
                draft.warn("An approval covers one request to a model. Coding agents rarely send the same request again, so they need a standing approval.");
            }
            draft.put(ToolRestriction {
                tenant: draft.scope.tenant.clone(),
                id: in_field("rule", RuleId::new(draft.free_id("restriction", "approve-", tool.name())))?,
                tools: pattern(tool)?,
                when: None,
                allowed_roles: Vec::new(),
                everyone: true,
                rate_limit: None,
                require_approval: true,
                approvers: approvers.clone(),
                approval_ms: 0,
                observe: false,
                description: String::new(),
            });
        }
    }
    Ok(())
}

/// Errors: `Invalid` if nobody has the chosen role, or can get it by logging in.
fn check_approvers(draft: &mut Draft<'_>, chosen: Option<&RoleId>) -> Result<(), SettingsError> {
    let scope = draft.scope;
    let (state, tenant) = (&*scope.view.state, &scope.tenant);
    let decides = |role: &Role| match chosen {
        Some(chosen) => role.id == *chosen,
        None => role
            .permissions
            .iter()
            .any(|held| matches!(held, Permission::GlobalAdmin | Permission::RoleAssign)),
    };
    let roles: Vec<_> = all_roles(state, tenant)
        .filter(|role| lineage(state, tenant, &role.id).into_iter().any(decides))
        .collect();
    let grants = roles
        .iter()
        .flat_map(|role| grants_to(scope, &role.id))
        .filter(|grant| grant.is_in_force(scope.view.now));
    let holders = grants.filter_map(|grant| state.principals.get(&(tenant.clone(), grant.principal.clone())));
    let approvers: BTreeSet<_> =
        holders.filter(|holder| holder.value.enabled).map(|holder| &holder.value.id).collect();
    let mapped: BTreeSet<&str> = state
        .login_providers(tenant)
        .flat_map(|provider| state.role_mappings(provider))
        .map(|(_, role)| role)
        .collect();
    match approvers.len() {
        0 if roles.iter().any(|role| mapped.contains(role.id.as_str())) => {
            draft.warn("None of the approvers has logged in yet. Calls wait until one does.")
        }
        0 if chosen.is_none() => {
            draft.warn("This tenant has no administrator, so only operators can approve.")
        }
        0 => {
            return Err(SettingsError::invalid(
                "require_approval",
                "nobody has this role, so no call could be approved: choose another",
            ));
        }
        1 => draft.note("There is only one approver, and nobody can approve their own calls."),
        _ => {}
    }
    Ok(())
}

/// Keeps whatever else a restriction does, such as its roles and its rate limit.
pub(super) fn stop_requiring(draft: &mut Draft<'_>, tools: &[Tool]) -> Result<(), SettingsError> {
    let finder = RuleFinder::new(draft.scope)?;
    for tool in tools {
        let rules = finder.of(tool);
        let (own, wider): (Vec<_>, Vec<_>) =
            rules.all().filter_map(|rule| rule.approval()).partition(|rule| rule.tools.is_exact());
        let always =
            rules.on_every_call.iter().filter_map(|rule| rule.approval()).find(|rule| !rule.tools.is_exact());
        if let Some(rule) = always.or(wider.first().copied().filter(|_| own.is_empty())) {
            draft.obstruct(
                tool,
                format!(
                    "The restriction {} requires the approval, and covers other tools too. Change that rule.",
                    rule.id
                ),
            );
            continue;
        }
        if let Some(rule) = wider.first() {
            draft.warn(format!(
                "The restriction {} will still require approval for some calls of {}.",
                rule.id,
                tool.name()
            ));
        }
        for rule in own {
            if rule.everyone && rule.rate_limit.is_none() {
                draft.delete("restriction", rule.id.as_str());
            } else {
                draft.put(ToolRestriction {
                    require_approval: false,
                    approvers: Approvers::default(),
                    approval_ms: 0,
                    ..rule.clone()
                });
            }
        }
    }
    Ok(())
}
