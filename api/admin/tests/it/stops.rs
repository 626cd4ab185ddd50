//! A stop is lifted only on purpose (P12), also by files and by the revocation of rotated keys.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_proto::admin as pb;

use crate::endings::apply;
use crate::retention::set_level;
use crate::world::{World, key_id};

async fn world() -> World {
    let world = World::new().await;
    set_level(&world, FEATURE_LEVEL_MAX);
    world
}

async fn works(world: &World, key: &str) -> bool {
    world.principals(key).who_am_i(pb::WhoAmIRequest::default()).await.is_ok()
}

async fn rotate(world: &World, by: &str, old: &str) -> String {
    let request =
        pb::RotateKeyRequest { key_id: key_id(old).to_string(), overlap_ms: 60_000, ..Default::default() };
    world.principals(by).rotate_key(request).await.unwrap().into_inner().key
}

async fn revoke(
    world: &World,
    by: &str,
    key: &str,
    end_successors: Option<bool>,
) -> Result<(), tonic::Status> {
    let request =
        pb::RevokeKeyRequest { key_id: key_id(key).to_string(), end_successors, ..Default::default() };
    world.principals(by).revoke_key(request).await.map(drop)
}

async fn delete(world: &World, kind: &str, name: &str) {
    let name = Some(pb::RecordName { kind: kind.into(), name: name.into(), ..Default::default() });
    let request = pb::DeleteRecordRequest { name, ..Default::default() };
    world.records(world.key("acme/admin")).delete_record(request).await.unwrap();
}

#[tokio::test]
async fn whoever_revokes_a_key_that_its_holder_has_rotated_chooses() {
    let world = world().await;
    let admin = world.key("acme/admin");
    for ends in [true, false] {
        let old = world.make_key("acme", "developer").await;
        let next = rotate(&world, &old, &old).await;
        let newest = rotate(&world, &next, &next).await;
        revoke(&world, admin, &old, (!ends).then_some(false)).await.unwrap();
        assert_eq!([works(&world, &old).await, works(&world, &newest).await], [false, !ends]);
    }
}

#[tokio::test]
async fn revoking_a_key_that_has_ended_needs_a_choice_for_its_successor() {
    let world = world().await;
    let (admin, old) = (world.key("acme/admin"), world.make_key("acme", "developer").await);
    let request = pb::RotateKeyRequest { key_id: key_id(&old).to_string(), ..Default::default() };
    let new = world.principals(&old).rotate_key(request).await.unwrap().into_inner().key;
    let refused = revoke(&world, admin, &old, None).await.unwrap_err();
    let names = |text: &str| refused.message().contains(text);
    assert!(names("--with-successors") && names(key_id(&new).as_str()) && works(&world, &new).await);
    revoke(&world, admin, &old, Some(true)).await.unwrap();
    assert!(!works(&world, &new).await);
}

#[tokio::test]
async fn whoever_has_rotated_a_key_keeps_its_successor() {
    let world = world().await;
    let admin = world.key("acme/admin");
    for is_by_holder in [true, false] {
        let old = world.make_key("acme", "developer").await;
        let new = rotate(&world, if is_by_holder { &old } else { admin }, &old).await;
        revoke(&world, if is_by_holder { &new } else { admin }, &old, None).await.unwrap();
        assert_eq!([works(&world, &old).await, works(&world, &new).await], [false, true]);
    }
}

#[tokio::test]
async fn file_does_not_restore_a_revoked_grant_until_its_stop_is_deleted() {
    let world = world().await;
    let file = "principals: [{id: pat}]\ngrants: [{principal: pat, role: developer}]";
    apply(&world, "principals: [{id: pat}]\ngrants: [{id: by-hand, principal: pat, role: developer}]").await;
    delete(&world, "grant", "by-hand").await;
    let again = apply(&world, file).await;
    assert!(again.differences.is_empty(), "{again:?}");
    assert!(again.warnings.concat().contains("ctl delete stop grant/pat/developer"), "{again:?}");
    delete(&world, "stop", "grant/pat/developer").await;
    assert_eq!(apply(&world, file).await.differences.len(), 1);
}

#[tokio::test]
async fn file_creates_a_deleted_person_disabled_unless_it_says_otherwise() {
    let world = world().await;
    let enabled = || {
        let (state, tenant) = (world.memory.state(), TenantId::new("acme").unwrap());
        state.principals.get(&(tenant, PrincipalId::new("pat").unwrap())).map(|pat| pat.value.enabled)
    };
    for (again, is_back) in [("{id: pat}", false), ("{id: pat, enabled: true}", true)] {
        apply(&world, "principals: [{id: pat, enabled: false}]").await;
        delete(&world, "principal", "pat").await;
        let answer = apply(&world, &format!("principals: [{again}]")).await;
        assert_eq!(enabled(), Some(is_back));
        assert_eq!(answer.warnings.concat().contains("stays disabled"), !is_back, "{answer:?}");
    }
}
