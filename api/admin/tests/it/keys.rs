//! Tests of API keys: creation, rotation, revocation, and what they give access to.

use only1mcp_proto::admin as pb;
use tonic::Code;

use crate::world::{World, code, key_id};

#[tokio::test]
async fn key_works_until_revoked() {
    let world = World::new().await;
    let admin = world.key("acme/admin").to_owned();
    let key = world.make_key("acme", "developer").await;
    let me = world.principals(&key).who_am_i(pb::WhoAmIRequest::default()).await.unwrap().into_inner();
    assert_eq!(
        (me.tenant.as_str(), me.principal.as_str(), me.via.as_str()),
        ("acme", "developer", "api_key")
    );
    assert_eq!(me.roles, ["developer"]);
    assert!(me.permissions.contains(&"ServerView".to_owned()), "{:?}", me.permissions);
    let revoke = pb::RevokeKeyRequest { key_id: key_id(&key).to_string(), ..Default::default() };
    world.principals(&admin).revoke_key(revoke).await.unwrap();
    let refused = world.principals(&key).who_am_i(pb::WhoAmIRequest::default()).await.unwrap_err();
    assert_eq!((refused.code(), code(&refused).as_str()), (Code::Unauthenticated, "KEY_REVOKED"));
}

#[tokio::test]
async fn rotated_key_works_only_during_the_overlap() {
    let world = World::new().await;
    let admin = world.key("acme/admin").to_owned();
    for (overlap_ms, is_valid) in [(60_000, true), (0, false)] {
        let old = world.make_key("acme", "developer").await;
        let request =
            pb::RotateKeyRequest { key_id: key_id(&old).to_string(), overlap_ms, ..Default::default() };
        let new = world.principals(&admin).rotate_key(request).await.unwrap().into_inner();
        world.principals(&new.key).who_am_i(pb::WhoAmIRequest::default()).await.unwrap();
        let answer = world.principals(&old).who_am_i(pb::WhoAmIRequest::default()).await;
        assert_eq!(answer.is_ok(), is_valid, "overlap {overlap_ms}");
    }
}

#[tokio::test]
async fn without_permission_only_the_own_key_rotates() {
    let world = World::new().await;
    let viewer = world.key("acme/viewer").to_owned();
    let request = |key: &str| pb::RotateKeyRequest { key_id: key_id(key).to_string(), ..Default::default() };
    world.principals(&viewer).rotate_key(request(&viewer)).await.unwrap();
    let viewer = world.make_key("acme", "viewer").await;
    let others = world.key("acme/developer").to_owned();
    let refused = world.principals(&viewer).rotate_key(request(&others)).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied);
    // Another tenant's key is refused like a key that does not exist.
    let elsewhere =
        world.principals(&viewer).rotate_key(request(world.key("other/admin"))).await.unwrap_err();
    assert_eq!(elsewhere.code(), Code::PermissionDenied);
}

#[tokio::test]
async fn key_lists_hold_no_secrets() {
    let world = World::new().await;
    let admin = world.key("acme/admin").to_owned();
    let secret = admin.rsplit_once('_').map(|(_, secret)| secret.to_owned()).unwrap();
    let request = pb::ListKeysRequest::default();
    let answer = world.principals(&admin).list_keys(request).await.unwrap().into_inner();
    assert_eq!(answer.records.len(), 3);
    assert!(answer.records.iter().all(|record| record.status == "active"));
    assert!(!format!("{answer:?}").contains(&secret));
}

#[tokio::test]
async fn keys_are_listed_by_principal_status_type_and_id() {
    let world = World::new().await;
    let mut client = world.principals(world.key("acme/admin"));
    let revoked = key_id(&world.make_key("acme", "developer").await).to_string();
    client.revoke_key(pb::RevokeKeyRequest { key_id: revoked.clone(), ..Default::default() }).await.unwrap();
    let all = pb::ListKeysRequest::default;
    for (request, count) in [
        (pb::ListKeysRequest { principal: "developer".into(), ..all() }, 2),
        (pb::ListKeysRequest { statuses: vec!["revoked".into()], ..all() }, 1),
        (pb::ListKeysRequest { logins: Some(true), ..all() }, 0),
        (pb::ListKeysRequest { logins: Some(false), ..all() }, 4),
        (pb::ListKeysRequest { key_id: revoked.clone(), ..all() }, 1),
        (pb::ListKeysRequest { key_id: revoked, principal: "viewer".into(), ..all() }, 0),
        (pb::ListKeysRequest { key_id: key_id(world.key("other/admin")).to_string(), ..all() }, 0),
    ] {
        let records = client.list_keys(request.clone()).await.unwrap().into_inner().records;
        assert_eq!(records.len(), count, "{request:?}");
    }
    let unknown = pb::ListKeysRequest { statuses: vec!["lost".into()], ..all() };
    assert_eq!(client.list_keys(unknown).await.unwrap_err().code(), Code::InvalidArgument);
}

#[tokio::test]
async fn keys_of_a_suspended_tenant_are_refused() {
    let world = World::new().await;
    let request = pb::SetTenantStatusRequest {
        tenant: "acme".into(),
        status: only1mcp_proto::model::TenantStatus::Suspended.into(),
        ..Default::default()
    };
    world.tenants(&world.root_key).set_tenant_status(request).await.unwrap();
    let admin = world.key("acme/admin").to_owned();
    let refused = world.principals(&admin).who_am_i(pb::WhoAmIRequest::default()).await.unwrap_err();
    assert_eq!(code(&refused), "TENANT_SUSPENDED");
    let refused =
        world.principals(&admin).list_principals(pb::ListPrincipalsRequest::default()).await.unwrap_err();
    assert_eq!(code(&refused), "TENANT_SUSPENDED");
}
