//! Calls every RPC of the descriptors with each kind of limited credential, over gRPC and JSON. The credentials belong to
//! an administrator, so only their limit can refuse them.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_domain::model::{Tenant, TimeWindow, Weekdays};
use only1mcp_proto::admin as pb;
use pb::self_service_client::SelfServiceClient;
use serde_json::{Value, json};
use tonic::Code;

use crate::approvals::put;
use crate::coverage::methods;
use crate::json::JsonApi;
use crate::raw::call;
use crate::retention::set_level;
use crate::samples::sample;
use crate::world::{World, code, key_id};

/// The RPCs that a scoped key reaches. They concern the caller itself, or the product.
const FOR_SCOPED_KEYS: [&str; 25] = [
    "Approvals/GetApproval",
    "Decisions/Check",
    "Decisions/CheckMany",
    "Decisions/Explain",
    "Decisions/WhatCan",
    "Principals/GetNames",
    "Principals/RevokeKey",
    "Principals/RotateKey",
    "Principals/WhoAmI",
    "Records/GetSchema",
    "Records/ListKinds",
    "SelfService/CreateOwnKey",
    "SelfService/DisconnectUpstream",
    "SelfService/ExportOwnData",
    "SelfService/GetOwnEndpoints",
    "SelfService/GetProgress",
    "SelfService/ListOwnCalls",
    "SelfService/ListOwnConnections",
    "SelfService/ListOwnKeys",
    "SelfService/ListOwnLimits",
    "SelfService/ListOwnModels",
    "Sql/DescribeTables",
    "Tenants/ListTemplates",
    "Tools/CallTool",
    "Tools/ListTools",
];
/// The gateway applies the tenant's conditions to these, which `node/tests/it/admin_calls.rs` tests.
const OF_GATEWAY: [&str; 1] = ["Tools/CallTool"];

async fn as_root(world: &World, method: &str, request: Value) -> Value {
    let (status, response) =
        JsonApi::new(world).call(Some(&world.root_key), method, request.to_string()).await;
    assert_eq!(status, 200, "{response}");
    response
}

async fn apply(world: &World, mut file: Value) {
    file["tenant"] = json!("acme");
    as_root(world, "Records/Apply", json!({"file": file})).await;
}

fn change_tenant(world: &World, change: impl FnOnce(&mut Tenant)) {
    let mut tenant = world.memory.state().tenants[&TenantId::new("acme").unwrap()].value.clone();
    change(&mut tenant);
    put(world, tenant);
}

async fn call_sample(world: &World, key: &str, method: &str) -> Result<Vec<u8>, tonic::Status> {
    call(world, Some(key), &format!("/only1mcp.admin.v1.{method}"), sample(method, "acme")).await
}

/// Asserts that all RPCs but `open` refuse the key for `reason`, before they parse the request.
async fn assert_refused(world: &World, key: &str, reason: &str, open: &[&str]) {
    let (http, before) = (JsonApi::new(world), world.memory.state());
    // The evaluator refuses the methods of operators before it looks at anything else.
    let is_refusal = |code: &str| code == reason || code == "CROSS_TENANT";
    let (mut reached, mut parsed, mut miscounted) = (Vec::new(), Vec::new(), Vec::new());
    for method in methods() {
        let path = format!("/only1mcp.admin.v1.{method}");
        let over_grpc = code(&call(world, Some(key), &path, vec![0xff]).await.unwrap_err());
        let (_, over_json) = http.call(Some(key), &method, "{").await;
        if open.contains(&method.as_str()) {
            assert_eq!((over_grpc.as_str(), &over_json["reason"]), ("", &json!("INVALID_JSON")), "{method}");
            continue;
        }
        if !is_refusal(&over_grpc) || over_json["reason"] != over_grpc {
            parsed.push(method.clone());
        }
        world.memory.refusals.lock().clear();
        match call_sample(world, key, &method).await {
            Err(refused) if is_refusal(&code(&refused)) => {
                let recorded = world.memory.refusals.lock().len();
                if recorded != usize::from(refused.code() == Code::PermissionDenied) {
                    miscounted.push(method);
                }
            }
            _ => reached.push(method),
        }
    }
    assert!(reached.is_empty(), "not refused with {reason}: {reached:?}");
    assert!(parsed.is_empty(), "parsed before {reason}: {parsed:?}");
    assert!(miscounted.is_empty(), "not recorded exactly once: {miscounted:?}");
    assert!(before == world.memory.state(), "a refused request changed the state");
}

