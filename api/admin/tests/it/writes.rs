//! Tests that a write takes effect once, even if its answer is lost (P8).

use std::sync::atomic::Ordering;

use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tonic::Code;
use tonic_types::StatusExt as _;

use crate::world::{World, code, principal_request, with_command_id};

#[tokio::test]
async fn retry_after_unknown_outcome_returns_the_first_result() {
    let world = World::new().await;
    let key = world.key("acme/admin").to_owned();
    world.memory.lose_answer.store(true, Ordering::SeqCst);
    let lost = world
        .principals(&key)
        .create_principal(principal_request(with_command_id(1), "ann"))
        .await
        .unwrap_err();
    assert_eq!((lost.code(), code(&lost).as_str()), (Code::DeadlineExceeded, "OUTCOME_UNKNOWN"));
    let details = lost.get_error_details();
    assert!(details.retry_info().is_some());
    assert_eq!(details.error_info().unwrap().metadata["command_id"], "01".repeat(16));
    let before = world.memory.state().last_applied;
    let again =
        world.principals(&key).create_principal(principal_request(with_command_id(1), "ann")).await.unwrap();
    let result = again.into_inner().result.unwrap();
    assert_eq!(result.log_index, before, "the retry returns the index of the first attempt");
    assert_eq!(result.command_id, vec![1; 16]);
}

#[tokio::test]
async fn command_id_belongs_to_one_request_and_caller() {
    let world = World::new().await;
    let key = world.key("acme/admin").to_owned();
    world.principals(&key).create_principal(principal_request(with_command_id(2), "ann")).await.unwrap();
    let other = world
        .principals(&key)
        .create_principal(principal_request(with_command_id(2), "bob"))
        .await
        .unwrap_err();
    assert_eq!((other.code(), code(&other).as_str()), (Code::FailedPrecondition, "COMMAND_ID_CONFLICT"));
    let root = world.root_key.clone();
    let stranger = world
        .principals(&root)
        .create_principal(principal_request(with_command_id(2), "ann"))
        .await
        .unwrap_err();
    assert_eq!(code(&stranger), "COMMAND_ID_CONFLICT", "another caller does not learn the outcome");
    // The option to wait is not part of the request's identity.
    let mut waiting = principal_request(with_command_id(2), "ann");
    waiting.options.as_mut().unwrap().wait = true;
    let result = world.principals(&key).create_principal(waiting).await.unwrap().into_inner().result.unwrap();
    assert_eq!(result.wait(), pb::write_result::Wait::Everywhere);
}

#[tokio::test]
async fn retried_deletion_succeeds() {
    let world = World::new().await;
    let key = world.key("acme/admin").to_owned();
    world.principals(&key).create_principal(principal_request(None, "ann")).await.unwrap();
    let delete = pb::DeletePrincipalRequest {
        options: with_command_id(3),
        tenant: "acme".into(),
        principal: "ann".into(),
    };
    let first = world.principals(&key).delete_principal(delete.clone()).await.unwrap().into_inner();
    let second = world.principals(&key).delete_principal(delete.clone()).await.unwrap().into_inner();
    assert_eq!(first.result, second.result);
    let anew = pb::DeletePrincipalRequest { options: None, ..delete };
    assert_eq!(world.principals(&key).delete_principal(anew).await.unwrap_err().code(), Code::NotFound);
}

#[tokio::test]
async fn new_key_is_returned_only_once() {
    let world = World::new().await;
    let key = world.key("acme/admin").to_owned();
    let request = pb::CreateKeyRequest {
        options: with_command_id(4),
        tenant: "acme".into(),
        principal: "developer".into(),
        ..Default::default()
    };
    let made = world.principals(&key).create_key(request.clone()).await.unwrap().into_inner();
    let again = world.principals(&key).create_key(request).await.unwrap_err();
    assert_eq!(code(&again), "SECRET_NOT_RECOVERABLE");
    assert_eq!(again.get_error_details().error_info().unwrap().metadata["id"], made.key_id);
}

