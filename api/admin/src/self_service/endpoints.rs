//! Where the caller's MCP clients connect.

use std::ops::Bound;

use only1mcp_domain::query::holdings::Holdings;
use only1mcp_proto::admin as pb;
use pb::get_own_endpoints_response::VirtualServer;

use crate::call::{AdminCall, Identity};
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

pub(crate) async fn get(
    core: &Core,
    call: &AdminCall,
    message: pb::GetOwnEndpointsRequest,
) -> Result<pb::GetOwnEndpointsResponse, AdminError> {
    let Identity { tenant, principal, .. } = &call.identity;
    let view = core.read(call, message.consistency, tenant).await?;
    let state = &view.state;
    let login_address = state.browser_providers(tenant).next().map(|provider| provider.address.clone());
    let of_catalog = state.catalog(tenant).map(|one| one.address.clone()).filter(|one| !one.is_empty());
    let domain = state.tenants.get(tenant).and_then(|record| record.value.custom_domain.as_ref());
    let of_domain = domain.map(|domain| format!("https://{domain}"));
    let holdings = Holdings::of(state, tenant, principal, view.now);
    let mut upstreams = view.policy.mcp_upstreams(tenant);
    upstreams.retain(|upstream| holdings.sees_some_item_of(&upstream.id, false));
    let servers = state.plain.virtual_servers.range((wire::start(tenant, None)?, Bound::Unbounded));
    let servers = servers.take_while(|((owner, _), _)| owner == tenant).map(|(_, record)| &record.value);
    let servers = servers.filter(|server| upstreams.iter().any(|upstream| server.draws_on(&upstream.id)));
    Ok(pb::GetOwnEndpointsResponse {
        read: core.read_info(&view),
        address: of_catalog.or_else(|| login_address.clone()).or(of_domain).unwrap_or_default(),
        login_address: login_address.unwrap_or_default(),
        virtual_servers: servers
            .map(|server| VirtualServer { id: server.id.to_string(), title: server.title.clone() })
            .collect(),
    })
}
