//! Revoking keys that have produced others, and the limits of a help desk and of the keys that it issues.

use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_proto::admin as pb;
use pb::self_service_client::SelfServiceClient;

use crate::endings::apply;
use crate::memory::NOW_MS;
use crate::retention::set_level;
use crate::world::{World, code, key_id};

/// Returns the key of the help desk's `ann`, and the key that she has issued to `viewer`.
async fn world() -> (World, String, String) {
    let world = crate::endings::world().await;
    set_level(&world, FEATURE_LEVEL_MAX);
    let desk = "roles: [{id: desk, permissions: [UserModify], inherits_from: [viewer]}]";
    apply(&world, &format!("{desk}\ngrants: [{{principal: ann, role: desk}}]")).await;
    let desk = world.make_key("acme", "ann").await;
    let create = pb::CreateKeyRequest { principal: "viewer".into(), ..Default::default() };
    let issued = world.principals(&desk).create_key(create).await.unwrap().into_inner().key;
    (world, desk, issued)
}

#[tokio::test]
async fn revocation_names_what_stays_valid_and_a_leak_ends_it() {
    let (world, desk, issued) = world().await;
    let mut admin = world.principals(world.key("acme/admin"));
    let who = async || world.principals(&issued).who_am_i(pb::WhoAmIRequest::default()).await;
    let plain = pb::RevokeKeyRequest { key_id: key_id(&desk).to_string(), ..Default::default() };
    let revoked = admin.revoke_key(plain.clone()).await.unwrap().into_inner();
    assert_eq!(revoked.produced_keys, [key_id(&issued).as_str()]);
    assert!(revoked.result.unwrap().warnings.concat().contains("--leaked"));

    let leaked = |since_ms| pb::RevokeKeyRequest { leaked: true, since_ms, ..plain.clone() };
    for (since_ms, why) in [(None, "issued to viewer"), (Some(NOW_MS * 2), "future")] {
        let refused = admin.revoke_key(leaked(since_ms)).await.unwrap_err();
        assert!(refused.message().contains(why), "{refused}");
    }
    who().await.unwrap();
    admin.revoke_key(leaked(Some(1))).await.unwrap();
    assert_eq!(code(&who().await.unwrap_err()), "KEY_REVOKED");
}

#[tokio::test]
async fn issued_key_reaches_neither_its_owners_data_nor_their_other_keys() {
    let (world, _, issued) = world().await;
    let client = |key: &str| SelfServiceClient::new(world.api(Some(key)));
    let refused = client(&issued).export_own_data(pb::ExportOwnDataRequest::default()).await.unwrap_err();
    assert_eq!(code(&refused), "NOT_OWNER");
    for (key, count) in [(issued.as_str(), 1), (world.key("acme/viewer"), 2)] {
        let listed = client(key).list_own_keys(pb::ListOwnKeysRequest::default()).await.unwrap();
        assert_eq!(listed.into_inner().records.len(), count);
    }
}

#[tokio::test]
async fn spared_keys_and_keys_that_cannot_work_are_named() {
    let (world, desk, _) = world().await;
    let rotate = pb::RotateKeyRequest { key_id: desk.clone(), ..Default::default() };
    let next = world.principals(&desk).rotate_key(rotate).await.unwrap().into_inner();
    let leak = pb::RevokeKeyRequest { key_id: desk, leaked: true, since_ms: Some(1), ..Default::default() };
    let revoked = world.principals(&next.key).revoke_key(leak).await.unwrap().into_inner();
    assert!(revoked.result.unwrap().warnings.concat().contains(&next.key_id));

    apply(&world, "principals: [{id: viewer, enabled: false}]").await;
    let create = pb::CreateKeyRequest { principal: "viewer".into(), ..Default::default() };
    let created = world.principals(world.key("acme/admin")).create_key(create).await.unwrap().into_inner();
    assert!(created.result.unwrap().warnings.concat().contains("viewer is disabled"));
}

#[tokio::test]
async fn help_desk_is_told_why_it_cannot_reset_by_mail() {
    let (world, desk, _) = world().await;
    apply(&world, "providers: [{id: own, type: password, address: 'https://mcp.example'}]").await;
    let reset =
        pb::ResetCredentialRequest { principal: "developer".into(), invite: true, ..Default::default() };
    let refused = world.principals(&desk).reset_credential(reset).await.unwrap_err();
    assert!(code(&refused) == "ESCALATION" && refused.message().contains("a mail sender"), "{refused}");
}