/// Asserts the same of the router's other paths, except those that need no credential.
async fn assert_other_routes_refuse(world: &World, key: &str, reason: &str) {
    let (http, public) =
        (JsonApi::new(world), ["/.well-known/authzen-configuration", "/grpc.health.v1.Health/{*rest}"]);
    let paths = http.other_paths();
    assert!(public.iter().all(|path| paths.contains(*path)), "{paths:?}");
    for path in paths.iter().filter(|path| !public.contains(&path.as_str())) {
        let answer = if let Some(service) = path.strip_suffix("{*rest}") {
            let method = if service.contains("reflection") { "ServerReflectionInfo" } else { "Check" };
            code(&call(world, Some(key), &format!("{service}{method}"), vec![0xff]).await.unwrap_err())
        } else {
            let send = async |method| http.raw(key, method, path, "application/json").await;
            send("GET").await + &send("POST").await
        };
        assert!(answer.contains(reason), "{path}: {answer}");
    }
}

#[tokio::test]
async fn no_method_returns_a_stored_secret() {
    const SECRET: &str = "whsec_U0FNUExFU0FNUExFU0FNUExFU0FNUExFU0FNUExFMTI=";
    let world = World::new().await;
    set_level(&world, FEATURE_LEVEL_MAX);
    let url = format!("https://files.example/mcp?token={SECRET}");
    let records = json!({
        "upstreams": [{"id": "files", "transport": {"http": url}, "headers": {"authorization": SECRET}}],
        "providers": [{"id": "sso", "issuer": "https://sso.example", "client_id": "c", "client_secret": SECRET,
            "address": "https://mcp.example"}],
        "webhooks": [{"id": "hook", "url": "https://hook.example", "secret": SECRET}],
        "senders": [{"id": "mail", "url": "smtps://mail.example", "from": "a@example.com", "user": "a", "password": SECRET}],
    });
    crate::endings::apply(&world, &records.to_string()).await;
    world.grant("acme", "viewer", "auditor").await;
    assert!(world.memory.state().upstreams.values().any(|one| one.value.headers[0].value == SECRET));
    for method in methods() {
        let answer = call_sample(&world, world.key("acme/viewer"), &method).await;
        let shown =
            answer.map_or_else(|error| format!("{error:?}"), |bytes| String::from_utf8_lossy(&bytes).into());
        assert!(!shown.contains(SECRET), "{method} shows a secret");
    }
}

#[tokio::test]
async fn scoped_keys_reach_only_methods_about_themselves() {
    let world = World::new().await;
    let admin = json!({"id": "admin", "projects": ["pilot"]});
    apply(&world, json!({"principals": [admin], "login_policies": [{"own_keys_max": 1}]})).await;
    let own = pb::CreateOwnKeyRequest { label: "laptop".into(), ..Default::default() };
    let own = SelfServiceClient::new(world.api(Some(world.key("acme/admin")))).create_own_key(own).await;
    let mut keys = vec![own.unwrap().into_inner().key];
    for (scope, value) in [("tools", "files__read"), ("projects", "pilot")] {
        let request = json!({"tenant": "acme", "principal": "admin", scope: [value]});
        keys.push(as_root(&world, "Principals/CreateKey", request).await["key"].as_str().unwrap().to_owned());
    }
    for key in keys {
        assert_refused(&world, &key, "KEY_SCOPE", &FOR_SCOPED_KEYS).await;
        for method in ["CreateOwnKey", "DisconnectUpstream", "ExportOwnData"] {
            call_sample(&world, &key, &format!("SelfService/{method}")).await.expect_err(method);
        }
        // Only a run may wait for an approval.
        assert_eq!(code(&call_sample(&world, &key, "Approvals/GetApproval").await.unwrap_err()), "KEY_SCOPE");
        let mut client = world.principals(&key);
        let offered = client.who_am_i(pb::WhoAmIRequest::default()).await.unwrap().into_inner().methods;
        assert!(offered.iter().all(|method| FOR_SCOPED_KEYS.contains(&method.as_str())), "{offered:?}");
        let revoke = |key| pb::RevokeKeyRequest { key_id: key_id(key).to_string(), ..Default::default() };
        client.revoke_key(revoke(world.key("acme/admin"))).await.unwrap_err();
        client.revoke_key(revoke(&key)).await.unwrap();
    }
}

#[tokio::test]
async fn tenant_network_holds_for_every_method() {
    let world = World::new().await;
    let key = world.key("acme/admin");
    change_tenant(&world, |tenant| {
        tenant.network_config.ip_allowlist = vec!["192.0.2.0/24".parse().unwrap()]
    });
    assert_refused(&world, key, "IP_NOT_ALLOWED", &OF_GATEWAY).await;
    assert_other_routes_refuse(&world, key, "IP_NOT_ALLOWED").await;
    call_sample(&world, &world.root_key, "AccessReviews/ListCampaigns").await.unwrap();
    change_tenant(&world, |tenant| tenant.network_config.ip_allowlist = vec!["127.0.0.0/8".parse().unwrap()]);
    call_sample(&world, key, "AccessReviews/ListCampaigns").await.unwrap();
}

