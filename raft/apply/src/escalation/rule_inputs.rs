//! A deny's `when` tests environments, labels and exposures. Whoever the deny names cannot change those in their own
//! favor, as they cannot change the deny (`own_rules.rs`).

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    CallConditions, Environment, Exposure, FlowLabels, Permission, ToolLabel, Upstream,
};
use only1mcp_domain::outcome::Rejection;

use super::own_rules;
use crate::change::Change;
use crate::validate::Check;

pub(super) fn check_move(
    change: &Change<'_>,
    tenant: &TenantId,
    from: Environment,
    to: Environment,
) -> Check {
    check(change, tenant, "environment", |_, when| {
        when.environments.contains(&from) && !when.environments.contains(&to)
    })
}

/// The upstream could be added again in another environment.
pub(super) fn check_removed(change: &Change<'_>, old: &Upstream) -> Check {
    check(change, &old.tenant, "environment", |_, when| when.environments.contains(&old.environment))
}

pub(super) fn check_label(change: &Change<'_>, old: &ToolLabel, new: Option<&ToolLabel>) -> Check {
    let duration_ms =
        |one: &ToolLabel| if one.exposure_ms == 0 { limits::EXPOSURE_MS } else { one.exposure_ms };
    let is_as_wide = |new: &&ToolLabel| {
        old.tools.iter().all(|one| new.tools.contains(one))
            && new.except_tools.iter().all(|one| old.except_tools.contains(one))
            && duration_ms(new) >= duration_ms(old)
    };
    let kept = new.filter(is_as_wide).map(|new| new.labels).unwrap_or_default();
    check(change, &old.tenant, "label", |_, when| {
        !kept.includes(old.labels.intersection(when.labels.union(when.exposed_to)))
    })
}

pub(super) fn check_cleared(change: &Change<'_>, old: &Exposure) -> Check {
    let labels: FlowLabels = old.calls.iter().map(|call| call.label).collect();
    check(change, &old.tenant, "exposure", |requester, when| {
        !labels.intersection(when.exposed_to).is_empty()
            && own_rules::can_act_as(change.rights(&old.tenant), requester, &old.principal)
    })
}

fn check(
    change: &Change<'_>,
    tenant: &TenantId,
    input: &str,
    is_lifted: impl Fn(&PrincipalId, &CallConditions) -> bool,
) -> Check {
    if change.state.feature_level() < limits::release_35::SUCCESSION {
        return Ok(());
    }
    let entitled = change.entitlement(tenant)?;
    if entitled.is_administrator() {
        return Ok(());
    }
    for (_, requester) in change.requesters().filter(|(home, _)| *home == tenant) {
        for rule in own_rules::denies(entitled.rights, requester)? {
            if rule.when.as_deref().is_some_and(|when| is_lifted(requester, when)) {
                let problem = format!(
                    "the deny {} limits it for {requester} and depends on this {input}, so somebody else must make this change",
                    rule.id
                );
                return Err(Rejection::BeyondEntitlement {
                    permission: Permission::ToolExecute(rule.tools).text(),
                    problem,
                });
            }
        }
    }
    Ok(())
}
