//! Tests that call every RPC of the service descriptors without credentials, without permission, and across tenants.

use std::collections::BTreeSet;

use only1mcp_admin::authority;
use prost::Message as _;
use prost_types::FileDescriptorSet;
use tonic::Code;

use crate::json::JsonApi;
use crate::raw::call;
use crate::samples::sample;
use crate::world::{World, code};

/// RPCs that need only valid credentials. They show the caller's own identity and rights, or the same data to every
/// tenant.
const OPEN: [&str; 10] = [
    "Sql/DescribeTables",
    "Tenants/ListTemplates",
    "Principals/WhoAmI",
    "Principals/GetNames",
    "Decisions/Check",
    "Decisions/Explain",
    "Decisions/CheckMany",
    "Decisions/WhatCan",
    "Records/GetSchema",
    "Records/ListKinds",
];
/// RPCs that a viewer may also call, because it has ServerView or they list only its own.
const VIEWER: [&str; 9] = [
    "Tools/SurveyTools",
    "Tools/ListTools",
    "Tools/CallTool",
    "AccessReviews/ListCampaigns",
    "Approvals/ListApprovals",
    "Approvals/ListOffers",
    "Upstreams/GetUpstream",
    "Upstreams/ListModelAliases",
    "Upstreams/ListUpstreams",
];
/// RPCs that name no tenant and that any tenant's administrator may call, because the chain's state, the retention
/// settings and the exchange rates are the same for all.
const SHARED: [&str; 7] = [
    "Audit/VerifyAudit",
    "Audit/GetAuditHead",
    "Audit/GetCheckpoint",
    "Audit/ProveAudit",
    "Audit/GetSigners",
    "Audit/GetRetention",
    "Prices/ListExchangeRates",
];

/// Returns `Service/Method` for every RPC of the administrative package.
pub fn methods() -> Vec<String> {
    let set = FileDescriptorSet::decode(only1mcp_proto::DESCRIPTORS).unwrap();
    let files = set.file.iter().filter(|file| file.package() == "only1mcp.admin.v1");
    let services = files.flat_map(|file| &file.service);
    services
        .flat_map(|service| {
            service.method.iter().map(|method| format!("{}/{}", service.name(), method.name()))
        })
        .collect()
}

/// Returns the RPCs that can name another tenant or principal. `self_service.rs` tests the others.
fn methods_with_a_subject() -> impl Iterator<Item = String> {
    methods().into_iter().filter(|method| !method.starts_with("SelfService/"))
}

fn path(method: &str) -> String {
    format!("/only1mcp.admin.v1.{method}")
}

#[test]
fn authority_table_lists_exactly_all_rpcs() {
    let described: BTreeSet<String> = methods().into_iter().collect();
    let mut table: BTreeSet<String> = authority::methods().map(|(name, _)| name.to_owned()).collect();
    assert!(table.remove("Reflection/ServerReflectionInfo"));
    assert_eq!(described, table);
    assert_eq!(described.len(), 179);
}

#[tokio::test]
async fn every_rpc_needs_credentials_on_both_transports() {
    let world = World::new().await;
    let http = JsonApi::new(&world);
    for key in
        [None, Some("o1_k0000000000000000_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"), Some("nonsense")]
    {
        for method in methods() {
            let refused = call(&world, key, &path(&method), sample(&method, "acme")).await.unwrap_err();
            assert_eq!(refused.code(), Code::Unauthenticated, "{method} with {key:?}: {refused}");
            let (status, error) = http.call(key, &method, "{}").await;
            assert_eq!(
                (status, error["reason"].as_str()),
                (401, Some(code(&refused).as_str())),
                "{method}: {error}"
            );
        }
    }
    assert!(world.memory.unauthenticated.load(std::sync::atomic::Ordering::SeqCst) >= 164);
}

#[tokio::test]
async fn viewer_reaches_only_the_listed_rpcs() {
    let world = World::new().await;
    let put = sample("Upstreams/PutUpstream", "acme");
    call(&world, Some(world.key("acme/admin")), &path("Upstreams/PutUpstream"), put).await.unwrap();
    for method in methods_with_a_subject() {
        let answer =
            call(&world, Some(world.key("acme/viewer")), &path(&method), sample(&method, "acme")).await;
        if OPEN.contains(&method.as_str()) || VIEWER.contains(&method.as_str()) {
            assert!(answer.is_ok(), "{method}: {answer:?}");
            continue;
        }
        let refused = answer.expect_err(&method);
        // No permission opens these, but a rule or an offer: see `approvals.rs`.
        if method.starts_with("Approvals/") {
            assert!(
                ["NOT_FOUND", "NOT_OFFERED", "INVALID"].contains(&code(&refused).as_str()),
                "{method}: {refused}"
            );
            continue;
        }
        assert_eq!(refused.code(), Code::PermissionDenied, "{method}: {refused}");
        assert!(["NO_PERMISSION", "CROSS_TENANT"].contains(&code(&refused).as_str()), "{method}: {refused}");
        let recorded = world.memory.refusals.lock().pop().expect("every refusal is recorded");
        assert_eq!(recorded.method, method);
        assert!(refused.message().contains(&recorded.decision.to_string()), "{method} names its decision");
    }
}

#[tokio::test]
async fn tenant_administrator_cannot_reach_another_tenant() {
    let world = World::new().await;
    let put = sample("Upstreams/PutUpstream", "other");
    call(&world, Some(world.key("other/admin")), &path("Upstreams/PutUpstream"), put).await.unwrap();
    let before = world.memory.state();
    for method in methods_with_a_subject() {
        let answer =
            call(&world, Some(world.key("acme/admin")), &path(&method), sample(&method, "other")).await;
        if OPEN.contains(&method.as_str()) || SHARED.contains(&method.as_str()) {
            assert!(answer.is_ok(), "{method}: {answer:?}");
            continue;
        }
        let refused = answer.expect_err(&method);
        assert_eq!(refused.code(), Code::PermissionDenied, "{method}: {refused}");
    }
    assert_eq!(before, world.memory.state(), "no refused request may change the state");
}

#[tokio::test]
async fn operator_is_authorized_for_every_rpc() {
    let world = World::new().await;
    for method in methods_with_a_subject() {
        let answer = call(&world, Some(&world.root_key), &path(&method), sample(&method, "acme")).await;
        let status = answer.err().map(|status| status.code());
        assert!(
            !matches!(status, Some(Code::PermissionDenied | Code::Unauthenticated)),
            "{method}: {status:?}"
        );
    }
}

#[tokio::test]
async fn reflection_needs_credentials_and_health_does_not() {
    let world = World::new().await;
    // Field 7 with an empty text asks for the list of services.
    let question = vec![0x3a, 0];
    for version in ["v1", "v1alpha"] {
        let reflection = format!("/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo");
        let refused = call(&world, None, &reflection, question.clone()).await.unwrap_err();
        assert_eq!(refused.code(), Code::Unauthenticated, "{version}");
        let answer =
            call(&world, Some(world.key("acme/viewer")), &reflection, question.clone()).await.unwrap();
        let answer = String::from_utf8_lossy(&answer);
        assert!(answer.contains("only1mcp.admin.v1.Tenants"), "{version}: {answer}");
    }
    // Field 1, a varint: SERVING is 1, NOT_SERVING is 2.
    let health = "/grpc.health.v1.Health/Check";
    assert_eq!(call(&world, None, health, Vec::new()).await.unwrap(), [8, 1]);
    world.memory.cut_off.store(true, std::sync::atomic::Ordering::SeqCst);
    assert_eq!(call(&world, None, health, Vec::new()).await.unwrap(), [8, 2]);
}
