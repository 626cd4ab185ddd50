//! Creates and revokes the expiring grants of approvals. A grant needs a role, so a single tool gets its own role, and
//! a standing approval gets an empty one.

use only1mcp_domain::audit::event_digest;
use only1mcp_domain::free_text::is_free_item;
use only1mcp_domain::ids::{GrantId, RoleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::{of_tenant, role};
use only1mcp_domain::model::{
    Approval, ApprovalStatus, ApprovalSubject, CallConditions, Constraints, Glob, Grant, Permission, Role,
    StandingApproval,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{Keyed as _, Record as _};

use crate::change::Change;
use crate::escalation::offers;
use crate::kinds::grant::sweep_surplus;
use crate::kinds::tenant::already_exists;
use crate::records::Kind as _;
use crate::validate::{Check, ensure, invalid};

const PREFIX: &str = Approval::MADE_ID_PREFIX;

pub(super) fn give(change: &mut Change<'_>, approval: &mut Approval, for_ms: u64) -> Check {
    let one_tool = |item: &str| {
        let exact = Glob::new(item).ok().filter(Glob::is_exact);
        exact.ok_or_else(|| {
            invalid("standing_ms", "cannot be given for an item of this name: approve it once")
        })
    };
    let (role, approves) = match &approval.wanted {
        ApprovalSubject::Role(role) | ApprovalSubject::BreakGlass(role) => (role.clone(), None),
        ApprovalSubject::Tool(item) => {
            // The role's id appears in events.
            let name = if approval.encrypted_item.is_some() {
                format!("item:{}", approval.id)
            } else {
                item.clone()
            };
            (own_role(change, approval, &name, vec![Permission::ToolExecute(one_tool(item)?)])?, None)
        }
        ApprovalSubject::Call { item, .. } => {
            let standing = StandingApproval { rule: approval.rule.clone(), tools: one_tool(item)? };
            (own_role(change, approval, "standing", Vec::new())?, Some(standing))
        }
        // The ledger reads the approval itself.
        ApprovalSubject::Budget(increase) => {
            (approval.status, approval.ends_at) = (ApprovalStatus::Granted, increase.until);
            return Ok(());
        }
    };
    let ends_at = change.now().plus_ms(for_ms);
    let grant = Grant {
        tenant: approval.tenant.clone(),
        id: GrantId::new(format!("{PREFIX}{}", approval.id)).map_err(|why| invalid("id", why.to_string()))?,
        principal: approval.principal.clone(),
        role,
        projects: Vec::new(),
        conditions: agent_conditions(change, approval),
        waive_mfa: false,
        starts_at: None,
        expires_at: Some(ends_at),
        approves,
        created_at: change.now(),
        created_by: format!("approval {}", approval.id),
    };
    if change.state.grants.contains_key(&grant.key()) {
        return Err(already_exists(Grant::NAME, grant.id.as_str()));
    }
    grant.check(change.state, None, &())?;
    offers::check_redemption(change, approval, &grant)?;
    (approval.status, approval.ends_at, approval.grant) =
        (ApprovalStatus::Granted, ends_at, Some(grant.id.clone()));
    change.policy_changed(Some(&grant.tenant));
    change.put(grant);
    sweep_surplus(change, &approval.tenant, &approval.principal);
    Ok(())
}

/// Limits a standing approval to the agent that asked, if its rule tells agents apart.
fn agent_conditions(change: &Change<'_>, approval: &Approval) -> Constraints {
    let is_call = matches!(approval.wanted, ApprovalSubject::Call { .. });
    let rule = change.state.restrictions.get(&(approval.tenant.clone(), approval.rule.clone()));
    if !is_call
        || !rule.and_then(|rule| rule.value.when.as_deref()).is_some_and(CallConditions::concerns_agents)
    {
        return Constraints::default();
    }
    let only = |pattern: &str| Vec::from_iter(Glob::new(pattern));
    let calls = match &approval.agent {
        Some(agent) => CallConditions { agents: only(agent.as_str()), ..CallConditions::default() },
        None => CallConditions { except_agents: only("*"), ..CallConditions::default() },
    };
    Constraints { calls: calls.shared(), ..Constraints::default() }
}

/// Returns the role with exactly these permissions, creating it if needed.
fn own_role(
    change: &mut Change<'_>,
    approval: &Approval,
    name: &str,
    permissions: Vec<Permission>,
) -> Result<RoleId, Rejection> {
    let by_digest = |_| RoleId::new(format!("{PREFIX}{}", event_digest(name.as_bytes())));
    let id = RoleId::new(format!("{PREFIX}{name}")).or_else(by_digest);
    let id = id.map_err(|why| invalid("tool", why.to_string()))?;
    if let Some(old) = role(change.state, &approval.tenant, &id) {
        let is_unchanged = old.permissions == permissions && old.inherits_from.is_empty();
        ensure(is_unchanged, "role", &format!("{id} gives something else than was approved: delete it"))?;
        return Ok(id);
    }
    Role::check_bound(change.state, change.state.count_of::<Role>(&approval.tenant).saturating_add(1))?;
    change.put(Role {
        tenant: approval.tenant.clone(),
        id: id.clone(),
        name: "Approved".to_owned(),
        description: "Made by an approval, and deleted with the last one that needs it.".to_owned(),
        permissions,
        inherits_from: Vec::new(),
        constraints: Constraints::default(),
        created_at: change.now(),
        created_by: format!("approval {}", approval.id),
    });
    Ok(id)
}

/// Removes the approval's grant. A grant that an administrator extended is kept, unless `at_once` is set.
pub(super) fn take_back(change: &mut Change<'_>, approval: &Approval, at_once: bool) {
    let Some(key) = approval.grant.clone().map(|id| (approval.tenant.clone(), id)) else { return };
    let Some(grant) = change.state.grants.get(&key).map(|record| record.value.clone()) else { return };
    if grant.principal != approval.principal
        || !(at_once || grant.expires_at.is_some_and(|at| at <= change.now()))
    {
        return;
    }
    change.remove::<Grant>(&key);
    change.policy_changed(Some(&grant.tenant));
    remove_unused_role(change, &grant);
}

/// Ends the standing approvals of a deleted rule that were granted by hand, so that a later rule of its id has none.
pub(crate) fn forget_rule(change: &mut Change<'_>, tenant: &TenantId, rule: &str) {
    if !crate::stops::is_supported(change.state) {
        return;
    }
    let grants =
        of_tenant(&change.state.grants, tenant).filter(|grant| !grant.id.as_str().starts_with(PREFIX));
    let standing = grants.filter(|grant| grant.approves.as_ref().is_some_and(|of| of.rule.as_str() == rule));
    for grant in standing.cloned().collect::<Vec<_>>() {
        change.put(Grant { approves: None, ..grant });
    }
}

/// Deletes the role of a deleted grant if an approval made it and nothing else uses it.
pub(crate) fn remove_unused_role(change: &mut Change<'_>, grant: &Grant) {
    let made =
        role(change.state, &grant.tenant, &grant.role).filter(|role| role.id.as_str().starts_with(PREFIX));
    if let Some(key) = made.filter(|role| role.check_unused(change.state).is_ok()).map(Role::key) {
        change.remove::<Role>(&key);
    }
}

/// Whether an approval made it for an item that is its requester's free text.
pub(crate) fn has_requested_text(role: &Role) -> bool {
    role.id.as_str().starts_with(PREFIX)
        && matches!(role.permissions.as_slice(), [Permission::ToolExecute(item)] if item.is_exact() && is_free_item(item.as_str()))
}

/// Deletes the unused roles that hold a requester's free text, so that none outlives its requester.
pub(crate) fn remove_requested_texts(change: &mut Change<'_>, tenant: &TenantId) {
    let state = &*change.state;
    if state.feature_level() < limits::release_35::SUCCESSION {
        return;
    }
    let unused: Vec<_> = only1mcp_domain::lookup::records_of_tenant(&state.roles, tenant)
        .map(|(_, record)| &record.value)
        .filter(|role| has_requested_text(role) && role.check_unused(state).is_ok())
        .map(Role::key)
        .collect();
    unused.iter().for_each(|key| change.remove::<Role>(key));
}
