//! Tests that a list ends, with each item once, whatever cursors an upstream sends.

use serde_json::{Value, json};

use crate::scripted::json_body;
use crate::sessioned::Sessioned;
use crate::tools::tool;
use crate::world::{World, http};

/// Returns the listed names. `page` gets a request's cursor, and returns tools and the next cursor, or refuses it.
async fn listed(page: fn(Option<&str>) -> Option<(&'static str, Value)>) -> String {
    let server = Sessioned::new(move |asked| {
        asked.is("tools/list").then(|| match page(asked.message["params"]["cursor"].as_str()) {
            Some((names, next)) => {
                let tools: Vec<_> = names.split(' ').map(tool).collect();
                asked.answer(&json!({"tools": tools, "nextCursor": next}))
            }
            None => {
                let error = json!({"code": -32602, "message": "invalid cursor"});
                json_body(json!({"jsonrpc": "2.0", "id": asked.message["id"], "error": error}).to_string())
            }
        })
    })
    .await;
    let world = World::new(vec![http("up", server.addr)]).await;
    world.ann().await.names("tools/list", "tools").await.join(" ").replace("up__", "")
}

#[tokio::test]
async fn a_list_ends_where_a_page_or_a_cursor_repeats() {
    assert_eq!(listed(|_| Some(("a b", json!("")))).await, "a b");
    assert_eq!(listed(|_| Some(("a b", json!("1")))).await, "a b");
    assert_eq!(
        listed(|cursor| Some(("a b", json!(format!("{}1", cursor.unwrap_or_default()))))).await,
        "a b"
    );
    let circle = listed(|cursor| match cursor {
        None => Some(("a b", json!("1"))),
        Some("1") => Some(("b c", json!("2"))),
        Some(_) => Some(("d", json!("1"))),
    });
    assert_eq!(circle.await, "a b c d");
}

#[tokio::test]
async fn an_empty_cursor_is_followed_and_only_its_refusal_ends_a_list() {
    let followed =
        listed(|cursor| Some(if cursor.is_none() { ("a", json!("")) } else { ("b", Value::Null) }));
    assert_eq!(followed.await, "a b");
    assert_eq!(listed(|cursor| cursor.is_none().then(|| ("a", json!("")))).await, "a");
    assert_eq!(listed(|cursor| cursor.is_none().then(|| ("a", json!("1")))).await, "");
}
