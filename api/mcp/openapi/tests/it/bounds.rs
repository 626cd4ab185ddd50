//! Every bound, from both sides.

use super::*;

fn paths(count: usize, item: Value) -> Value {
    (0..count).map(|n| (format!("/{n}"), item.clone())).collect()
}

fn offered(operation: Value) -> bool {
    one(operation).left_out().is_empty()
}

#[test]
fn of_a_document() {
    edge(only1mcp_openapi::DOCUMENT_BYTES_MAX, |n| {
        matches!(Api::read(&vec![0; n]), Err(DocumentError::Unreadable(_)))
    });
    edge(5000, |n| read(paths(n, json!({})), json!({})).is_ok());
    edge(2500, |n| read(paths(n, json!({"get": {}, "trace": {}})), json!({})).is_ok());
    assert_eq!(read(paths(500, json!({"trace": {}})), json!({})).unwrap().left_out().len(), 500);
    edge(8192, |n| {
        let document = format!("openapi: 3.1\ninfo:\n  description: {}é", "a".repeat(n - 2));
        Api::read(document.as_bytes()).unwrap().instructions().len() == n
    });
    let item = json!({"post": taking(json!({"$ref": "#/components/schemas/A"}))});
    edge(32, |n| {
        read(paths(n, item.clone()), json!({"A": {"properties": {"a".repeat(1023 << 10): {}}}})).is_ok()
    });
}

#[test]
fn of_an_operation() {
    edge(64, |n| one(json!({"operationId": "a".repeat(n)})).tools()[0]["name"] == "a".repeat(n));
    edge(4096, |n| one(json!({"summary": "a".repeat(n)})).tools()[0]["description"] == "a".repeat(n));
    edge(1023, |kib| offered(taking(json!({"title": "a".repeat(kib << 10)}))));
    edge(32, |n| offered(taking((0..n).fold(json!({}), |inner, _| json!({"items": inner})))));
    let parameter = |n: usize| json!({"in": "query", "name": n.to_string()});
    edge(256, |n| offered(json!({"parameters": (0..n).map(parameter).collect::<Value>()})));
    edge(1024, |n| {
        read(json!({format!("{:a<n$}", "/"): {"get": {}}}), json!({})).unwrap().tools().len() == 1
    });
}

#[test]
fn of_references() {
    let to = |name: &str| json!({"$ref": format!("#/components/schemas/{name}")});
    let found = |name: &str, schemas| read(json!({"/a": to(name)}), schemas).unwrap().left_out().is_empty();
    edge(1024, |n| found(&"a".repeat(n - 21), json!({"a".repeat(n - 21): {}})));
    edge(16, |n| {
        let link = |i: usize| if i == n { json!({}) } else { to(&(i + 1).to_string()) };
        found("1", (1..=n).map(|i| (i.to_string(), link(i))).collect())
    });
}

#[test]
fn of_a_call() {
    let api = one(json!({"parameters": [{"in": "query", "name": "q"}]}));
    let rest = url(&api, "post_a", json!({"q": ""})).unwrap().len();
    edge(16 << 10, |n| url(&api, "post_a", json!({"q": "a".repeat(n - rest)})).is_ok());
    edge(256, |n| url(&api, "post_a", json!({"q": {"a".repeat(n): 1}})).is_ok());
    edge(127, |n| {
        url(&api, "post_a", json!({"q": (0..n).fold(json!(1), |inner, _| json!([inner]))})).is_ok()
    });
    for media in ["application/x-www-form-urlencoded", "multipart/form-data"] {
        let form = one(json!({"requestBody": {"content": {media: {}}}}));
        edge(100_000, |n| url(&form, "post_a", json!({"body": {"a": vec![1; n]}})).is_ok());
    }
    let files = read(json!({"/{+p}": {"get": {}}}), json!({})).unwrap();
    edge(512, |n| url(&files, "get_p", json!({"p": vec!["a"; n].join("/")})).is_ok());
}
