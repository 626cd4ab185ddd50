//! Adds to the fixture what feature level 26 stores about a person: the groups of a login, a SCIM match by address, and
//! the end of their sessions.

use only1mcp_domain::command::{Actor, Changes, Command, RecordChange, RecordWrite, Via};
use only1mcp_domain::ids::{ApiKeyId, NodeId, PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::{ApiKey, Confidential, NewLogin, Principal, Provider, Provision, Provisioned};

use crate::fixture::principal;
use crate::world::{World, soon};

pub async fn add(world: &mut World) {
    world.command(1, principal("matched"), Via::ApiKey).await;
    let (state, tenant) = (world.handle(1).state(), TenantId::system());
    let (id, person) = (RecordId::new("matched").unwrap(), PrincipalId::new("matched").unwrap());
    let key = ApiKey {
        id: ApiKeyId::new("key-matched").unwrap(),
        principal: person.clone(),
        expires_at: Some(state.log_time.plus_ms(3_600_000)),
        revoked_at: None,
        ..state.api_keys[&ApiKeyId::new("key-login").unwrap()].value.clone()
    };
    let provider = key.login.as_ref().unwrap().provider.clone();
    let stored = state.plain.providers[&(tenant.clone(), provider.clone())].value.clone();
    let record = Box::new(Provider { scim_principal: "directory".to_owned(), ..stored }.into());
    let list = vec![RecordChange { write: RecordWrite::Put { record, if_revision: None }, signature: None }];
    let login = NewLogin {
        link: id.clone(),
        groups: vec!["engineering".to_owned()],
        person: None,
        key,
        secrets: None,
        lacks_groups: false,
    };
    world.command(1, Command::LogIn(Box::new(login)), Via::Node(NodeId(1))).await;
    world.command(1, Command::Change(Changes { source: None, take_over: false, list }), Via::ApiKey).await;

    let whose = (tenant.clone(), person);
    let person = Box::new(Principal { enabled: false, ..state.principals[&whose].value.clone() });
    let what = Provisioned::User { person, profile: Confidential::default(), names: vec!["c3".to_owned()] };
    let command = Command::Provision(Box::new(Provision { tenant, provider, id, revision: 0, what }));
    let mut entry = world.entry(command, Via::ApiKey);
    let directory = PrincipalId::new("directory").unwrap();
    entry.actor = Actor { principal: directory, key: None, via: Via::ClientCertificate, ..entry.actor };
    world.handle(1).propose(entry, soon()).await.unwrap().outcome.unwrap();
    let subject = world.handle(1).state().subjects[&whose].clone();
    assert!(
        subject.sessions_ended_at.is_some()
            && subject.is_match_unconfirmed
            && subject.login_groups.len() == 1
    );
}
