//! Adds to the fixture what feature level 22 introduced: a logo, the policy for self-service keys, and such a key.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordCommand, RecordWrite, Via};
use only1mcp_domain::ids::{ApiKeyId, TenantId};
use only1mcp_domain::model::{ApiKey, LoginPolicy, SelfService};

use crate::world::World;

pub async fn add(world: &mut World) {
    let state = world.handle(1).state();
    let policy = LoginPolicy {
        logo: "data:image/png;base64,AAAA".to_owned(),
        own_keys_max: 2,
        own_key_lifetime_ms: 86_400_000,
        ..state.login_policy(&TenantId::system()).unwrap().clone()
    };
    let write = RecordWrite::Put { record: Box::new(policy.into()), if_revision: None };
    let list = vec![RecordChange { write, signature: None }];
    world.command(1, Command::Change(Changes { source: None, take_over: false, list }), Via::ApiKey).await;

    let parent = ApiKeyId::new("key-root").unwrap();
    let id = ApiKeyId::new("key-self-service").unwrap();
    let key = ApiKey {
        id: id.clone(),
        created_at: state.log_time,
        expires_at: Some(state.log_time.plus_ms(3_600_000)),
        self_service: Some(Box::<SelfService>::default()),
        ..state.api_keys[&parent].value.clone()
    };
    world.command(1, Command::Record(RecordCommand::CreateApiKey(key)), Via::ApiKey).await;
    let stored = world.handle(1).state().api_keys[&id].value.clone();
    assert_eq!(stored.self_service.unwrap().parent, Some(parent));
}
