//! Tests of servers and clients that deviate from the specification in ways that official SDKs tolerate.

use serde_json::{Value, json};

use crate::programs::text;
use crate::scripted::{json_body, text_result};
use crate::sessioned::Sessioned;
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
