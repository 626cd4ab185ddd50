//! P10 through the API: the request's context reaches `apply`, and the handlers keep legitimate use working.

use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::endings::{apply, apply_as, world};
use crate::world::{code, key_id};

#[tokio::test]
async fn conditional_role_is_given_only_from_its_network() {
    for (network, refusal) in [("127.0.0.0/8", None), ("10.0.0.0/8", Some("ESCALATION"))] {
        let world = world().await;
        let grants = format!(
            "roles: [{{id: lead, permissions: [RoleAssign]}}]\n\
             grants: [{{principal: ann, role: lead}}, {{principal: ann, role: admin, conditions: {{ip_allowlist: [{network}]}}}}]"
        );
        apply(&world, &grants).await;
        let key = world.make_key("acme", "ann").await;
        let grant = m::Grant { principal: "viewer".into(), role: "admin".into(), ..Default::default() };
        let typed = world
            .roles(&key)
            .create_grant(pb::CreateGrantRequest { options: None, grant: Some(grant) })
            .await;
        let by_file = apply_as(&world, &key, "grants: [{principal: developer, role: admin}]").await;
        for error in [typed.err(), by_file.err()] {
            assert_eq!(error.as_ref().map(code).as_deref(), refusal, "{error:?}");
        }
    }
}

#[tokio::test]
async fn rotation_reduces_a_longer_lifetime() {
    let world = world().await;
    let admin = world.key("acme/admin");
    let create = pb::CreateKeyRequest {
        principal: "viewer".into(),
        ttl_ms: 10_000,
        renewable_for_ms: 50_000,
        ..Default::default()
    };
    let mut key = world.principals(admin).create_key(create).await.unwrap().into_inner().key;
    for (by, lifetime_ms) in [(key.clone(), 10_000), (admin.to_owned(), 50_000)] {
        let rotate = pb::RotateKeyRequest { key_id: key, ttl_ms: 1 << 40, ..Default::default() };
        key = world.principals(&by).rotate_key(rotate).await.unwrap().into_inner().key;
        assert_eq!(world.memory.state().api_keys[&key_id(&key)].value.lifetime_ms(), Some(lifetime_ms));
    }
}

#[tokio::test]
async fn help_desk_reads_what_it_needs_to_offboard() {
    let world = world().await;
    apply(&world, "roles: [{id: desk, permissions: [UserModify]}]\ngrants: [{principal: ann, role: desk}]")
        .await;
    let mut desk = world.principals(&world.make_key("acme", "ann").await);
    let keys = pb::ListKeysRequest { principal: "developer".into(), ..Default::default() };
    assert_eq!(desk.list_keys(keys).await.unwrap().into_inner().records.len(), 1);
    let get = pb::GetPrincipalRequest { principal: "developer".into(), ..Default::default() };
    let found =
        desk.get_principal(get.clone()).await.unwrap().into_inner().record.unwrap().principal.unwrap();
    let principal = Some(m::Principal { enabled: false, ..found });
    desk.update_principal(pb::UpdatePrincipalRequest { options: None, principal }).await.unwrap();
    let abroad = desk.get_principal(pb::GetPrincipalRequest { tenant: "other".into(), ..get }).await;
    assert_eq!(code(&abroad.unwrap_err()), "CROSS_TENANT");
}

#[tokio::test]
async fn author_of_an_offer_is_no_difference_to_its_file() {
    let world = world().await;
    let offer = "access_offers: [{id: more, roles: [developer], for_max: 1h}]";
    apply(&world, offer).await;
    let stored = world.memory.state().plain.access_offers.clone();
    assert!(stored.values().any(|offer| offer.value.issued_by.is_some()));
    apply(&world, offer).await;
    assert_eq!(world.memory.state().plain.access_offers, stored);
}

#[tokio::test]
async fn dry_run_of_a_reader_compiles_no_inspection_rule() {
    let world = world().await;
    apply(
        &world,
        "roles: [{id: reader, permissions: [GlobalRead]}]\ngrants: [{principal: ann, role: reader}]",
    )
    .await;
    let rule = "inspection_rules: [{id: r, tools: '*', action: mask, patterns: ['(']}]";
    let file = only1mcp_files::read("f.yaml", rule, "acme", &crate::records::Nothing).unwrap();
    let request = pb::ApplyRequest { dry_run: true, ..file.request() };
    let compiled = world.records(world.key("acme/admin")).apply(request.clone()).await;
    assert_eq!(code(&compiled.unwrap_err()), "INVALID");
    world.records(&world.make_key("acme", "ann").await).apply(request).await.unwrap();
}

#[tokio::test]
async fn void_offer_is_not_listed() {
    let world = world().await;
    let lead = |more| {
        format!(
            "roles: [{{id: lead, permissions: [RoleAssign{more}]}}, {{id: export, permissions: [AuditExport]}}]"
        )
    };
    apply(&world, &format!("{}\ngrants: [{{principal: ann, role: lead}}]", lead(", AuditExport"))).await;
    let author = world.make_key("acme", "ann").await;
    apply_as(&world, &author, "access_offers: [{id: more, roles: [export], for_max: 1h}]").await.unwrap();
    let mut asker = pb::approvals_client::ApprovalsClient::new(world.api(Some(world.key("acme/viewer"))));
    for (permissions, count) in [(", AuditExport", 1), ("", 0)] {
        apply(&world, &lead(permissions)).await;
        let listed = asker.list_offers(pb::ListOffersRequest::default()).await.unwrap();
        assert_eq!(listed.into_inner().offers.len(), count);
    }
}
