//! Operations of one request depend on one another, and some of them fail.

use serde_json::{Value, json};

use crate::memory::{Memory, column, op};

fn hire(name: &str, manager: &str) -> Value {
    json!({"method": "POST", "path": "/Users", "bulkId": name, "data": {"userName": name, "manager": manager}})
}

#[tokio::test]
async fn references_reach_forwards_and_backwards() {
    let store = Memory::default();
    let group = json!({"displayName": "g", "members": [{"value": "bulkId:ada"}]});
    let all = json!([
        {"method": "POST", "path": "/Groups", "bulkId": "g", "data": group},
        hire("ada", ""),
        {"method": "PATCH", "path": "/Users/bulkId:ada", "data": {"Operations": [op("add", "title", "x")]}},
    ]);
    let (_, response) = store.send("POST", "Bulk", json!({"Operations": all})).await;
    assert_eq!(column(&response["Operations"], "status"), "201 201 200");
    let found = store.find("Users", "title eq x and groups.display eq g").await;
    assert_eq!(
        found["Resources"][0]["meta"]["location"],
        response["Operations"][0]["location"].as_str().unwrap()
    );
}

#[tokio::test]
async fn failures_count_until_the_client_has_enough() {
    let all = json!([hire("a", "bulkId:b"), hire("b", "bulkId:a"), {"method": "POST", "path": "/Bulk"}, hire("c", "")]);
    for (max, statuses) in [(Some(3), "409 409 404"), (Some(4), "409 409 404 201"), (None, "409 409 404 201")]
    {
        let (_, response) =
            Memory::default().send("POST", "Bulk", json!({"failOnErrors": max, "Operations": all})).await;
        assert_eq!(column(&response["Operations"], "status"), statuses);
    }
    let twice = json!({"Operations": [hire("a", ""), hire("a", "")]});
    assert_eq!(Memory::default().send("POST", "Bulk", twice).await.0, 400);
}
