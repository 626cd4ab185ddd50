//! Adds to the fixture what feature level 27 introduced: the second holder of an id, and the end of its sessions.

use only1mcp_domain::command::{Command, RecordCommand, Via};
use only1mcp_domain::ids::{PrincipalId, TenantId};

use crate::fixture::principal;
use crate::world::World;

pub async fn add(world: &mut World) {
    let (tenant, id) = (TenantId::system(), PrincipalId::new("namesake").unwrap());
    let delete =
        RecordCommand::DeletePrincipal { tenant: tenant.clone(), principal: id.clone(), if_revision: None };
    let log_out = Command::EndSessions { tenant: tenant.clone(), principal: id.clone() };
    for command in [principal("namesake"), Command::Record(delete), principal("namesake"), log_out] {
        world.command(1, command, Via::ApiKey).await;
    }
    assert_eq!(&*world.handle(1).state().account_subject(&tenant, &id), "namesake#2");
}
