//! Tests of the SelfService service: it needs no permission, and shows nothing of anybody else.

use only1mcp_domain::activity::{Admission, CallOutcome, ItemKind, Record, Refusal};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::limits::OWN_KEY_MS_DEFAULT;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::self_service_client::SelfServiceClient;
use tonic::Status;

use crate::audit_calls::{Journal, admitted, ended};
use crate::memory::NOW_MS;
use crate::records::Nothing;
use crate::world::{Api, World, code, key_id};

pub fn client(world: &World, key: &str) -> SelfServiceClient<Api> {
    SelfServiceClient::new(world.api(Some(key)))
}

async fn world_with(records: &str) -> World {
    let world = World::new().await;
    let request = only1mcp_files::read("f.yaml", records, "acme", &Nothing).unwrap().request();
    world.records(world.key("acme/admin")).apply(request).await.unwrap();
    world
}

async fn create(world: &World, key: &str) -> Result<pb::CreateKeyResponse, Status> {
    let request = pb::CreateOwnKeyRequest { label: "laptop".into(), ..Default::default() };
    client(world, key).create_own_key(request).await.map(tonic::Response::into_inner)
}

async fn keys(world: &World, key: &str) -> pb::ListOwnKeysResponse {
    client(world, key).list_own_keys(pb::ListOwnKeysRequest::default()).await.unwrap().into_inner()
}

/// Reads all pages, and describes each call as `ITEM OUTCOME REASON`.
async fn calls(world: &World, key: &str, mut request: pb::ListOwnCallsRequest) -> Vec<String> {
    let mut all = Vec::new();
    loop {
        let page = client(world, key).list_own_calls(request.clone()).await.unwrap().into_inner();
        all.extend(page.calls.iter().map(|call| format!("{} {} {}", call.item, call.outcome, call.reason)));
        if page.next_page_token.is_empty() {
            return all;
        }
        request.page_token = page.next_page_token;
    }
}

fn refused(principal: &str, item: &str, kind: ItemKind) -> Record {
    let Record::Admission(admission) = admitted(99, principal, item) else { unreachable!() };
    Record::Refusal(Box::new(Refusal {
        decision: admission.decision,
        caller: admission.caller.clone(),
        tenant: admission.tenant.clone(),
        kind,
        item: item.to_owned(),
        reason: Reason::NoPermission,
        limit: None,
        revision: admission.revision,
        count: 1,
        first_at: TimestampMs(NOW_MS),
        last_at: TimestampMs(NOW_MS),
        findings: Vec::new(),
    }))
}

#[tokio::test]
async fn person_without_any_role_creates_lists_and_revokes_a_key() {
    let world = world_with("login_policies: [{own_keys_max: 1}]").await;
    world.make_principal("acme", "eve").await;
    let eve = world.make_key("acme", "eve").await;
    let created = create(&world, &eve).await.unwrap();
    assert_eq!(created.expires_at_ms, Some(NOW_MS + OWN_KEY_MS_DEFAULT));
    assert_eq!(code(&create(&world, &eve).await.unwrap_err()), "LIMIT_REACHED");
    let listed = keys(&world, &eve).await;
    assert_eq!((listed.records.len(), listed.keys_valid, listed.keys_max), (2, 1, 1));

    let scoped = keys(&world, &created.key).await;
    assert_eq!((scoped.records.len(), scoped.cannot_create.as_str()), (1, "credential"));
    let revoke = |key: &str| pb::RevokeKeyRequest { key_id: key_id(key).to_string(), ..Default::default() };
    world.principals(&created.key).revoke_key(revoke(&eve)).await.unwrap_err();
    world.principals(&eve).revoke_key(revoke(&created.key)).await.unwrap();
    create(&world, &eve).await.unwrap();

    assert_eq!(keys(&world, world.key("other/viewer")).await.cannot_create, "disabled");
    assert_eq!(code(&create(&world, world.key("other/viewer")).await.unwrap_err()), "FORBIDDEN");
}

