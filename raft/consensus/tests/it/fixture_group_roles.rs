//! Adds to the fixture what feature level 34 introduced: a login grant that follows its group to a new role.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite, Via};
use only1mcp_domain::ids::{ApiKeyId, NodeId, PrincipalId, RecordId, RoleId, TenantId};
use only1mcp_domain::lookup;
use only1mcp_domain::model::{AnyRecord, ApiKey, NewLogin, Role};

use crate::fixture::principal;
use crate::world::World;

pub async fn add(world: &mut World) {
    world.command(1, principal("extended"), Via::ApiKey).await;
    let (state, tenant) = (world.handle(1).state(), TenantId::system());
    let key = ApiKey {
        id: ApiKeyId::new("key-extended").unwrap(),
        principal: PrincipalId::new("extended").unwrap(),
        expires_at: Some(state.log_time.plus_ms(3_600_000)),
        revoked_at: None,
        ..state.api_keys[&ApiKeyId::new("key-login").unwrap()].value.clone()
    };
    let mut provider =
        state.plain.providers[&(tenant.clone(), key.login.as_ref().unwrap().provider.clone())].value.clone();
    let (link, group) = (RecordId::new("extended").unwrap(), "engineering".to_owned());
    let login =
        NewLogin { link, groups: vec![group.clone()], person: None, key, secrets: None, lacks_groups: false };
    world.command(1, Command::LogIn(Box::new(login)), Via::Node(NodeId(1))).await;

    let id = RoleId::new("group-engineering").unwrap();
    let previous = RoleId::new(provider.roles.insert(group, id.to_string()).unwrap()).unwrap();
    let parent = lookup::role(&state, &tenant, &previous).unwrap().clone();
    let role = Role {
        id: id.clone(),
        name: "Engineering".to_owned(),
        permissions: Vec::new(),
        inherits_from: vec![previous],
        ..parent
    };
    let put = |record: AnyRecord| RecordChange {
        write: RecordWrite::Put { record: Box::new(record), if_revision: None },
        signature: None,
    };
    let list = vec![put(role.into()), put(provider.into())];
    world.command(1, Command::Change(Changes { source: None, take_over: false, list }), Via::ApiKey).await;
    assert_eq!(world.handle(1).state().lookup.grant_count(&tenant, &id), 1);
}
