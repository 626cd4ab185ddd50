//! Rights and rules can be limited to an environment or a virtual server. Moving tools into or out of one changes who
//! can call them, although no role changes.

use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{CallConditions, Environment, Glob, Permission, Upstream, VirtualServer};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::model_names::{second_names, shared_name};

use super::entitlement::{Recipient, advise, follows_holders};
use super::rights::{Right, Source};
use super::rule_inputs;
use super::terms::Terms;
use crate::change::Change;
use crate::validate::Check;

/// The environment before and after a change.
type Move = (Environment, Environment);

/// A new upstream takes the calls of a shared one with its id, and of a provider with one of its models' names. That is
/// as good as changing that one's URL.
pub(super) fn check_new_upstream(change: &Change<'_>, new: &Upstream) -> Check {
    let state = change.judged_by();
    if !follows_holders(change.state) {
        return Ok(());
    }
    let shared = upstream_in(state, &new.tenant, &new.id);
    let taken = shared.map(|_| format!("{} is the id of a shared upstream", new.id));
    let taken =
        taken.or_else(|| Some(format!("another provider has the model {}", shared_name(state, new)?)));
    let Some(taken) = taken else { return Ok(()) };
    if change.entitlement(&new.tenant)?.allows(&Permission::ServerModify) {
        return shared.map_or(Ok(()), |shared| check_upstream(change, shared, new));
    }
    let problem =
        format!("{taken}, whose calls could go to this one; choose another, or ask an administrator");
    Err(Rejection::BeyondEntitlement { permission: Permission::ServerModify.text(), problem })
}

pub(super) fn check_upstream(change: &Change<'_>, old: &Upstream, new: &Upstream) -> Check {
    check_models(change, old, new)?;
    check_second_names(change, old, new)?;
    let items = format!("{}__*", new.id);
    let calls = match Glob::new(&items) {
        Ok(items) if new.is_model_provider() => provider_calls(items),
        _ => vec![calls_of(&items)],
    };
    check_move(change, &new.tenant, (old.environment, new.environment), &calls)
}

/// Rules match a model's name. So whoever may use only some of a provider's models must not give another one a name that
/// they may use.
fn check_models(change: &Change<'_>, old: &Upstream, new: &Upstream) -> Check {
    let declared = new.model_provider().into_iter().flat_map(|provider| &provider.models);
    let added: Vec<String> = declared
        .filter(|model| {
            old.declared_model(&model.name).is_none_or(|was| was.provider_id() != model.provider_id())
        })
        .map(|model| format!("{}__{}", new.id, model.name))
        .collect();
    if added.is_empty() || change.state.feature_level() < only1mcp_domain::limits::release_35::AGENT_SESSIONS
    {
        return Ok(());
    }
    let (entitled, rights) = (change.entitlement(&new.tenant)?, change.rights(&new.tenant));
    if entitled.is_administrator() {
        return Ok(());
    }
    let all = Glob::new(format!("{}__*", new.id)).map_or(Permission::GlobalAdmin, Permission::ModelUse);
    for (_, requester) in change.requesters().filter(|(home, _)| **home == new.tenant) {
        let denies = super::own_rules::denies(rights, requester)?;
        if entitled.allows(&all) && !denies.iter().any(|rule| rule.tools.can_match_items_of(&new.id)) {
            continue;
        }
        let held = rights.of_principal(requester)?;
        for permission in held.iter().flat_map(|right| right.permissions.iter()) {
            let Permission::ModelUse(pattern) = permission else { continue };
            change.steps.take(1)?;
            if let Some(item) = added.iter().find(|item| pattern.matches(item)) {
                let problem = format!(
                    "{requester} may use only some of the provider's models and would gain {item}, so somebody else must declare it"
                );
                return Err(Rejection::BeyondEntitlement { permission: all.text(), problem });
            }
        }
    }
    Ok(())
}

fn check_second_names(change: &Change<'_>, old: &Upstream, new: &Upstream) -> Check {
    if !follows_holders(change.state) || change.entitlement(&new.tenant)?.is_administrator() {
        return Ok(());
    }
    let Some(found) = second_names(change.state, old, new).into_iter().next() else { return Ok(()) };
    Err(Rejection::BeyondEntitlement {
        permission: format!("ModelUse({}__*)", new.id),
        problem: format!(
            "{found}, and rules match names; add a model alias instead, or ask an administrator"
        ),
    })
}

