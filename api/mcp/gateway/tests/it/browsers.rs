//! Tests that clients get answers which they can read: pages by CORS, and everybody in a form that they accept.

use http::Method;
use serde_json::json;

use crate::client::request;
use crate::programs::text;
use crate::real::serve;
use crate::world::{World, http};

#[tokio::test]
async fn only_allowed_pages_may_read_answers() {
    let world = World::new(Vec::new()).await;
    world.fake.origins.lock().push("https://app.example".to_owned());
    for (origin, is_allowed) in [("https://app.example", true), ("https://other.example", false)] {
        let mut page = world.client("no-key");
        page.path = "/t/acme/mcp".to_owned();
        page.set("origin", origin);
        page.set("access-control-request-headers", "authorization");
        let (asked, refused) = (page.send(Method::OPTIONS, "").await, page.get().await);
        assert_eq!((asked.status, refused.status), (if is_allowed { 204 } else { 405 }, 401));
        assert_eq!(asked.headers.contains_key("access-control-allow-headers"), is_allowed);
        for answer in [asked, refused] {
            let reader =
                answer.headers.get("access-control-allow-origin").map(|origin| origin.to_str().unwrap());
            assert_eq!(reader, is_allowed.then_some(origin));
        }
    }
}

#[tokio::test]
async fn any_page_may_read_the_resource_metadata_after_a_preflight() {
    let world = World::new(Vec::new()).await;
    let mut page = world.client("no-key");
    page.path = "/.well-known/oauth-protected-resource/t/globex/mcp".to_owned();
    page.set("origin", "https://app.example");
    page.set("access-control-request-headers", "mcp-protocol-version");
    let (asked, read) = (page.send(Method::OPTIONS, "").await, page.get().await);
    assert_eq!((asked.status, read.status), (204, 200));
    for (header, allowed) in [("headers", "mcp-protocol-version"), ("methods", "GET")] {
        assert!(asked.headers[format!("access-control-allow-{header}")].to_str().unwrap().contains(allowed));
    }
    for answer in [asked, read] {
        assert_eq!(answer.headers["access-control-allow-origin"], "*");
    }
}

#[tokio::test]
async fn answers_are_json_or_streams_as_the_client_accepts() {
    let world = World::new(vec![http("up", serve().await.0)]).await;
    for (accept, is_stream) in [("application/json", false), ("text/event-stream", true)] {
        let mut client = world.client("key-ann");
        client.set("accept", accept);
        client.initialize("2025-11-25").await;
        for (tool, expected) in [("up__echo", "{}"), ("up__progress", "done")] {
            let params = json!({"name": tool, "_meta": {"progressToken": 1}});
            let answer = client.post(&request(1, "tools/call", params)).await;
            assert_eq!((answer.is_stream(), text(&answer.value().await)), (is_stream, expected));
        }
    }
    world.shutdown().await;
}
