//! Tests of servers and clients that deviate from the specification in ways that official SDKs tolerate.

use std::convert::Infallible;
use std::io::Write as _;

use axum::body::Body;
use axum::response::Response;
use flate2::Compression;
use flate2::write::{GzEncoder, ZlibEncoder};
use futures_util::StreamExt as _;
use futures_util::stream::{iter, pending, unfold};
use serde_json::{Value, json};
use tokio::sync::broadcast;

use crate::programs::text;
use crate::scripted::{json_body, sse_body, status, text_result};
use crate::sessioned::{Asked, Sessioned, with_status};
use crate::tools::{serve, tool};
use crate::world::{World, http};

#[tokio::test]
async fn null_members_of_an_envelope_count_as_absent() {
    let server = Sessioned::new(|asked| {
        let mut answer = json!({"jsonrpc": "2.0", "id": asked.message["id"], "result": null, "error": null});
        match asked.message["params"]["name"].as_str()? {
            "works" => answer["result"] = text_result("done"),
            _ => answer["error"] = json!({"code": 7, "message": "no"}),
        }
        Some(json_body(answer.to_string()))
    })
    .await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let client = world.ann().await;
    let answer = client.call(1, "up__works", json!({})).await;
    assert_eq!((text(&answer), answer.get("error")), ("done", None));
    let refusal = json!({"jsonrpc": "2.0", "id": 2, "error": {"code": 7, "message": "no"}});
    assert_eq!(client.call(2, "up__fails", json!({})).await, refusal);
    assert_eq!(client.ask(3, "tools/list", Value::Null).await["result"]["tools"], json!([tool("up__t")]));
}

