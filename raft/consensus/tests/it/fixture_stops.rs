//! Adds to the fixture a stop, which feature level 37 introduced. Its earlier logins have left groups and leases.

use only1mcp_consensus::Handle;
use only1mcp_domain::command::{Command, RecordCommand, Via};
use only1mcp_domain::ids::{PrincipalId, TenantId};

use crate::world::World;

pub async fn add(world: &mut World) {
    let (state, tenant, person) =
        (world.handle(1).state(), TenantId::system(), PrincipalId::new("extended").unwrap());
    let grant = state.lookup.grants_of(&tenant, &person).next().unwrap().clone();
    world.command(1, Command::Record(RecordCommand::RevokeGrant { tenant, grant }), Via::ApiKey).await;
}

/// Checks that the node has what [`add`] and the logins stored.
pub fn assert_present(handle: &Handle) {
    let records = &handle.state().plain;
    assert!(records.stops.values().any(|stop| stop.value.id.as_str().starts_with("grant/extended/")));
    assert!(!records.groups.is_empty() && !records.leases.is_empty());
}
