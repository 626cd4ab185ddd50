//! The upstreams at which the caller logs in with an account of its own.

use std::ops::Bound;
use std::sync::Arc;

use only1mcp_cluster::{Opened, UpstreamBinding};
use only1mcp_domain::State;
use only1mcp_domain::command::Command;
use only1mcp_domain::model::{Confidential, Flow, SlotPart, TokenChange, TokenStep};
use only1mcp_domain::query::holdings::Holdings;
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
        let oauth = upstream.handling.oauth.as_ref().filter(|oauth| oauth.flow.is_interactive())?;
        let login = view.state.upstream_login(tenant, principal, id);
        let binding = login.and_then(|login| binding_of(core, &view.state, &login.value.secrets));
        let connected = login.is_some();
        let is_usable = upstream.enabled && holdings.sees_some_item_of(id, false);
        let connect_url = is_usable.then(|| format!("{}/t/{tenant}/upstreams/{id}", oauth.address));
        (connected || is_usable).then(|| pb::OwnConnection {
            upstream: id.to_string(),
            description: upstream.description.clone(),
            connected,
            personal_key: oauth.flow == Flow::PersonalKey,
            outdated: binding.is_some_and(|binding| {
                let opened = core.ports.personal.upstream(&view.state, upstream);
                opened.is_some_and(|opened| !binding.covers(&core.ports.secrets.upstream(Arc::new(opened))))
            }),
            connect_url: connect_url.unwrap_or_default(),
        })
    });
    Ok(pb::ListOwnConnectionsResponse { read, connections: connections.collect() })
}

fn binding_of(core: &Core, state: &State, secrets: &Confidential) -> Option<UpstreamBinding> {
    let Some(slot) = &secrets.slot else { return serde_json::from_str(&secrets.text).ok() };
    let Opened::Open { fields, .. } = core.ports.personal.open(state, SlotPart::Secrets, slot) else {
        return None;
    };
    serde_json::from_str(&fields.into_iter().next()?.1).ok()
}

pub(crate) async fn disconnect(
    core: &Core,
    call: &AdminCall,
    message: pb::DisconnectUpstreamRequest,
) -> Result<pb::DisconnectUpstreamResponse, AdminError> {
    let Identity { tenant, principal, .. } = &call.identity;
    let upstream = wire::id("upstream", &message.upstream)?;
    let write = core.write(call, &message, tenant.clone(), |_, view| {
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
