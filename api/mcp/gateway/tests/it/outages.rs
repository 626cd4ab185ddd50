//! Tests of which errors count as an upstream's outage, and which concern a single request.

use only1mcp_gateway::Health;
use serde_json::{Value, json};

use crate::scripted::{sse_body, status};
use crate::sessioned::{Asked, Sessioned, with_status};
use crate::world::{World, http, shared};

fn error(asked: &Asked, id: Value) -> String {
    json!({"jsonrpc": "2.0", "id": id, "error": {"code": -32603, "message": format!("no {}", asked.message["method"])}})
        .to_string()
}

#[tokio::test]
async fn refused_request_does_not_affect_other_clients() {
    type Refusal = fn(&Asked) -> http::Response<axum::body::Body>;
    let refusals: [(&str, Refusal); 9] = [
        ("an error", |asked| {
            with_status(200, "application/json", &error(asked, asked.message["id"].clone()))
        }),
        ("an error that names no request", |asked| {
            with_status(400, "application/json", &error(asked, Value::Null))
        }),
        ("400", |_| status(400)),
        ("401", |_| status(401)),
        ("403", |_| status(403)),
        ("408", |_| status(408)),
        ("429", |_| status(429)),
        ("500", |_| status(500)),
        ("a page", |_| with_status(200, "text/html", "<html>")),
    ];
    for (name, refusal) in refusals {
        let upstream = Sessioned::new(move |asked| {
            (asked.is("resources/list") || asked.message["params"]["name"] == "bad").then(|| refusal(asked))
        })
        .await;
        for up in [http("up", upstream.addr), shared(http("up", upstream.addr))] {
            let world = World::new(vec![up]).await;
            let client = world.ann().await;
            for id in 0..5 {
                client.ask(id, "resources/list", json!({})).await;
                assert!(client.call(id, "up__bad", json!({})).await.get("error").is_some(), "{name}");
            }
            assert_eq!(world.gateway.upstream_health()[0].health, Health::Ok, "{name}");
            let other = world.ann().await;
            assert_eq!(other.names("tools/list", "tools").await, ["up__t"], "{name}");
            assert!(other.call(1, "up__t", json!({})).await.get("result").is_some(), "{name}");
            world.shutdown().await;
        }
        assert_eq!(
            upstream.begun(),
            4,
            "{name}: not one session for each client, one for lists and one for the shared upstream"
        );
    }
}

#[tokio::test]
async fn unreachable_server_behind_a_proxy_is_an_outage() {
    for code in [502, 503, 504] {
        let upstream = Sessioned::new(move |asked| {
            (asked.message["params"]["name"] == "bad").then(|| with_status(code, "application/json", "{}"))
        })
        .await;
        let world = World::new(vec![http("up", upstream.addr)]).await;
        let client = world.ann().await;
        for id in 1..=4 {
            let answer = client.call(id, "up__bad", json!({})).await;
            assert_eq!(answer["error"]["message"], format!("upstream up answered HTTP {code}"));
        }
        let expected = Health::Failing { error: format!("answered HTTP {code}"), failures: 4 };
        assert_eq!(world.gateway.upstream_health()[0].health, expected);
        assert_eq!(upstream.count("tools/call"), 4, "a request was sent twice");
        assert!(world.ann().await.call(1, "up__t", json!({})).await.get("result").is_some());
        assert_eq!(world.gateway.upstream_health()[0].health, Health::Ok);
        world.shutdown().await;
    }
}

#[tokio::test]
async fn upstream_without_a_listening_stream_answers_calls() {
    for code in [200, 204, 400, 401, 404, 406, 500, 501] {
        let upstream = Sessioned::new(move |asked| {
            (asked.http == "GET")
                .then(|| with_status(code, "text/html", if code == 204 { "" } else { "<html>" }))
        })
        .await;
        let world = World::new(vec![http("up", upstream.addr)]).await;
        let client = world.ann().await;
        assert_eq!(client.names("tools/list", "tools").await, ["up__t"], "{code}");
        let asked = || upstream.seen.lock().iter().filter(|asked| asked.http == "GET").count();
        crate::world::until("the stream's refusal", || asked() == 1).await;
        for id in 1..=3 {
            assert!(client.call(id, "up__t", json!({})).await.get("result").is_some(), "{code}");
        }
        crate::world::until("the second stream's refusal", || asked() >= 2).await;
        assert_eq!((upstream.begun(), asked()), (2, 2), "{code}: one session for lists, one for calls");
        world.shutdown().await;
    }
}

#[tokio::test]
async fn events_after_a_broken_one_are_read() {
    let upstream = Sessioned::new(|asked| {
        let answer = json!({"jsonrpc": "2.0", "id": asked.message["id"], "result": {"content": []}});
        let broken = format!(
            "data: {{not json\n\nevent: endpoint\ndata: /other\n\ndata: {}\n\nevent: message\ndata: {answer}\n\n",
            "x".repeat(3_000)
        );
        asked.is("tools/call").then(|| sse_body(broken.into()))
    })
    .await;
    let world =
        World::with(1, vec![http("up", upstream.addr)], |c| c.upstream_message_bytes_max = 2_000).await;
    assert!(world.ann().await.call(1, "up__t", json!({})).await.get("result").is_some());
    world.shutdown().await;
}