#[tokio::test]
async fn token_keys_have_no_secret() {
    let world = World::new().await;
    let key = world.key("acme/admin").to_owned();
    let rule = m::TokenRule {
        issuer: "https://tokens.example.com".into(),
        audience: "gateway".into(),
        claims: [("sub".to_owned(), "build".to_owned())].into(),
        jwks: String::new(),
    };
    let request = |id| pb::CreateKeyRequest {
        options: with_command_id(id),
        tenant: "acme".into(),
        principal: "developer".into(),
        token: Some(rule.clone()),
        ..Default::default()
    };
    let useless = m::TokenRule { jwks: "no keys".into(), ..rule.clone() };
    let useless = pb::CreateKeyRequest { token: Some(useless), ..request(3) };
    let refused = world.principals(&key).create_key(useless).await.unwrap_err();
    assert!(refused.message().contains("they are not a JWK set"), "{refused}");
    let made = world.principals(&key).create_key(request(2)).await.unwrap().into_inner();
    assert_eq!(made.key, "");
    let list = pb::ListKeysRequest { tenant: "acme".into(), page_size: 500, ..Default::default() };
    let listed = world.principals(&key).list_keys(list).await.unwrap().into_inner().records;
    let found = listed.into_iter().find_map(|record| record.key.filter(|key| key.id == made.key_id));
    assert_eq!(found.unwrap().token, Some(rule));
}

#[tokio::test]
async fn write_with_an_outdated_revision_is_refused() {
    let world = World::new().await;
    let key = world.key("acme/admin").to_owned();
    let role = |permission: &str| {
        Some(m::Role {
            id: "looker".into(),
            tenant: "acme".into(),
            name: "Looker".into(),
            permissions: vec![permission.into()],
            ..Default::default()
        })
    };
    let put = |if_revision, permission| pb::PutRoleRequest {
        options: Some(pb::WriteOptions { if_revision, ..Default::default() }),
        role: role(permission),
    };
    let first = world.roles(&key).put_role(put(Some(0), "ServerView")).await.unwrap().into_inner();
    let revision = first.result.unwrap().log_index;
    let late = world.roles(&key).put_role(put(Some(0), "CostView")).await.unwrap_err();
    assert_eq!((late.code(), code(&late).as_str()), (Code::Aborted, "REVISION_MISMATCH"));
    let info = late.get_error_details().error_info().unwrap().metadata.clone();
    assert_eq!(info["found_revision"], revision.to_string());
    world.roles(&key).put_role(put(Some(revision), "CostView")).await.unwrap();
    // A write that does not support the condition refuses it, instead of ignoring it.
    let mut request = principal_request(None, "ann");
    request.options = Some(pb::WriteOptions { if_revision: Some(1), ..Default::default() });
    let refused = world.principals(&key).create_principal(request).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument);
}

#[tokio::test]
async fn write_succeeds_even_if_waiting_times_out() {
    let world = World::new().await;
    world.memory.never_everywhere.store(true, Ordering::SeqCst);
    let mut request = principal_request(None, "ann");
    request.options = Some(pb::WriteOptions { wait: true, ..Default::default() });
    let answer = world.principals(world.key("acme/admin")).create_principal(request).await.unwrap();
    let result = answer.into_inner().result.unwrap();
    assert_eq!(result.wait(), pb::write_result::Wait::Incomplete);
    assert_eq!(result.command_id.len(), 16, "the server generates a command id");
}

#[tokio::test]
async fn write_without_a_quorum_is_refused_as_unavailable() {
    let world = World::new().await;
    world.memory.cut_off.store(true, Ordering::SeqCst);
    let key = world.key("acme/admin").to_owned();
    let refused = world.principals(&key).create_principal(principal_request(None, "ann")).await.unwrap_err();
    assert_eq!((refused.code(), code(&refused).as_str()), (Code::Unavailable, "UNAVAILABLE"));
    assert!(refused.get_error_details().retry_info().is_some());
    // The status is still available, so that an operator can find the cause.
    let status = world.cluster(&world.root_key).status(pb::StatusRequest {}).await.unwrap().into_inner();
    assert_eq!((status.leader, status.term, status.members.len()), (Some(1), 3, 1));
}
