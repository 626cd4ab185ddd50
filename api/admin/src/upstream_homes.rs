//! Counts and deletes the home directories of a stdio upstream.

use std::collections::BTreeMap;

use only1mcp_domain::command::Command;
use only1mcp_domain::model::{DeleteHomes, Upstream};
use only1mcp_domain::{State, limits};
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

pub(crate) fn count_by_node(state: &State, upstream: &Upstream) -> BTreeMap<String, u32> {
    let mut counts = BTreeMap::new();
    for (_, location) in state.homes.iter().filter(|(home, _)| home.is_of(&upstream.tenant, &upstream.id)) {
        *counts.entry(location.node.clone()).or_default() += 1;
    }
    counts
}

pub(crate) async fn delete(
    core: &Core,
    call: &AdminCall,
    message: pb::DeleteHomesRequest,
) -> Result<pb::DeleteHomesResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let owner = match (message.principal_tenant.as_str(), message.principal.as_str()) {
        ("", "") => None,
        ("", id) => Some((tenant.clone(), wire::id("principal", id)?)),
        (of, id) => Some((wire::id("principal_tenant", of)?, wire::id("principal", id)?)),
    };
    if message.node.len() > limits::NAME_BYTES_MAX {
        return Err(AdminError::invalid("node", "is longer than the name of any node"));
    }
    let node = Some(message.node.clone()).filter(|name| !name.is_empty());
    let homes = DeleteHomes {
        tenant: tenant.clone(),
        upstream: wire::id("upstream", &message.upstream)?,
        owner,
        node,
    };
    let write = core.write(call, &message, tenant, |_, _| Ok(Command::DeleteHomes(Box::new(homes))));
    Ok(pb::DeleteHomesResponse { result: write.await? })
}
