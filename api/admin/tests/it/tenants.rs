//! Searching tenants, their defaults for the tier and for token counting, and the bound on reading metrics.

use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::world::{World, code};

#[tokio::test]
async fn tenants_are_searched_in_any_case() {
    let world = World::new().await;
    for (search, expected) in
        [("CM", vec!["acme"]), ("nobody", vec![]), ("", vec!["acme", "other", "system"])]
    {
        let request = pb::ListTenantsRequest { search: search.into(), ..Default::default() };
        let page = world.tenants(&world.root_key).list_tenants(request).await.unwrap().into_inner();
        let ids: Vec<String> = page.records.into_iter().map(|record| record.tenant.unwrap().id).collect();
        assert_eq!(ids, expected, "{search}");
    }
}

#[tokio::test]
async fn only_new_tenants_count_tokens_by_default() {
    let world = World::new().await;
    let tenants = || world.tenants(&world.root_key);
    let tenant = |id: &str, count_tokens| {
        Some(only1mcp_proto::model::Tenant {
            id: id.into(),
            name: id.into(),
            count_tokens,
            ..Default::default()
        })
    };
    let update = |setting| pb::UpdateTenantRequest { options: None, tenant: tenant("acme", setting) };
    let counts =
        |id: &str| world.memory.state().counts_tokens(&only1mcp_domain::ids::TenantId::new(id).unwrap());

    for (setting, expected) in [(None, false), (Some(true), true), (None, true), (Some(false), false)] {
        tenants().update_tenant(update(setting)).await.unwrap();
        assert_eq!(counts("acme"), expected, "{setting:?}");
    }
    tenants()
        .create_tenant(pb::CreateTenantRequest { options: None, tenant: tenant("new", None) })
        .await
        .unwrap();
    assert!(counts("new"));
}

#[tokio::test]
async fn at_most_100_metrics_are_read_at_once() {
    let world = World::new().await;
    let request = |count| pb::ReadMetricsRequest { names: vec!["ready".to_owned(); count] };
    let mut cluster = world.cluster(&world.root_key);
    assert_eq!(cluster.read_metrics(request(100)).await.unwrap().into_inner().members.len(), 1);
    assert_eq!(code(&cluster.read_metrics(request(101)).await.unwrap_err()), "INVALID");
}

#[tokio::test]
async fn upgraded_cluster_keeps_starter_as_its_default_tier() {
    let world = World::new().await;
    world.memory.change(|state, _| state.cluster.as_mut().unwrap().default_tier = None);
    let mut tenants = world.tenants(&world.root_key);
    let tenant = Some(m::Tenant { id: "later".into(), name: "Later".into(), ..Default::default() });
    tenants.create_tenant(pb::CreateTenantRequest { tenant, options: None }).await.unwrap();
    let request = pb::GetTenantRequest { tenant: "later".into(), ..Default::default() };
    let tenant = tenants.get_tenant(request).await.unwrap().into_inner().record.unwrap().tenant.unwrap();
    assert_eq!((tenant.tier(), tenant.quotas.unwrap().max_users), (m::TenantTier::Starter, Some(10)));
}
