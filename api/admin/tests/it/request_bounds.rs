//! Nothing costly is done for a request before its permission and its sizes are checked. Most inputs are also malformed,
//! so the error shows which check came first.

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits::{CONDITION_TEXT_BYTES_MAX, INSPECTION_PATTERN_BYTES_MAX};
use only1mcp_domain::model::{Glob, InspectionRule};
use only1mcp_proto::envoy::{self, authorization_client::AuthorizationClient};
use only1mcp_proto::grpc::SMALL_REQUEST_BYTES_MAX;
use serde_json::{Value, json};

use crate::approvals::put;
use crate::json::JsonApi;
use crate::raw::call;
use crate::scripted_gateway::HANGING;
use crate::world::{World, code};

async fn error_of(http: &JsonApi, key: &str, method: &str, request: Value) -> String {
    let (status, error) = http.call(Some(key), method, request.to_string()).await;
    assert_ne!(status, 200, "{error}");
    format!("{} {}", error["reason"], error["message"])
}

#[tokio::test]
async fn large_request_needs_a_permission_before_it_is_parsed() {
    let world = World::new().await;
    let http = JsonApi::new(&world);
    for method in ["Records/Apply", "Policy/TestPolicy", "Roles/PutRole", "Upstreams/PutUpstream"] {
        for (caller, excess, is_parsed) in
            [("acme/viewer", 0, true), ("acme/viewer", 1, false), ("acme/admin", 1, true)]
        {
            let (key, body) = (Some(world.key(caller)), vec![0xff; SMALL_REQUEST_BYTES_MAX + excess]);
            let over_grpc = call(&world, key, &format!("/only1mcp.admin.v1.{method}"), body.clone()).await;
            let (_, over_json) = http.call(key, method, body).await;
            let expected = if is_parsed { ["", "INVALID_JSON"] } else { ["NO_PERMISSION"; 2] };
            let found = [&code(&over_grpc.unwrap_err()), over_json["reason"].as_str().unwrap()];
            assert_eq!(found, expected, "{method} by {caller}");
        }
    }
}

#[tokio::test]
async fn request_with_many_entries_is_large() {
    let world = World::new().await;
    let (http, key) = (JsonApi::new(&world), world.key("acme/viewer"));
    for (entries, expected) in [(10_000, "INVALID"), (10_001, "NO_PERMISSION")] {
        let error = error_of(&http, key, "Records/Apply", json!({"records": vec![json!({}); entries]})).await;
        assert!(error.contains(expected), "{error}");
        // Field 3 with an empty record.
        let message = [0x1a, 0].repeat(entries);
        let refused = call(&world, Some(key), "/only1mcp.admin.v1.Records/Apply", message).await;
        assert_eq!(code(&refused.unwrap_err()), expected);
    }
}

#[tokio::test]
async fn content_of_a_record_is_parsed_only_for_those_who_may_read_or_change_it() {
    let world = World::new().await;
    let http = JsonApi::new(&world);
    for file in [
        json!({"inspection_rules": [{"id": "a", "tools": "*", "action": "mask", "patterns": ["("]}]}),
        json!({"statement_policies": [{"id": "default", "template": "{{"}]}),
        json!({"providers": [{"id": "a", "service_key": "-----"}]}),
    ] {
        for (caller, expected) in [("acme/viewer", "NO_PERMISSION"), ("acme/admin", "INVALID")] {
            let error = error_of(&http, world.key(caller), "Records/Apply", json!({"file": file})).await;
            assert!(error.contains(expected), "{file}: {error}");
        }
    }
}

#[tokio::test]
async fn pattern_is_measured_before_it_is_compiled() {
    let world = World::new().await;
    let (http, key) = (JsonApi::new(&world), world.key("acme/admin"));
    for excess in [0, 1] {
        let [long, short] =
            [INSPECTION_PATTERN_BYTES_MAX, CONDITION_TEXT_BYTES_MAX].map(|max| ")".repeat(max + excess));
        let detector = json!({"name": "a", "regex": long});
        let when = json!({"arguments": [{"pointer": "/a", "pattern": short}]});
        for file in [
            json!({"inspection_rules": [{"id": "a", "tools": "*", "action": "mask", "patterns": [long]}]}),
            json!({"inspection_rules": [{"id": "a", "tools": "*", "action": "mask", "custom_detectors": [detector]}]}),
            json!({"roles": [{"id": "a", "constraints": {"calls": when}}]}),
        ] {
            let change = json!({"file": file});
            for (method, request) in
                [("Policy/LintPolicy", json!({"change": change})), ("Records/Apply", change)]
            {
                let error = error_of(&http, key, method, request).await;
                assert_eq!(error.contains("bytes"), excess > 0, "{error}");
            }
        }
    }
}

#[tokio::test]
async fn repeated_deletion_is_planned_once() {
    let world = World::new().await;
    world.make_principal("acme", "eve").await;
    let request = json!({"dryRun": true, "delete": vec![json!({"kind": "principal", "name": "eve"}); 3]});
    let key = Some(world.key("acme/admin"));
    let (_, response) = JsonApi::new(&world).call(key, "Records/Apply", request.to_string()).await;
    assert_eq!(response["differences"].as_array().map(Vec::len), Some(1), "{response}");
}