pub(super) fn check_project(change: &Change<'_>, tenant: &TenantId, moved: Move) -> Check {
    let mut calls = vec![Permission::ToolAll];
    if moved.0 != moved.1
        && let Ok(all) = Glob::new("*")
        && change.rights(tenant).reaches_provider(&all)?
    {
        calls.extend(provider_calls(all));
    }
    check_move(change, tenant, moved, &calls)
}

fn provider_calls(items: Glob) -> Vec<Permission> {
    vec![Permission::ModelUse(items.clone()), Permission::ProviderToolUse(items)]
}

fn check_move(change: &Change<'_>, tenant: &TenantId, (from, to): Move, calls: &[Permission]) -> Check {
    if from == to {
        return Ok(());
    }
    let (entitled, state) = (change.entitlement(tenant)?, &*change.state);
    if entitled.is_administrator() {
        return Ok(());
    }
    rule_inputs::check_move(change, tenant, from, to)?;
    let mut given = Vec::new();
    // The upstreams of `system` are shared.
    for user in state.tenants.keys().filter(|id| *id == tenant || tenant.is_system()) {
        let roles = of_tenant(&state.roles, user).map(|role| role.constraints.calls.as_deref());
        let grants = of_tenant(&state.grants, user).map(|grant| grant.conditions.calls.as_deref());
        if any_names(change, roles.chain(grants), to, from)? {
            given.extend_from_slice(calls);
        }
        let denies = of_tenant(&state.denies, user).map(|rule| rule.when.as_deref());
        let restrictions = of_tenant(&state.restrictions, user).map(|rule| rule.when.as_deref());
        if any_names(change, denies.chain(restrictions), from, to)? {
            given.push(Permission::RoleAssign);
        }
    }
    let checked = entitled.check(&[], &[lasting(given)], Recipient::Other);
    advise(checked, "roles or rules depend on the environment, so ask an administrator to change it")
}

/// Whether any of the conditions names one environment but not the other.
fn any_names<'s>(
    change: &Change<'_>,
    conditions: impl Iterator<Item = Option<&'s CallConditions>>,
    one: Environment,
    other: Environment,
) -> Result<bool, Rejection> {
    for calls in conditions {
        change.steps.take(1)?;
        if calls
            .is_some_and(|calls| calls.environments.contains(&one) && !calls.environments.contains(&other))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// `ServerModify` decides what a virtual server offers to others, but does not widen its holder's own rights.
pub(super) fn check_server(change: &Change<'_>, old: Option<&VirtualServer>, new: &VirtualServer) -> Check {
    let (entitled, rights) = (change.entitlement(&new.tenant)?, change.rights(&new.tenant));
    let mut is_confined = false;
    for (_, principal) in change.requesters().filter(|(home, _)| **home == new.tenant) {
        is_confined |= rights.of_principal(principal)?.iter().any(|right| right.terms.name_server(&new.id));
    }
    if entitled.is_administrator() || !is_confined {
        return Ok(());
    }
    // Items are cut down to the upstream, so another upstream gives the same patterns another meaning.
    let had: Vec<_> = old.filter(|old| old.upstream == new.upstream).map(offered_by).into_iter().collect();
    let checked = entitled.check(&had, &[offered_by(new)], Recipient::Other);
    advise(checked, "your rights are limited to this virtual server, so somebody else must add to it")
}

fn offered_by<'s>(server: &VirtualServer) -> Right<'s> {
    let all = server.items.is_empty().then(|| format!("{}__*", server.upstream));
    lasting(server.items.iter().chain(&all).map(|pattern| calls_of(pattern)).collect())
}

fn calls_of(pattern: &str) -> Permission {
    Glob::new(pattern).map_or(Permission::ToolAll, Permission::ToolExecute)
}

/// The calls count toward the limits of those who make them.
fn lasting<'s>(permissions: Vec<Permission>) -> Right<'s> {
    Right::new(permissions, Terms::default().without_calls_of_its_own(), Source::Direct)
}
