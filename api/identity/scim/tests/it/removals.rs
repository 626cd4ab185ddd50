//! A removal or deactivation takes effect although the rest of its request fails.

use only1mcp_scim::StoreError;
use serde_json::{Value, json};

use crate::memory::{Memory, op};

const NOTE: &str = "only the deactivation or the removal of members was applied";

fn is_noted(answer: &Value) -> bool {
    answer["detail"].as_str().unwrap().ends_with(NOTE)
}

#[tokio::test]
async fn members_leave_and_nobody_joins_when_a_request_fails() {
    let store = Memory::default();
    let (ada, bob, eve) =
        (store.person("ada").await.0, store.person("bob").await.0, store.person("eve").await.0);
    let invalid = json!({"value": ["two", "values"]});
    let patch = |operations: Value| ("PATCH", json!({"Operations": operations}));
    for (method, body) in [
        patch(json!([
            op("move", "members", ()),
            op("add", "members", &*eve),
            op("remove", "members", &*bob)
        ])),
        patch(json!([
            op("remove", &format!("members[value eq \"{bob}\"]"), ()),
            op("replace", "displayName", "a\nb")
        ])),
        patch(json!([op("remove", "members", json!([{"display": "eve"}, {"value": bob}]))])),
        patch(json!([op("remove", "members", json!([invalid, {"value": bob}]))])),
        patch(json!([op("replace", "members", json!([invalid, ada, eve]))])),
        patch(json!([op("remove", "members", ()), op("add", "members", json!([invalid, ada]))])),
        patch(json!([{"op": "replace", "value": {"displayName": ["a", "b"], "members": [ada]}}])),
        ("PUT", json!({"members": [ada, eve]})),
    ] {
        let (id, path) = store.create("Groups", json!({"displayName": "g", "members": [ada, bob]})).await;
        let (status, answer) = store.send(method, &path, &body).await;
        assert_eq!((status, store.members(&id)), (400, json!([ada])), "{body}");
        assert!(is_noted(&answer), "{answer}");
        assert_eq!(store.state().groups[&id].name, "g");
    }
}

#[tokio::test]
async fn failed_request_that_names_no_members_removes_nobody() {
    let store = Memory::default();
    let ada = store.person("ada").await.0;
    let (id, path) = store.create("Groups", json!({"displayName": "g", "members": [ada]})).await;
    let (status, answer) = store.send("PUT", &path, json!({"displayName": ""})).await;
    assert_eq!((status, store.members(&id), is_noted(&answer)), (400, json!([ada]), false));
}

#[tokio::test]
async fn users_are_deactivated_but_not_activated_when_a_request_fails() {
    let store = Memory::default();
    store.person("taken").await;
    let (id, path) = store.person("ada").await;
    let request = |active: &str| json!([op("replace", "userName", "taken"), op("Replace", "active", active)]);
    let (status, answer) = store.patch(&path, request("False")).await;
    assert!(status == 409 && is_noted(&answer), "{answer}");
    assert_eq!((store.stored(&id).is_active(), store.stored(&id).user_name()), (false, "ada"));
    assert_eq!(store.patch(&path, request("True")).await.0, 409);
    assert!(!store.stored(&id).is_active());

    let (id, path) = store.person("bob").await;
    let body = json!({"userName": "bob", "title": "x".repeat(9_000), "active": false});
    assert_eq!((store.send("PUT", &path, body).await.0, store.stored(&id).is_active()), (400, false));
}

#[tokio::test]
async fn directory_is_asked_to_retry_a_removal_that_could_not_be_stored() {
    let store = Memory::default();
    let (_, path) = store.person("ada").await;
    store.state().failures.push(StoreError::Unavailable("no majority".into()));
    let request = json!([op("move", "title", "x"), op("replace", "active", false)]);
    assert_eq!(store.patch(&path, request).await.0, 503);
}
