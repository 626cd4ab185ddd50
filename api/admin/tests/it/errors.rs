//! Tests of errors for invalid requests, of settings that are listed as not enforced, and of questions about others'
//! rights.

use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tonic::Code;
use tonic_types::StatusExt as _;

use crate::world::{World, code};

#[tokio::test]
async fn error_names_the_invalid_field() {
    let world = World::new().await;
    let admin = world.key("acme/admin").to_owned();
    let request = pb::CreateKeyRequest { principal: "no spaces please".into(), ..Default::default() };
    let refused = world.principals(&admin).create_key(request).await.unwrap_err();
    assert_eq!((refused.code(), code(&refused).as_str()), (Code::InvalidArgument, "INVALID"));
    let details = refused.get_error_details();
    assert_eq!(details.bad_request().unwrap().field_violations[0].field, "principal");
}

#[tokio::test]
async fn unknown_time_zone_is_refused() {
    let world = World::new().await;
    let admin = world.key("acme/admin").to_owned();
    let put = |zone: &str| {
        let window = m::TimeWindow { zone: zone.into(), days: 31, start_minute: 540, end_minute: 1_020 };
        let constraints = m::Constraints { time_window: Some(window), ..Default::default() };
        let role = m::Role {
            tenant: "acme".into(),
            id: "by-day".into(),
            name: "By day".into(),
            permissions: vec!["ServerView".into()],
            constraints: Some(constraints),
            ..Default::default()
        };
        pb::PutRoleRequest { options: None, role: Some(role) }
    };
    let refused = world.roles(&admin).put_role(put("Europe/Atlantis")).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument);
    world.roles(&admin).put_role(put("Europe/Berlin")).await.unwrap();
}

#[tokio::test]
async fn settings_not_enforced_yet_are_listed() {
    let world = World::new().await;
    let file = "tenants: [{id: acme, quotas: {max_tokens_per_day: 100000}}]";
    crate::schedules::apply(&world, &world.root_key, file).await.unwrap();
    let admin = world.key("acme/admin").to_owned();
    let request = pb::GetTenantRequest::default();
    let tenant = world.tenants(&admin).get_tenant(request).await.unwrap().into_inner().record.unwrap();
    let [quota] = &tenant.not_enforced[..] else { panic!("{:?}", tenant.not_enforced) };
    assert!(quota.starts_with("max_tokens_per_day=100000") && quota.contains("count_tokens"), "{quota}");
    assert!(tenant.storage_bytes > 0);
    let mut unlimited = tenant.tenant.unwrap();
    unlimited.quotas.as_mut().unwrap().max_tokens_per_day = None;
    let root = world.root_key.clone();
    let options = Some(pb::WriteOptions { clear: vec!["*".into()], ..Default::default() });
    let update = pb::UpdateTenantRequest { options, tenant: Some(unlimited) };
    world.tenants(&root).update_tenant(update).await.unwrap();
    // Only an old record can have a region without a key.
    let acme = only1mcp_domain::ids::TenantId::new("acme").unwrap();
    world.memory.change(|state, _| state.tenants.get_mut(&acme).unwrap().value.data_region = "eu".into());
    let request = pb::GetTenantRequest::default();
    let tenant = world.tenants(&admin).get_tenant(request).await.unwrap().into_inner().record.unwrap();
    assert_eq!(tenant.not_enforced, ["data_region=eu (not enforced yet: the tenant has no key of its own)"]);
}

#[tokio::test]
async fn explaining_others_rights_needs_permission() {
    let world = World::new().await;
    let ask = |principal: &str| {
        let action = Some(pb::question::Action::Execute("files__read".into()));
        let question = pb::Question { principal: principal.into(), action, ..Default::default() };
        pb::ExplainRequest { question: Some(question), ..Default::default() }
    };
    let viewer = world.key("acme/viewer").to_owned();
    let own = world.decisions(&viewer).explain(ask("")).await.unwrap().into_inner();
    assert!(!own.verdict.unwrap().allowed);
    assert!(!own.summary.is_empty());
    let refused = world.decisions(&viewer).explain(ask("developer")).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied);
    let admin = world.key("acme/admin").to_owned();
    world.decisions(&admin).explain(ask("developer")).await.unwrap();
}
