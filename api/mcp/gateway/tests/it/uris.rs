//! Tests that the client can read every resource URI in an upstream's messages, in the form in which it gets it.

use serde_json::{Value, json};

use crate::client::{Client, request};
use crate::scripted::{Scripted, json_body, sse_body};
use crate::world::{World, http};

const REPORT: &str = "report://quarterly/7";
const BOARD: &str = "ui://board/main.html";

fn link(uri: &str) -> Value {
    json!({"type": "resource_link", "uri": uri, "name": "seven"})
}

/// Returns an answer that names the upstream's two resources. It has no others.
fn answer(message: &Value) -> Value {
    let params = &message["params"];
    let ui = json!({"ui": {"resourceUri": BOARD}, "ui/resourceUri": BOARD});
    let embedded = json!({"type": "resource", "resource": {"uri": REPORT, "text": "the report"}});
    let result = match message["method"].as_str().unwrap() {
        "tools/list" => json!({"tools": [{"name": "t", "inputSchema": {"type": "object"}, "_meta": ui}]}),
        "resources/list" => json!({"resources": [{"name": "r", "uri": REPORT}, {"name": "b", "uri": BOARD}]}),
        "resources/templates/list" => {
            json!({"resourceTemplates": [{"name": "any", "uriTemplate": "report://quarterly/{n}"}]})
        }
        "tools/call" => json!({
            "content": [link(REPORT), embedded, {"type": "text", "text": REPORT}],
            "structuredContent": {"uri": REPORT},
            "_meta": ui,
        }),
        "prompts/get" => json!({"messages": [
            {"role": "user", "content": link(REPORT)},
            {"role": "user", "content": embedded},
        ]}),
        "completion/complete" => json!({"completion": {"values": [params["ref"]["uri"]]}}),
        "resources/read" if [REPORT, BOARD].contains(&params["uri"].as_str().unwrap()) => {
            json!({"contents": [{"uri": params["uri"], "text": "read"}]})
        }
        _ => {
            let error = json!({"code": -32002, "message": "not found", "data": {"uri": params["uri"]}});
            return json!({"jsonrpc": "2.0", "id": message["id"], "error": error});
        }
    };
    json!({"jsonrpc": "2.0", "id": message["id"], "result": result})
}

async fn upstream() -> Scripted {
    let upstream = Scripted::new(|message| {
        let text = answer(&message).to_string();
        Box::pin(async move { json_body(text) })
    })
    .await;
    *upstream.capabilities.lock() = json!({"tools": {}, "prompts": {}, "resources": {}, "completions": {}});
    upstream
}

async fn read(client: &Client, uri: &Value) {
    let answer = client.ask(1, "resources/read", json!({"uri": uri})).await;
    let content = &answer["result"]["contents"][0];
    assert_eq!((&content["text"], &content["uri"]), (&json!("read"), uri), "{answer}");
}

#[tokio::test]
async fn clients_can_read_every_uri_they_get() {
    let upstream = upstream().await;
    // The scheme must begin with a letter, even if the upstream's id does not.
    for id in ["up", "7up"] {
        let world = World::new(vec![http(id, upstream.addr)]).await;
        let client = world.ann().await;
        let tool = client.ask(1, "tools/list", json!({})).await["result"]["tools"][0].clone();
        let called = client.call(2, &format!("{id}__t"), json!({})).await["result"].clone();
        let prompt =
            client.ask(3, "prompts/get", json!({"name": format!("{id}__p")})).await["result"].clone();
        let listed = client.ask(4, "resources/list", json!({})).await["result"]["resources"].clone();
        let boards = [
            &tool["_meta"]["ui"]["resourceUri"],
            &tool["_meta"]["ui/resourceUri"],
            &called["_meta"]["ui"]["resourceUri"],
            &called["_meta"]["ui/resourceUri"],
            &listed[1]["uri"],
        ];
        let reports = [
            &called["content"][0]["uri"],
            &called["content"][1]["resource"]["uri"],
            &prompt["messages"][0]["content"]["uri"],
            &prompt["messages"][1]["content"]["resource"]["uri"],
            &listed[0]["uri"],
        ];
        for uris in [boards, reports] {
            assert!(uris.iter().all(|uri| *uri == uris[0]), "one resource has several URIs: {uris:?}");
            assert!(uris[0].as_str().unwrap().starts_with(|c: char| c.is_ascii_alphabetic()));
            read(&client, uris[0]).await;
        }
        assert!(boards[0].as_str().unwrap().starts_with("ui://"), "no client would show it");
        // Texts and structured results of a tool stay unchanged.
        assert_eq!(called["content"][2]["text"], REPORT);
        assert_eq!(called["structuredContent"], json!({"uri": REPORT}));
        // Older forms that clients may have stored.
        for own in [REPORT, BOARD] {
            read(&client, &json!(format!("{id}+{own}"))).await;
        }
        world.shutdown().await;
    }
}

#[tokio::test]
async fn templates_and_missing_resources_keep_their_uris() {
    let upstream = upstream().await;
    let world = World::new(vec![http("7up", upstream.addr)]).await;
    let client = world.ann().await;
    let templates = client.ask(1, "resources/templates/list", json!({})).await;
    let template = templates["result"]["resourceTemplates"][0]["uriTemplate"].clone();
    let asked =
        json!({"ref": {"type": "ref/resource", "uri": template}, "argument": {"name": "n", "value": ""}});
    let completed = client.ask(2, "completion/complete", asked).await;
    assert_eq!(completed["result"]["completion"]["values"], json!(["report://quarterly/{n}"]));
    let absent = template.as_str().unwrap().replace("{n}", "8");
    let refused = client.ask(3, "resources/read", json!({"uri": absent})).await;
    assert_eq!(refused["error"]["data"]["uri"], absent, "{refused}");
    world.shutdown().await;
}

#[tokio::test]
async fn sampling_messages_have_readable_resource_uris() {
    let upstream = Scripted::new(|message| {
        let result = json!({"type": "tool_result", "toolUseId": "1", "content": [link(REPORT)]});
        let messages =
            json!([{"role": "user", "content": link(REPORT)}, {"role": "user", "content": [result]}]);
        let asked = request(9, "sampling/createMessage", json!({"messages": messages, "maxTokens": 1}));
        let done = answer(&message);
        Box::pin(async move { sse_body(format!("data: {asked}\n\ndata: {done}\n\n").into()) })
    })
    .await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    let mut called = client.post(&request(1, "tools/call", json!({"name": "up__t"}))).await;
    let asked = called.message().await;
    assert_eq!(asked["method"], "sampling/createMessage", "{asked}");
    let messages = &asked["params"]["messages"];
    let exposed = format!("up+{REPORT}");
    assert_eq!(messages[0]["content"]["uri"], exposed);
    assert_eq!(messages[1]["content"][0]["content"][0]["uri"], exposed);
    world.shutdown().await;
}
