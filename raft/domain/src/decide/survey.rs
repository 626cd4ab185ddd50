//! What a principal can do: the permissions that it holds, and the tools that are known by name.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::decide::ability::leaning;
use crate::decide::clauses::{on_calls, unmet};
use crate::decide::permissions::HashedAction;
use crate::decide::roles::role_in;
use crate::decide::{Action, CompiledPolicy, Request, RolePath};
use crate::lookup::under;
use crate::model::Permission;
use crate::state::State;

/// A permission at the end of a role path. Denies and restrictions apply on top of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HeldPermission {
    pub permission: Permission,
    pub path: Arc<RolePath>,
    /// Human-readable conditions, all of which must hold.
    pub conditions: Arc<[String]>,
}

/// Returns the permissions that the caller can use under any circumstances that the request leaves open, ascending. One
/// that is held without conditions is listed once. The request's action is not read.
pub fn held(policy: &CompiledPolicy, state: &State, request: &Request<'_>) -> Vec<HeldPermission> {
    let request = Request { action: Action::Administer(&Permission::ToolAll), ..*request };
    let (named, lenient, strict) =
        (policy.named_by(&request), leaning(&request, true), leaning(&request, false));
    let (hoped, feared) = (named.facts(&lenient), named.facts(&strict));
    let caller = named.identify(&lenient, &hoped).ok();
    let Some(caller) = caller.filter(|caller| caller.check_tenant_conditions(false, &hoped).is_ok()) else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for grant in caller.grants() {
        for path in &grant.reach.paths {
            let role = path.reaches().and_then(|id| role_in(state, request.caller_tenant, id));
            let (failures, _) = grant.waive(grant.failures(&hoped).with(path.failures(&hoped)));
            let Some(role) = role.filter(|_| failures.is_empty()) else { continue };
            let proof = &grant.proof(path);
            let plain: Arc<[String]> =
                unmet(state, &strict, &feared, Some(proof)).into_iter().map(|(_, text)| text).collect();
            let of_calls: Arc<[String]> =
                plain.iter().cloned().chain(on_calls(state, &strict, proof)).collect();
            let counts = |permission: &&Permission| {
                caller.covering(grant, path, HashedAction::Administer(permission)).is_some()
            };
            found.extend(role.permissions.iter().filter(counts).map(|permission| HeldPermission {
                permission: permission.clone(),
                path: proof.clone(),
                conditions: if concerns_items(permission) { &of_calls } else { &plain }.clone(),
            }));
        }
    }
    found.sort_by(|one, other| {
        (&one.permission, &one.conditions).cmp(&(&other.permission, &other.conditions))
    });
    found.dedup_by(|later, kept| {
        later.permission == kept.permission
            && (kept.conditions.is_empty() || kept.conditions == later.conditions)
    });
    found
}

fn concerns_items(permission: &Permission) -> bool {
    permission.allows_calls() || matches!(permission, Permission::GlobalRead | Permission::ToolView(_))
}

/// Returns the exposed names of the pinned tools and the models in the request's tenant, and of the tools that
/// `held` names.
pub fn known_tools(
    policy: &CompiledPolicy,
    state: &State,
    request: &Request<'_>,
    held: &[HeldPermission],
) -> BTreeSet<String> {
    let named = held.iter().filter_map(|held| match &held.permission {
        Permission::ToolExecute(glob) | Permission::ProviderToolUse(glob) if glob.is_exact() => {
            Some(glob.to_string())
        }
        _ => None,
    });
    // A caller without permissions here, such as one from another tenant, must not learn tool names from the pages.
    let upstreams = if held.is_empty() { Vec::new() } else { policy.upstreams(request.tenant) };
    let models = upstreams.iter().flat_map(|upstream| {
        let declared = upstream.model_provider().into_iter().flat_map(|provider| &provider.models);
        declared.map(move |model| format!("{}__{}", upstream.id, model.name))
    });
    let pins =
        upstreams.iter().flat_map(|upstream| under(&state.plain.tool_pins, &upstream.tenant, &upstream.id));
    let pinned =
        pins.filter(|pin| !pin.approved.is_empty()).map(|pin| format!("{}__{}", pin.upstream, pin.tool));
    named.chain(pinned).chain(models).collect()
}