/// Returns patterns that count as a little over 8 MiB each, after one at which the compiler stops.
fn costly_patterns(count: usize) -> Vec<String> {
    std::iter::once("(").chain(vec!["a{1000}{1000}"; count]).map(str::to_owned).collect()
}

fn costly_rules(rules: usize, patterns: usize) -> Value {
    let rule = |n| json!({"id": format!("r{n}"), "tools": "*", "action": "mask", "patterns": costly_patterns(patterns)});
    json!({"inspection_rules": Value::from_iter((0..rules).map(rule))})
}

#[tokio::test]
async fn cost_of_a_rule_and_of_a_tenant_is_checked_before_compiling() {
    let world = World::new().await;
    let (http, key) = (JsonApi::new(&world), world.key("acme/admin"));
    for (rules, patterns, expected) in
        [(1, 7, "unclosed group"), (1, 8, "64 MiB"), (31, 1, "unclosed group"), (32, 1, "256 MiB")]
    {
        let error =
            error_of(&http, key, "Records/Apply", json!({"file": costly_rules(rules, patterns)})).await;
        assert!(error.contains("INVALID") && error.contains(expected), "{error}");
    }
    // The lint compiles patterns for a caller who may only read.
    let role = json!({"file": {"roles": [{"id": "reader", "permissions": ["GlobalRead"]}]}});
    assert_eq!(http.call(Some(key), "Records/Apply", role.to_string()).await.0, 200);
    world.grant("acme", "viewer", "reader").await;
    let change = json!({"dryRun": true, "file": costly_rules(1, 8)});
    for (method, request) in [("Policy/LintPolicy", json!({"change": change})), ("Records/Apply", change)] {
        let error = error_of(&http, world.key("acme/viewer"), method, request).await;
        assert!(error.contains("64 MiB"), "{error}");
    }
}

#[tokio::test]
async fn stored_rule_beyond_the_cost_limit_can_change_but_not_grow() {
    let world = World::new().await;
    let (http, key) = (JsonApi::new(&world), Some(world.key("acme/admin")));
    let plain = InspectionRule::new(
        TenantId::new("acme").unwrap(),
        RecordId::new("r0").unwrap(),
        Glob::new("*").unwrap(),
    );
    put(&world, InspectionRule { patterns: costly_patterns(40), ..plain });
    for (patterns, expected) in [(40, 200), (39, 200), (40, 400)] {
        let request = json!({"file": costly_rules(1, patterns)});
        let (status, response) = http.call(key, "Records/Apply", request.to_string()).await;
        assert_eq!(status, expected, "{response}");
    }
    assert_eq!(http.call(key, "Policy/LintPolicy", "{}").await.1["incomplete"], true);
}

#[tokio::test]
async fn envoy_check_with_too_many_headers_is_denied_at_once() {
    let world = World::new().await;
    let mut client = AuthorizationClient::new(world.api(Some(world.key("acme/admin"))));
    for (count, is_too_large) in [(10_000, false), (10_001, true)] {
        let header_map = Some(envoy::HeaderMap { headers: vec![Default::default(); count] });
        let http = Some(envoy::HttpRequest { header_map, ..Default::default() });
        let attributes =
            Some(envoy::AttributeContext { request: Some(envoy::Request { http }), ..Default::default() });
        let response = format!("{:?}", client.check(envoy::CheckRequest { attributes }).await.unwrap());
        assert_eq!(response.contains("more than 10000 headers"), is_too_large, "{response}");
    }
}

#[tokio::test]
async fn method_without_a_permission_takes_few_values() {
    let world = World::new().await;
    let (http, key) = (JsonApi::new(&world), world.key("acme/viewer"));
    for (values, expected) in [(50_000, "has more than 1000"), (50_001, "50000 values")] {
        // The list is a value too.
        let request = json!({"principals": vec!["anna"; values - 1]});
        let error = error_of(&http, key, "Principals/GetNames", request).await;
        assert!(error.contains(expected), "{error}");
        let message = b"\x12\x04anna".repeat(values);
        let error =
            call(&world, Some(key), "/only1mcp.admin.v1.Principals/GetNames", message).await.unwrap_err();
        assert!(error.message().contains(expected), "{error}");
    }
}

#[tokio::test]
async fn slow_large_tool_calls_delay_neither_administration_nor_other_tenants() {
    let world = World::new().await;
    let http = JsonApi::new(&world);
    let send = |caller: &'static str, method: &'static str, request: Value| {
        http.call(Some(world.key(caller)), method, request.to_string() + &" ".repeat(SMALL_REQUEST_BYTES_MAX))
    };
    let slow = (0..16).map(|_| send("acme/developer", "Tools/CallTool", json!({"name": "files__hang"})));
    let others = async {
        let _running = HANGING.acquire_many(4).await.unwrap();
        assert_eq!(send("acme/admin", "Records/Apply", json!({})).await.0, 200);
        assert_eq!(send("other/developer", "Tools/CallTool", json!({"name": "files__read"})).await.0, 200);
        assert_eq!(HANGING.available_permits(), 0);
    };
    tokio::select! {
        responses = futures_util::future::join_all(slow) => panic!("{responses:?}"),
        () = Box::pin(others) => {}
    }
}
