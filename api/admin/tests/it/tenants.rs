//! Searching tenants, and the bound on reading metrics.

use only1mcp_proto::admin as pb;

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
async fn at_most_100_metrics_are_read_at_once() {
    let world = World::new().await;
    let request = |count| pb::ReadMetricsRequest { names: vec!["ready".to_owned(); count] };
    let mut cluster = world.cluster(&world.root_key);
    assert_eq!(cluster.read_metrics(request(100)).await.unwrap().into_inner().members.len(), 1);
    assert_eq!(code(&cluster.read_metrics(request(101)).await.unwrap_err()), "INVALID");
}
