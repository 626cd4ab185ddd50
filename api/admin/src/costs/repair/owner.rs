//! Finds the cost center and team that a reassignment gives a call.

use std::collections::BTreeMap;

use only1mcp_domain::cost::{Cost, CostOwner, Spender};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, ProjectId, TenantId};
use only1mcp_domain::limits::LABEL_BYTES_MAX;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use parking_lot::Mutex;

use crate::core::Core;
use crate::error::AdminError;

type Caller = (TenantId, PrincipalId, Option<ProjectId>, Option<ApiKeyId>);

pub(super) fn check(message: &pb::RepairCostsRequest) -> Result<(), AdminError> {
    for (field, label) in [("cost_center", &message.cost_center), ("team", &message.team)] {
        let problem = match label {
            Some(_) if message.action() != pb::CostRepair::Reassign => "is only for reassigning".to_owned(),
            Some(label) if label.len() > LABEL_BYTES_MAX || label.contains(char::is_control) => {
                format!("must be one line of at most {LABEL_BYTES_MAX} bytes")
            }
            _ => continue,
        };
        return Err(AdminError::invalid(field, problem));
    }
    Ok(())
}

/// Returns a function that gives a call what the request names, or else what its caller's attributions say now.
pub(super) fn finder<'a>(
    core: &'a Core,
    state: &'a State,
    payer: &'a TenantId,
    message: &'a pb::RepairCostsRequest,
) -> impl Fn(&Cost, TimestampMs) -> Option<(String, String)> + Sync + 'a {
    let known: Mutex<BTreeMap<Caller, Option<CostOwner>>> = Mutex::default();
    move |cost, at| {
        if message.cost_center.is_some() || message.team.is_some() {
            let or_own = |named: &Option<String>, own: &String| named.as_ref().unwrap_or(own).clone();
            return Some((
                or_own(&message.cost_center, &cost.cost_center),
                or_own(&message.team, &cost.team),
            ));
        }
        let caller =
            (cost.caller_tenant.clone(), cost.principal.clone(), cost.project.clone(), cost.key.clone());
        let owner =
            known.lock().entry(caller).or_insert_with(|| attributed(core, state, payer, cost)).clone()?;
        (at >= state.held_since(&cost.caller_tenant, &cost.principal))
            .then_some((owner.cost_center, owner.team))
    }
}

fn attributed(core: &Core, state: &State, payer: &TenantId, cost: &Cost) -> Option<CostOwner> {
    let (tenant, principal) = (&cost.caller_tenant, &cost.principal);
    let record = &state.principals.get(&(tenant.clone(), principal.clone()))?.value;
    // A rotation passes the attribution on to the newest key.
    let successors = state
        .keys_of(tenant, principal)
        .filter(|key| cost.key.is_some() && key.first_id() == cost.key.as_ref());
    let key = successors.max_by_key(|key| key.created_at).map(|key| &key.id);
    let groups = &state.groups_of(tenant, principal);
    let spender = Spender { tenant, principal, project: cost.project.as_ref(), key, groups };
    let attributes = || {
        core.ports.personal.attributes(state, tenant, principal).or_else(|| Some(record.attributes.clone()))
    };
    Some(CostOwner::of(state, payer, spender, attributes))
}