#[tokio::test]
async fn calls_are_the_callers_own_with_their_results() {
    let world = world_with("login_policies: [{own_keys_max: 1}]").await;
    let mut journal = Journal::open(&world);
    // At the current revision, `apply` does not check an admission again.
    let revision = world.memory.state().policy_revision;
    let admitted = |call, principal, item| match admitted(call, principal, item) {
        Record::Admission(admission) => Record::Admission(Box::new(Admission { revision, ..*admission })),
        other => other,
    };
    journal.post(vec![
        admitted(1, "developer", "files__slow"),
        admitted(2, "admin", "files__secret"),
        refused("developer", "files__delete", ItemKind::Tool),
        refused("developer", "Tenants/CreateTenant GlobalAdmin", ItemKind::Administration),
        refused("admin", "files__other", ItemKind::Tool),
        admitted(3, "developer", "files__read"),
        ended(3, CallOutcome::Success),
        admitted(4, "developer", "files__open"),
    ]);
    journal.post_unrelated(600);
    journal.post(vec![ended(1, CallOutcome::TimedOut)]);
    let developer = world.key("acme/developer");
    let expected = [
        "files__open unknown ",
        "files__read success ",
        "files__delete refused no_permission",
        "files__slow failure timed_out",
    ];
    for page_size in [0, 1] {
        assert_eq!(
            calls(&world, developer, pb::ListOwnCallsRequest { page_size, ..Default::default() }).await,
            expected
        );
    }
    let only_refused = pb::ListOwnCallsRequest { refused_only: true, ..Default::default() };
    assert_eq!(calls(&world, developer, only_refused).await, [expected[2]]);
    let scoped = create(&world, developer).await.unwrap().key;
    for key in [world.key("other/developer"), world.key("acme/viewer"), &scoped] {
        assert!(calls(&world, key, Default::default()).await.is_empty());
    }
}

#[tokio::test]
async fn limits_leave_out_what_is_shared_or_anothers() {
    let world = world_with(
        "budgets:
  - {id: each, per: principal, measure: calls, period: day, amount: 10}
  - {id: mine, scope: {principal: developer}, measure: calls, period: day, amount: 5}
  - {id: theirs, scope: {principal: admin}, measure: calls, period: day, amount: 5}
  - {id: shared, measure: calls, period: day, amount: 99}
  - {id: unused, scope: {tools: 'hidden__*'}, per: principal, measure: calls, period: day, amount: 1}",
    )
    .await;
    let listed = client(&world, world.key("acme/developer"))
        .list_own_limits(pb::ListOwnLimitsRequest::default())
        .await;
    let limits = listed.unwrap().into_inner().limits;
    let shown: Vec<_> =
        limits.iter().map(|one| format!("{} {}/{}", one.limit, one.used, one.amount)).collect();
    assert_eq!(
        shown,
        [
            "budget/each 0/10",
            "budget/mine 0/5",
            "role-requests/developer 0/1000",
            "role-cost/developer 0/100"
        ]
    );
}

#[tokio::test]
async fn upstreams_and_servers_are_shown_only_to_those_who_see_their_tools() {
    let world = world_with(
        "upstreams:
  - {id: wiki, transport: {http: 'https://wiki.example/mcp'}, oauth: {flow: login, address: 'https://mcp.example'}}
virtual_servers: [{id: docs, upstream: wiki}]
catalogues: [{address: 'https://mcp.example'}]",
    )
    .await;
    world.make_principal("acme", "eve").await;
    let eve = world.make_key("acme", "eve").await;
    for (key, count) in [(world.key("acme/developer"), 1), (&eve, 0), (world.key("other/developer"), 0)] {
        let listed = client(&world, key).list_own_connections(pb::ListOwnConnectionsRequest::default()).await;
        let urls: Vec<_> =
            listed.unwrap().into_inner().connections.into_iter().map(|one| one.connect_url).collect();
        assert_eq!(urls, vec!["https://mcp.example/t/acme/upstreams/wiki"; count]);
        let known = client(&world, key).get_own_endpoints(pb::GetOwnEndpointsRequest::default()).await;
        assert_eq!(known.unwrap().into_inner().virtual_servers.len(), count);
    }
    let known = client(&world, &eve).get_own_endpoints(pb::GetOwnEndpointsRequest::default()).await;
    assert_eq!(known.unwrap().into_inner().address, "https://mcp.example");
}
