//! Tests of upstreams that redirect requests.

use axum::response::Response;
use serde_json::json;

use crate::scripted::{status, text_result};
use crate::sessioned::Sessioned;
use crate::world::{World, http, upstream};
use only1mcp_domain::model::Transport;

fn to(code: u16, location: &str) -> Response {
    let mut answer = status(code);
    answer.headers_mut().insert("location", location.parse().unwrap());
    answer
}

#[tokio::test]
async fn redirects_on_the_same_origin_keep_method_body_and_headers() {
    for code in [307, 308] {
        let server = Sessioned::new(move |asked| (asked.path == "/mcp").then(|| to(code, "/mcp/"))).await;
        let world = World::new(vec![http("up", server.addr)]).await;
        let client = world.ann().await;
        assert_eq!(client.names("tools/list", "tools").await, ["up__t"]);
        let answer = client.call(1, "up__t", json!({"a": 1})).await;
        assert_eq!(answer["result"]["content"], text_result("ok")["content"]);
        let seen = server.seen.lock().clone();
        let call = seen.iter().find(|asked| asked.is("tools/call") && asked.path == "/mcp/").unwrap();
        assert_eq!(call.message["params"]["arguments"], json!({"a": 1}));
        assert_eq!((call.secret.as_deref(), call.is_known), (Some("hush"), true));
        world.shutdown().await;
    }
}

#[tokio::test]
async fn redirects_to_another_origin_are_refused() {
    let other = Sessioned::new(|_| None).await;
    let location = format!("http://{}/mcp", other.addr);
    let server = Sessioned::new(move |_| Some(to(307, &location))).await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let error = world.ann().await.call(1, "up__t", json!({})).await["error"]["message"].clone();
    assert!(
        error.as_str().unwrap().contains("redirects to another origin, which is not followed"),
        "{error}"
    );
    assert!(other.seen.lock().is_empty());
    world.shutdown().await;
}

#[tokio::test]
async fn number_of_followed_redirects_is_bounded() {
    for (first, is_reached) in [(5, true), (6, false)] {
        let server = Sessioned::new(|asked| {
            let left: u32 = asked.path.trim_start_matches('/').parse().unwrap();
            (left > 0).then(|| to(307, &format!("/{}", left - 1)))
        })
        .await;
        let url = format!("http://{}/{first}", server.addr);
        let world = World::new(vec![upstream("up", Transport::Http { url })]).await;
        let answer = world.ann().await.call(1, "up__t", json!({})).await;
        assert_eq!(answer.get("result").is_some(), is_reached, "{answer}");
        world.shutdown().await;
    }
}
