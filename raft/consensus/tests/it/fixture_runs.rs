//! Adds to the fixture a run with a budget, which feature level 36 introduced.

use only1mcp_consensus::Handle;
use only1mcp_domain::command::{Command, RecordCommand, Via};
use only1mcp_domain::ids::ApiKeyId;
use only1mcp_domain::model::{ApiKey, Run, SelfService};

use crate::world::World;

fn id(text: &str) -> ApiKeyId {
    ApiKeyId::new(text).unwrap()
}

fn run() -> Run {
    Run { ancestors: vec![id("key-root")], budget_pico_usd: Some(5), ..Run::default() }
}

pub async fn add(world: &mut World) {
    let state = world.handle(1).state();
    let key = ApiKey {
        id: id("key-run"),
        last_used_at: None,
        created_at: state.log_time,
        expires_at: Some(state.log_time.plus_ms(3_600_000)),
        self_service: Some(Box::new(SelfService { run: Some(Box::new(run())), ..SelfService::default() })),
        ..state.api_keys[&id("key-root")].value.clone()
    };
    world.command(1, Command::Record(RecordCommand::CreateApiKey(key)), Via::ApiKey).await;
}

/// Checks that the node has what [`add`] stored.
pub fn assert_present(handle: &Handle) {
    assert_eq!(handle.state().run(&id("key-run")), Some(&run()));
}
