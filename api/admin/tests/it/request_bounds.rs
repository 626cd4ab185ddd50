//! Nothing costly is done for a request before its permission and its sizes are checked. Each input is also malformed,
//! so the error shows which check came first.

use only1mcp_domain::limits::{CONDITION_TEXT_BYTES_MAX, INSPECTION_PATTERN_BYTES_MAX};
use only1mcp_proto::grpc::SMALL_REQUEST_BYTES_MAX;
use serde_json::{Value, json};

use crate::gate::world;
use crate::json::JsonApi;
use crate::raw::call;
use crate::world::code;

async fn error_of(http: &JsonApi, key: &str, method: &str, request: Value) -> String {
    let (status, error) = http.call(Some(key), method, request.to_string()).await;
    assert_ne!(status, 200, "{error}");
    format!("{} {}", error["reason"], error["message"])
}

#[tokio::test]
async fn large_request_needs_a_permission_before_it_is_parsed() {
    let world = world().await;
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
    let world = world().await;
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
    let world = world().await;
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
    let world = world().await;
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
    let world = world().await;
    world.make_principal("acme", "eve").await;
    let request = json!({"dryRun": true, "delete": vec![json!({"kind": "principal", "name": "eve"}); 3]});
    let key = Some(world.key("acme/admin"));
    let (_, response) = JsonApi::new(&world).call(key, "Records/Apply", request.to_string()).await;
    assert_eq!(response["differences"].as_array().map(Vec::len), Some(1), "{response}");
}
