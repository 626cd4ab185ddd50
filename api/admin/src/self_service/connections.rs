//! The upstreams at which the caller logs in with an account of its own.

use std::ops::Bound;

use only1mcp_domain::apply::Holdings;
use only1mcp_domain::command::Command;
use only1mcp_domain::limits::FEATURE_LEVEL_CONSOLE;
use only1mcp_domain::model::{Flow, TokenChange, TokenStep};
use only1mcp_proto::admin as pb;

use super::scope::scoped_key;
use crate::call::{AdminCall, Identity};
use crate::core::Core;
use crate::error::AdminError;
use crate::upstreams::visible_upstreams;
use crate::wire;

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListOwnConnectionsRequest,
) -> Result<pb::ListOwnConnectionsResponse, AdminError> {
    let Identity { tenant, principal, .. } = &call.identity;
    let view = core.read(call, message.consistency, tenant).await?;
    let read = core.read_info(&view);
    if scoped_key(call, &view).is_some() {
        return Ok(pb::ListOwnConnectionsResponse { read, connections: Vec::new() });
    }
    let holdings = Holdings::of(&view.state, tenant, principal, view.now);
    let upstreams = visible_upstreams(&view.state, tenant)?;
    let of_tenant = upstreams
        .range((wire::start(tenant, None)?, Bound::Unbounded))
        .take_while(|((owner, _), _)| owner == tenant);
    let connections = of_tenant.filter_map(|((_, id), record)| {
        let upstream = &record.value;
        let oauth = upstream.handling.oauth.as_ref().filter(|oauth| oauth.flow == Flow::Login)?;
        let connected = view.state.upstream_login(tenant, principal, id).is_some();
        let is_usable = upstream.enabled && holdings.sees_some_item_of(id, false);
        let connect_url = is_usable.then(|| format!("{}/t/{tenant}/upstreams/{id}", oauth.address));
        (connected || is_usable).then(|| pb::OwnConnection {
            upstream: id.to_string(),
            description: upstream.description.clone(),
            connected,
            connect_url: connect_url.unwrap_or_default(),
        })
    });
    Ok(pb::ListOwnConnectionsResponse { read, connections: connections.collect() })
}

pub(crate) async fn disconnect(
    core: &Core,
    call: &AdminCall,
    message: pb::DisconnectUpstreamRequest,
) -> Result<pb::DisconnectUpstreamResponse, AdminError> {
    let Identity { tenant, principal, .. } = &call.identity;
    let upstream = wire::id("upstream", &message.upstream)?;
    let write = core.write(call, &message, tenant.clone(), |_, view| {
        wire::check_level("upstream", FEATURE_LEVEL_CONSOLE, view)?;
        let stored = view.state.upstream_login(tenant, principal, &upstream);
        let stored = stored.ok_or_else(|| AdminError::not_found_in("upstream_login", (tenant, &upstream)))?;
        Ok(Command::KeepTokens(Box::new(TokenChange {
            tenant: tenant.clone(),
            principal: principal.clone(),
            upstream,
            step: TokenStep::Ended,
            revision: stored.revision,
            secrets: None,
        })))
    });
    Ok(pb::DisconnectUpstreamResponse { result: write.await? })
}