#[tokio::test]
async fn half_a_surrogate_pair_does_not_spoil_the_merged_list() {
    let cut = Sessioned::new(|asked| {
        let tools = r#"[{"name":"t","description":"cut \ud83d","inputSchema":{"type":"object"}}]"#;
        let answer =
            format!(r#"{{"jsonrpc":"2.0","id":{},"result":{{"tools":{tools}}}}}"#, asked.message["id"]);
        asked.is("tools/list").then(|| json_body(answer))
    })
    .await;
    let other = serve(vec![tool("t")]).await;
    let world = World::new(vec![http("cut", cut.addr), http("other", other.addr)]).await;
    let tools = &world.ann().await.ask(1, "tools/list", json!({})).await["result"]["tools"];
    assert_eq!((&tools[0]["description"], &tools[1]), (&json!("cut \u{fffd}"), &tool("other__t")));
}

#[tokio::test]
async fn a_client_of_2024_11_05_keeps_its_version() {
    let server = serve(vec![tool("t")]).await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let mut client = world.client("key-ann");
    assert_eq!(client.initialize("2024-11-05").await["protocolVersion"], "2024-11-05");
    client.set("mcp-protocol-version", "2024-11-05");
    assert_eq!(text(&client.call(1, "up__t", json!({})).await), "t");
}

async fn lists_and_calls(server: &Sessioned) {
    let world = World::new(vec![http("up", server.addr)]).await;
    let client = world.ann().await;
    assert_eq!(client.names("tools/list", "tools").await, ["up__t"]);
    assert_eq!(text(&client.call(1, "up__t", json!({})).await), "ok");
}

fn handshake(version: &str, capabilities: &Value) -> Value {
    json!({"protocolVersion": version, "capabilities": capabilities, "serverInfo": {"name": "s", "version": "1"}})
}

/// The answer of a server with the tool `t`, which says `said`.
fn answer_of(asked: &Asked, said: &str) -> Option<String> {
    let result = match asked.message["method"].as_str()? {
        "initialize" => handshake("2024-11-05", &json!({"tools": {}})),
        "tools/list" => json!({"tools": [tool("t")]}),
        "tools/call" => text_result(said),
        _ => return None,
    };
    Some(json!({"jsonrpc": "2.0", "id": asked.message["id"], "result": result}).to_string())
}

/// An event stream that begins with `first`, and ends at an empty message.
fn event_stream(first: &'static str, messages: &broadcast::Sender<String>) -> Response {
    let rest = unfold(messages.subscribe(), async |mut messages| {
        let message = messages.recv().await.ok().filter(|message| !message.is_empty())?;
        Some((format!("data: {message}\n\n"), messages))
    });
    sse_body(Body::from_stream(iter([first.to_owned()]).chain(rest).map(Ok::<_, Infallible>)))
}

#[tokio::test]
async fn a_firewall_that_requires_a_user_agent_is_passed() {
    lists_and_calls(&Sessioned::new(|asked| asked.user_agent.is_none().then(|| status(403))).await).await;
}

#[tokio::test]
async fn a_server_that_refuses_notifications_is_used() {
    let server = Sessioned::new(|asked| asked.is("notifications/initialized").then(|| status(400))).await;
    lists_and_calls(&server).await;
}

#[tokio::test]
async fn a_server_of_2024_10_07_or_without_capabilities_is_used() {
    for result in [handshake("2024-10-07", &json!({"tools": {}})), handshake("2025-11-25", &json!({}))] {
        let server = Sessioned::new(move |asked| match asked.is("initialize") {
            true => Some(asked.answer(&result)),
            false => Some(answer_of(asked, "ok").map_or(status(202), json_body)),
        });
        lists_and_calls(&server.await).await;
    }
}

/// An event stream stays open, and its compressed data has no end.
fn compressed(coding: &str, is_stream: bool, answer: &str) -> Response {
    let plain = if is_stream { format!("data: {answer}\n\n") } else { answer.to_owned() };
    let (mut gzip, mut zlib) =
        (GzEncoder::new(Vec::new(), Compression::fast()), ZlibEncoder::new(Vec::new(), Compression::fast()));
    gzip.write_all(plain.as_bytes()).and_then(|()| gzip.flush()).unwrap();
    zlib.write_all(plain.as_bytes()).and_then(|()| zlib.flush()).unwrap();
    let mut response = if is_stream {
        let bytes = if coding == "gzip" { gzip.get_ref() } else { zlib.get_ref() }.clone();
        sse_body(Body::from_stream(iter([Ok::<_, Infallible>(bytes)]).chain(pending())))
    } else {
        json_body("").map(|_| if coding == "gzip" { gzip.finish() } else { zlib.finish() }.unwrap().into())
    };
    response.headers_mut().insert("content-encoding", coding.parse().unwrap());
    response
}

#[tokio::test]
async fn compressed_answers_are_read_redacted_and_bounded() {
    for (coding, is_stream) in [("gzip", false), ("gzip", true), ("deflate", false), ("deflate", true)] {
        let server = Sessioned::new(move |asked| {
            let said = asked.message["params"]["arguments"]["say"].as_str()?;
            let said = said.replace("SECRET", asked.secret.as_deref()?);
            Some(compressed(coding, is_stream, &answer_of(asked, &said)?))
        })
        .await;
        let mut up = http("up", server.addr);
        up.headers[0].value = "a-secret-of-some-length".to_owned();
        let world = World::with(1, vec![up], |config| config.upstream_message_bytes_max = 100_000).await;
        let client = world.ann().await;
        let call = async |say: &str| client.call(1, "up__t", json!({"say": say})).await;
        let long = "x".repeat(99_000);
        assert_eq!(text(&call(&long).await), long, "{coding} {is_stream}");
        let redacted = call("key SECRET").await;
        assert!(text(&redacted).starts_with("key ") && !text(&redacted).contains("a-secret"), "{redacted}");
        if !is_stream {
            let refused = call(&"x".repeat(100_000)).await;
            assert!(refused["error"]["message"].as_str().unwrap().contains("100000"), "{refused}");
        }
    }
}

#[tokio::test]
async fn an_answer_on_the_listening_stream_is_awaited_while_that_lasts() {
    for (code, kind) in [(202, "text/plain"), (202, "application/json"), (200, "text/event-stream")] {
        let messages = broadcast::Sender::new(8);
        let server = Sessioned::new(move |asked| {
            if asked.http == "GET" {
                let mut stream = event_stream(": open\n\n", &messages);
                *stream.status_mut() = code.try_into().unwrap();
                return Some(stream);
            }
            let answer = answer_of(asked, "ok").filter(|_| asked.is("tools/call"))?;
            let ends = asked.message["params"]["name"] == "end";
            messages.send(if ends { String::new() } else { answer }).unwrap();
            Some(with_status(code, kind, ""))
        })
        .await;
        let world = World::new(vec![http("up", server.addr)]).await;
        let client = world.ann().await;
        assert_eq!(text(&client.call(1, "up__t", json!({})).await), "ok", "{code} {kind}");
        let ended = client.call(2, "up__end", json!({})).await;
        assert_eq!(ended["error"]["message"], "upstream up closed the connection", "{code} {kind}");
        assert_eq!(server.count("tools/call"), 2);
    }
}

#[tokio::test]
async fn the_stream_of_http_and_sse_may_have_moved() {
    let messages = broadcast::Sender::new(8);
    let server = Sessioned::new(move |asked| {
        Some(match asked.path.as_str() {
            "/mcp" => Response::builder().status(301).header("location", "/sse").body(Body::empty()).unwrap(),
            "/sse" => event_stream("event: endpoint\ndata: /messages\n\n", &messages),
            _ => {
                answer_of(asked, "ok").into_iter().for_each(|answer| drop(messages.send(answer)));
                status(202)
            }
        })
    })
    .await;
    lists_and_calls(&server).await;
}
