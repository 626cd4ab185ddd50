//! Adds to the fixture what feature level 28 introduced: a rewind of log time that redates a principal.

use only1mcp_domain::command::{Command, RecordCommand, Via};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::ClockAdjustment;
use only1mcp_domain::time::TimestampMs;

use crate::fixture::principal;
use crate::world::World;

pub async fn add(world: &mut World) {
    world.tick(1).await;
    let back = TimestampMs(world.now_ms);
    world.advance_days(1);
    world.tick(1).await;
    let Command::Record(RecordCommand::CreatePrincipal(mut person)) = principal("misdated") else { panic!() };
    person.created_at = TimestampMs(world.now_ms);
    let key = (person.tenant.clone(), person.id.clone());
    world.command(1, Command::Record(RecordCommand::CreatePrincipal(person)), Via::ApiKey).await;
    world.now_ms = back.0;
    world.command(1, Command::AdjustClock(ClockAdjustment::Return), Via::Node(NodeId(1))).await;
    assert_eq!(world.handle(1).state().principals[&key].value.created_at, back);
}
