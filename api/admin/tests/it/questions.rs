//! Questions over gRPC: their pages, their bounds, and who may ask what.

use only1mcp_proto::admin as pb;
use pb::question::Action;
use tonic::Code;

use crate::memory::NOW_MS;
use crate::world::{World, code};

fn question(principal: &str) -> pb::Question {
    let action = Some(Action::Execute("echo".into()));
    pb::Question { principal: principal.into(), action, ..Default::default() }
}

#[tokio::test]
async fn pages_of_who_can_come_from_one_state() {
    let world = World::new().await;
    let mut client = world.decisions(world.key("acme/admin"));
    let mut request = pb::WhoCanRequest { question: Some(question("")), page_size: 1, ..Default::default() };
    let mut found = Vec::new();
    loop {
        let page = client.who_can(request.clone()).await.unwrap().into_inner();
        if found.is_empty() {
            world.grant("acme", "viewer", "developer").await;
            let other = pb::Question { mfa: true, ..question("") };
            let page_token = page.next_page_token.clone();
            let other = pb::WhoCanRequest { question: Some(other), page_token, ..request.clone() };
            assert_eq!(code(&client.who_can(other).await.unwrap_err()), "PAGE_TOKEN_INVALID");
        }
        found.extend(page.entries.into_iter().map(|entry| entry.principal));
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            break;
        }
    }
    assert_eq!(found, ["admin", "developer"]);
    let anew = client.who_can(pb::WhoCanRequest { page_size: 0, ..request }).await.unwrap().into_inner();
    assert_eq!(anew.entries.len(), 3);
}

#[tokio::test]
async fn others_and_operators_are_not_everybodys_to_ask_about() {
    let world = World::new().await;
    let mut viewer = world.decisions(world.key("acme/viewer"));
    let many =
        pb::CheckManyRequest { questions: vec![question(""), question("admin")], ..Default::default() };
    assert_eq!(viewer.check_many(many).await.unwrap_err().code(), Code::PermissionDenied);
    let what = |principal: &str, tenant: &str| {
        let question = pb::Question { action: None, tenant: tenant.into(), ..question(principal) };
        pb::WhatCanRequest { question: Some(question), ..Default::default() }
    };
    assert_eq!(viewer.what_can(what("admin", "")).await.unwrap_err().code(), Code::PermissionDenied);
    assert_eq!(viewer.what_can(what("", "")).await.unwrap().into_inner().permissions.len(), 2);
    assert_eq!(viewer.what_can(what("", "other")).await.unwrap().into_inner().permissions, []);

    let operators = pb::Question { tenant: "acme".into(), principal_tenant: "system".into(), ..question("") };
    let who = pb::WhoCanRequest { question: Some(operators), ..Default::default() };
    let refused = world.decisions(world.key("acme/admin")).who_can(who.clone()).await.unwrap_err();
    assert_eq!(code(&refused), "CROSS_TENANT");
    let listed = world.decisions(&world.root_key).who_can(who).await.unwrap().into_inner();
    assert_eq!(listed.entries[0].principal, "root");
}

#[tokio::test]
async fn questions_are_bounded() {
    let world = World::new().await;
    let mut client = world.decisions(world.key("acme/developer"));
    let mut ask = async |questions: Vec<pb::Question>| {
        let answer = client.check_many(pb::CheckManyRequest { questions, ..Default::default() }).await;
        answer.map(|answer| answer.into_inner().verdicts.len()).map_err(|refused| code(&refused))
    };
    let invalid = Err("INVALID".to_owned());
    assert_eq!(ask(vec![question(""); 1_000]).await, Ok(1_000));
    assert_eq!(ask(vec![question(""); 1_001]).await, invalid);
    let with = |arguments_json: String| vec![pb::Question { arguments_json, ..question("") }];
    let of_bytes = |bytes: usize| with(format!(r#"{{"a":"{}"}}"#, "x".repeat(bytes - 8)));
    assert_eq!(ask(of_bytes(1 << 20)).await, Ok(1));
    assert_eq!(ask(of_bytes((1 << 20) + 1)).await, invalid);
    assert_eq!(ask(with("[1]".to_owned())).await, invalid);
    let named = |bytes| vec![pb::Question { action: Some(Action::View("x".repeat(bytes))), ..question("") }];
    assert_eq!(ask(named(4_096)).await, Ok(1));
    assert_eq!(ask(named(4_097)).await, invalid);
    let as_of = |as_of_ms| vec![pb::Question { as_of_ms, ..question("") }];
    assert_eq!(ask(as_of(NOW_MS + 86_400_000)).await, invalid);
    assert_eq!(ask(as_of(NOW_MS - 1)).await, Err("PAST_NOT_KEPT".to_owned()), "the cluster is younger");
}
