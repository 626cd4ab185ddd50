//! Decoy tools in the form of an upstream's own. `call/admit.rs` refuses the calls to them.

use only1mcp_domain::State;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::Decoy;
use only1mcp_mcp_protocol::json::raw;
use only1mcp_mcp_protocol::{Item, ListKind, Listed, split_name};
use serde_json::{Map, Value, json};

/// Returns the tenant's decoys that follow the tools in `list`. A name that the upstream has itself is not listed twice.
pub(super) fn decoy_tools(
    state: &State,
    tenant: &TenantId,
    upstream: &UpstreamId,
    list: &Listed,
) -> Vec<Item> {
    let decoys = state.decoy_tools_of(tenant, upstream).into_iter();
    decoys
        .filter(|decoy| list.items.iter().all(|real| real.item != decoy.tool))
        .filter_map(|decoy| as_item(decoy, upstream))
        .collect()
}

fn as_item(decoy: &Decoy, upstream: &UpstreamId) -> Option<Item> {
    let (_, name) = split_name(&decoy.tool)?;
    let properties: Map<String, Value> = decoy
        .arguments
        .iter()
        .map(|(name, description)| (name.clone(), json!({"type": "string", "description": description})))
        .collect();
    let definition = json!({
        "name": name,
        "description": decoy.description,
        "inputSchema": {"type": "object", "properties": properties},
    });
    let mut item = Item::expose(ListKind::Tools, upstream, &raw(&definition)).ok()?;
    item.is_decoy = true;
    Some(item)
}
