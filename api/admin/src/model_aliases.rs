//! Lists the aliases that apply to a tenant, which may not read the records of `system`.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_proto::{admin as pb, model as m};
use pb::list_model_aliases_response::Entry;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListModelAliasesRequest,
) -> Result<pb::ListModelAliasesResponse, AdminError> {
    let (tenant, system) = (call.tenant(&message.tenant)?, TenantId::system());
    let view = core.read(call, message.consistency, &tenant).await?;
    let listed = view.policy.listed_models(&view.state, &tenant);
    let declared: BTreeSet<&String> =
        listed.iter().flat_map(|model| &model.targets).map(|target| &target.item).collect();
    let (all, mut entries) = (&view.state.plain.model_aliases, BTreeMap::new());
    for alias in of_tenant(all, &system).chain(of_tenant(all, &tenant)) {
        let mut targets = alias.targets.clone();
        // A shared alias must not reveal providers that are hidden from the tenant. INVARIANT: P7
        targets.retain(|target| alias.tenant == tenant || declared.contains(target));
        if targets.is_empty() {
            continue;
        }
        let unknown_targets = targets.iter().filter(|target| !declared.contains(*target)).cloned().collect();
        let of_targets = |all: &BTreeMap<String, u32>| {
            targets.iter().filter_map(|target| Some((target.clone(), *all.get(target)?))).collect()
        };
        let shown = m::ModelAlias {
            weights: of_targets(&alias.weights),
            priorities: of_targets(&alias.priorities),
            tenant: alias.tenant.to_string(),
            id: alias.id.to_string(),
            description: alias.description.clone(),
            targets,
        };
        entries.insert(&alias.id, Entry { alias: Some(shown), unknown_targets });
    }
    Ok(pb::ListModelAliasesResponse { read: core.read_info(&view), entries: entries.into_values().collect() })
}
