//! Upstreams that want a login without ever answering 401.

use only1mcp_domain::model::{Flow, OAuth};
use only1mcp_gateway::ports::{NoToken, TokenRequest};
use serde_json::{Value, json};

use crate::scripted::{Scripted, answer, json_body, status};
use crate::world::{World, http};

const ASKS: &str = r#"Bearer scope="read""#;

/// Nobody has logged in. The link repeats the challenge.
fn anonymous(request: TokenRequest) -> Result<Option<String>, NoToken> {
    request.challenge.map_or(Ok(None), |challenge| Err(NoToken::LogIn(format!("link:{}", challenge.header))))
}

/// Lists one tool for anybody. A call's arguments are the members of its response.
async fn open_server() -> Scripted {
    Scripted::new(|message| {
        let mut response = message["params"]["arguments"].clone();
        Box::pin(async move {
            if message["method"] == "tools/list" {
                return answer(
                    &message,
                    &json!({"tools": [{"name": "who", "inputSchema": {"type": "object"}}]}),
                );
            }
            (response["jsonrpc"], response["id"]) = ("2.0".into(), message["id"].clone());
            json_body(response.to_string())
        })
    })
    .await
}

async fn world(server: &Scripted) -> World {
    let mut upstream = http("up", server.addr);
    upstream.handling.oauth = Some(Box::new(OAuth::new(Flow::Login)));
    let world = World::new(vec![upstream]).await;
    *world.fake.tokens.lock() = Some(anonymous);
    world
}

fn names(list: &Value) -> Vec<&str> {
    list["result"]["tools"].as_array().unwrap().iter().map(|tool| tool["name"].as_str().unwrap()).collect()
}

fn link(answer: &Value) -> &Value {
    &answer["error"]["data"]["elicitations"][0]["url"]
}

fn challenged() -> Value {
    json!({"result": {"content": [], "isError": true, "_meta": {"mcp/www_authenticate": [ASKS]}}})
}

#[tokio::test]
async fn login_tool_is_listed_until_the_login() {
    let world = world(&open_server().await).await;
    let ann = world.ann().await;
    assert_eq!(names(&ann.ask(1, "tools/list", json!({})).await), ["up__who", "up__only1mcp_log_in"]);
    assert_eq!(link(&ann.call(2, "up__only1mcp_log_in", json!({})).await), "link:");
    *world.fake.tokens.lock() = None;
    assert_eq!(names(&ann.ask(3, "tools/list", json!({})).await), ["up__who"]);
    assert!(ann.call(4, "up__only1mcp_log_in", json!({})).await.to_string().contains("has logged in"));
}

#[tokio::test]
async fn login_is_offered_where_a_list_is_forbidden() {
    let world = world(&Scripted::new(|_| Box::pin(async { status(403) })).await).await;
    let ann = world.ann().await;
    assert_eq!(names(&ann.ask(1, "tools/list", json!({})).await), ["up__only1mcp_log_in"]);
    assert_eq!(link(&ann.call(2, "up__only1mcp_log_in", json!({})).await), "link:");
    *world.fake.tokens.lock() = None;
    assert!(ann.call(3, "up__only1mcp_log_in", json!({})).await["error"].is_object());
}

#[tokio::test]
async fn invalid_token_leads_to_a_login_under_any_status() {
    for code in [400, 403] {
        let refusal = move |_| {
            let mut response = status(code);
            response
                .headers_mut()
                .insert("www-authenticate", r#"Bearer error="invalid_token""#.parse().unwrap());
            Box::pin(async { response }) as _
        };
        let world = world(&Scripted::new(refusal).await).await;
        let answer = world.ann().await.call(1, "up__t", json!({})).await;
        assert_eq!(answer["error"]["data"]["code"], "upstream_login_required", "{code}: {answer}");
    }
}

#[tokio::test]
async fn login_tool_offers_a_new_login_where_a_revocation_does_not_show() {
    let forbidden = Scripted::new(|_| Box::pin(async { status(403) })).await;
    for (server, listed) in [(open_server().await, "up__who"), (forbidden, "up__only1mcp_log_in")] {
        let world = world(&server).await;
        *world.fake.tokens.lock() = Some(|request| match request.challenge {
            Some(challenge) if challenge.lacks_scope => Err(NoToken::LogIn("link:again".to_owned())),
            _ => Ok(Some("sample-token".to_owned())),
        });
        let ann = world.ann().await;
        assert_eq!(names(&ann.ask(1, "tools/list", json!({})).await), [listed]);
        let answer = ann.call(2, "up__only1mcp_log_in", json!({})).await.to_string();
        assert!(answer.contains("open link:again") && !answer.contains("is logged in"), "{answer}");
    }
}

#[tokio::test]
async fn login_tool_explains_a_login_that_is_not_enough() {
    let world = world(&Scripted::new(|_| Box::pin(async { status(401) })).await).await;
    *world.fake.tokens.lock() =
        Some(|request| match request.challenge.and_then(|challenge| challenge.token) {
            Some(_) => Err("it lacks a scope".into()),
            None => Ok(Some("sample-token".to_owned())),
        });
    let ann = world.ann().await;
    assert_eq!(names(&ann.ask(1, "tools/list", json!({})).await), ["up__only1mcp_log_in"]);
    assert!(ann.call(2, "up__only1mcp_log_in", json!({})).await.to_string().contains("lacks a scope"));
}

#[tokio::test]
async fn challenge_in_a_failure_becomes_a_link() {
    let world = world(&open_server().await).await;
    let (ann, meta) = (world.ann().await, json!({"mcp/www_authenticate": ASKS}));
    for response in [
        challenged(),
        json!({"error": {"code": 1, "message": "no", "_meta": meta}}),
        json!({"error": {"code": 1, "message": "no", "data": {"_meta": meta}}}),
    ] {
        assert_eq!(*link(&ann.call(1, "up__who", response).await), format!("link:{ASKS}"));
    }
    let success = ann.call(2, "up__who", json!({"result": {"content": [], "_meta": meta}})).await;
    assert!(success["result"].is_object(), "{success}");
}

#[tokio::test]
async fn challenged_token_is_renewed_once_and_the_call_is_not_repeated() {
    let server = open_server().await;
    let world = world(&server).await;
    *world.fake.tokens.lock() = Some(|request| match request.challenge {
        Some(challenge) if challenge.is_repeated => Err(NoToken::LogIn("link".to_owned())),
        _ => Ok(Some("sample-token".to_owned())),
    });
    let ann = world.ann().await;
    assert!(ann.call(1, "up__who", challenged()).await.to_string().contains("renewed: try again"));
    assert_eq!(link(&ann.call(2, "up__who", challenged()).await), "link");
    assert_eq!(server.texts("tools/call").len(), 2);
}
