//! Refusals and obvious guesses lead to the page for developers.

use hyper::Method;
use serde_json::json;

use crate::cluster::Cluster;
use crate::http;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refusals_link_to_the_page_for_developers() {
    let cluster = Cluster::start_at(9_500, &["--nodes", "1"], &[]).await;
    let (origin, key) = (cluster.http_url(1), cluster.key("developer"));
    let page = format!("{origin}/t/acme/start");
    assert!(http::get(&page, None).await.unwrap().text().contains(&format!("only1 login {origin}/t/acme<")));
    let browser = [("accept", "text/html,application/xhtml+xml,*/*;q=0.8")];
    let guess = http::send(Method::GET, &format!("{origin}/t/acme/mcp"), &browser, "").await.unwrap();
    assert_eq!(guess.headers["location"], "/t/acme/start");

    let refusal = async |path: &str, key: &str| {
        let authorization = format!("Bearer {key}");
        let headers = [
            ("authorization", authorization.as_str()),
            ("content-type", "application/json"),
            ("accept", "application/json, text/event-stream"),
        ];
        let body = json!({"model": "unknown", "max_tokens": 1, "messages": []}).to_string();
        let answer = http::send(Method::POST, &format!("{origin}{path}"), &headers, body).await.unwrap();
        let message = answer.json()["error"]["message"].as_str().unwrap().to_owned();
        message.split_once(". Help: ").unwrap_or_else(|| panic!("{message}")).1.to_owned()
    };
    for path in ["mcp", "v1/messages", "v1/chat/completions"] {
        for wrong in ["", "wrong", "eyJ.a.b"] {
            assert_eq!(refusal(&format!("/t/acme/{path}"), wrong).await, page);
            assert_eq!(refusal(&format!("/t/nobody/{path}"), wrong).await, "/t/nobody/start");
            assert_eq!(refusal(&format!("/{path}"), wrong).await, "/t/TENANT/start");
        }
    }
    let section = format!("{page}#refused");
    assert_eq!(refusal("/v1/messages", &key).await, section);

    cluster.ctl_text("budget set once --tenant acme --amount 1calls --per-period total --wait").await;
    let mut client = cluster.client(1, &key).await;
    client.call_until_sealed("demo__echo", json!({"text": "hello"})).await;
    for (tool, code) in [("demo__admin_only", "tool_restricted"), ("demo__echo", "budget_exceeded")] {
        let refused = client.call(tool, json!({"text": "hello"})).await;
        assert_eq!(refused.refusal(), Some(code));
        let message = refused.answer["error"]["message"].as_str().unwrap();
        assert!(message.ends_with(&format!(". Help: {section}")), "{message}");
    }
}