#[tokio::test]
async fn extended_tenant_hours_hold_for_every_method() {
    let world = World::new().await;
    let window = TimeWindow { zone: "UTC".into(), days: Weekdays::ALL, start_minute: 60, end_minute: 120 };
    change_tenant(&world, |tenant| tenant.constraints.time_window = Some(window));
    assert_refused(&world, world.key("acme/admin"), "OUTSIDE_TIME_WINDOW", &OF_GATEWAY).await;
}

#[tokio::test]
async fn tenant_second_factor_holds_for_every_method_unless_it_is_waived() {
    let world = World::new().await;
    let grant = json!({"principal": "robot", "role": "admin", "waive_mfa": true});
    apply(&world, json!({"principals": [{"id": "robot", "kind": "service"}], "grants": [grant]})).await;
    change_tenant(&world, |tenant| tenant.constraints.mfa_required = true);
    assert_refused(&world, world.key("acme/admin"), "MFA_REQUIRED", &OF_GATEWAY).await;
    let robot = world.make_key("acme", "robot").await;
    for method in ["Principals/WhoAmI", "AccessReviews/ListCampaigns", "Roles/ListRoles"] {
        call_sample(&world, &robot, method).await.expect(method);
    }
}

#[tokio::test]
async fn tenant_that_requires_a_project_still_reaches_its_tools() {
    let world = World::new().await;
    let pilot = only1mcp_domain::ids::ProjectId::new("pilot").unwrap();
    change_tenant(&world, |tenant| tenant.constraints.allowed_projects = Some(vec![pilot]));
    assert_refused(&world, world.key("acme/admin"), "PROJECT_NOT_ALLOWED", &FOR_SCOPED_KEYS).await;
}

#[tokio::test]
async fn credentials_that_have_ended_reach_nothing() {
    let world = World::new().await;
    let revoked = world.make_key("acme", "admin").await;
    as_root(&world, "Principals/RevokeKey", json!({"tenant": "acme", "keyId": key_id(&revoked).as_str()}))
        .await;
    assert_refused(&world, &revoked, "KEY_REVOKED", &[]).await;
    world.grant("acme", "viewer", "admin").await;
    apply(&world, json!({"principals": [{"id": "viewer", "enabled": false}]})).await;
    assert_refused(&world, world.key("acme/viewer"), "PRINCIPAL_DISABLED", &[]).await;
    let suspend = json!({"tenant": "acme", "status": "TENANT_STATUS_SUSPENDED"});
    as_root(&world, "Tenants/SetTenantStatus", suspend).await;
    assert_refused(&world, world.key("acme/admin"), "TENANT_SUSPENDED", &[]).await;
    assert_other_routes_refuse(&world, world.key("acme/admin"), "TENANT_SUSPENDED").await;
}

/// Returns the RPCs that do not deny the key.
async fn not_denied(world: &World, key: &str) -> Vec<String> {
    let mut reached = Vec::new();
    for method in methods() {
        if !call_sample(world, key, &method).await.is_err_and(|error| error.code() == Code::PermissionDenied)
        {
            reached.push(method);
        }
    }
    reached
}

#[tokio::test]
async fn unmet_grant_and_run_as_key_open_no_more_than_having_no_role() {
    let world = World::new().await;
    world.make_principal("acme", "eve").await;
    let key = world.make_key("acme", "eve").await;
    let without_role = not_denied(&world, &key).await;
    let conditions = [
        json!({"mfa_required": true}),
        json!({"ip_allowlist": ["192.0.2.0/24"]}),
        json!({"time_window": "UTC Mon-Fri 01:00-02:00"}),
        json!({"allowed_projects": ["pilot"]}),
    ];
    let grant =
        |(n, one)| json!({"id": format!("g{n}"), "principal": "eve", "role": "admin", "conditions": one});
    apply(&world, json!({"grants": conditions.iter().enumerate().map(grant).collect::<Value>()})).await;
    assert_eq!(not_denied(&world, &key).await, without_role);

    world.make_principal("acme", "tom").await;
    let request = json!({"tenant": "acme", "principal": "tom", "reason": "support case", "ttlMs": 60_000});
    let run_as = as_root(&world, "Principals/RunAs", request).await;
    let reached = not_denied(&world, run_as["key"].as_str().unwrap()).await;
    assert!(reached.iter().all(|method| without_role.contains(method)), "{reached:?}");
}
