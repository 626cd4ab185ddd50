//! Every bound holds at its number and refuses one more, as the manual promises.

use only1mcp_scim::{BODY_BYTES_MAX, StoreError};
use serde_json::{Value, json};

use crate::memory::{Memory, op};

/// `request` makes method, address and body of a size. `ADA` stands for the path of somebody who exists.
async fn bound(max: usize, refused: u16, request: impl Fn(usize) -> (&'static str, String, Value)) {
    for size in [max, max + 1] {
        let store = Memory::default();
        let (method, address, body) = request(size);
        let (status, response) =
            store.send(method, &address.replace("ADA", &store.person("ada").await.1), body).await;
        assert!(if size == max { status < 300 } else { status == refused }, "{size}: {status} {response}");
    }
}

fn x(bytes: usize) -> String {
    "x".repeat(bytes)
}

#[tokio::test]
async fn searches_are_bounded() {
    let search = |body| ("POST", ".search".to_owned(), body);
    bound(BODY_BYTES_MAX, 413, |n| search(json!({"x": x(n - 8)}))).await;
    bound(16 << 10, 414, |n| ("GET", format!("Users?{}", x(n - 5)), Value::Null)).await;
    bound(2048, 400, |n| search(json!({"filter": format!("id eq {}", x(n - 6))}))).await;
    bound(16, 400, |n| search(json!({"filter": format!("{}id pr{}", "(".repeat(n), ")".repeat(n))}))).await;
    bound(100, 400, |n| search(json!({"attributes": vec!["title"; n]}))).await;
    bound(127, 400, |n| search((0..n).fold(json!(1), |inner, _| json!({"x": inner})))).await;
}

#[tokio::test]
async fn writes_are_bounded() {
    let patch = |all: Vec<Value>| ("PATCH", "ADA".to_owned(), json!({"Operations": all}));
    bound(1000, 413, |n| patch(vec![op("add", "colour", "x"); n])).await;
    bound(500, 413, |n| patch(vec![op("add", "", json!({"title": "x", "locale": "x"})); n])).await;
    bound(100, 400, |n| patch(vec![op("add", "roles", Value::from_iter(0..n))])).await;
    bound(100, 400, |n| patch((0..n).map(|role| op("add", "roles", role)).collect())).await;
    bound(512, 400, |n| patch(vec![op("add", "userName", x(n))])).await;
    bound(512, 400, |n| patch(vec![op("add", "externalId", x(n))])).await;
    bound(512, 400, |n| ("POST", "Groups".into(), json!({"displayName": x(n)}))).await;
    let delete = json!({"method": "DELETE", "path": "/Users/x"});
    bound(100, 413, |n| ("POST", "Bulk".into(), json!({"Operations": vec![&delete; n]}))).await;
    // The same room either way: whoever fits can be deactivated.
    let rest = json!({"userName": "ada", "active": false, "title": ""}).to_string().len();
    for active in [true, false] {
        bound(8192, 400, |n| patch(vec![op("add", "title", x(n - rest)), op("add", "active", active)])).await;
    }
}

#[tokio::test]
async fn pages_and_attempts_are_bounded() {
    let store = Memory::default();
    for n in 0..201 {
        store.person(&n.to_string()).await;
    }
    for (query, shown) in [("count=199", 199), ("count=200", 200), ("count=201", 200), ("", 200)] {
        assert_eq!(store.get(&format!("Users?{query}")).await["itemsPerPage"], shown);
    }
    for (lost, status) in [(8, 503), (7, 201)] {
        store.state().failures = vec![StoreError::Changed; lost];
        assert_eq!(store.send("POST", "Users", json!({"userName": "ada"})).await.0, status);
    }
}
