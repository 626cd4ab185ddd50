//! Puts markup into whatever users and upstreams can name, and follows the console's links to every kind of page.

use std::collections::{BTreeSet, VecDeque};

use axum::response::IntoResponse as _;
use axum::routing::post;
use axum::{Json, Router};
use hyper::StatusCode;
use serde_json::{Value, json};

use super::browser::{Browser, assert_hardened, is_page, values};
use crate::cluster::Cluster;

/// Pages about records of this name are all visited. Of any other kind of page, one is.
const ID: &str = "marked";

/// Ends an attribute in either kind of quotes, and opens an element.
fn markup(source: &str) -> String {
    format!("\"'><x-markup>{source}")
}

async fn upstream(Json(message): Json<Value>) -> axum::response::Response {
    let Some(id) = message.get("id") else { return StatusCode::ACCEPTED.into_response() };
    let argument = json!({"type": "string", "description": markup("argument"), "enum": [markup("choice")]});
    let schema = json!({"type": "object", "properties": {markup("name"): argument}});
    let result = match message["method"].as_str().unwrap_or_default() {
        "initialize" => json!({"protocolVersion": "2025-11-25", "capabilities": {"tools": {}},
                               "serverInfo": {"name": markup("server"), "version": markup("version")}}),
        "tools/list" => json!({"tools": [
            {"name": "tool", "title": markup("title"), "description": markup("tool"), "inputSchema": schema},
            {"name": markup("name"), "inputSchema": {"type": "object"}},
        ]}),
        "tools/call" => json!({"isError": true, "content": [{"type": "text", "text": markup("result")}]}),
        _ => json!({}),
    };
    Json(json!({"jsonrpc": "2.0", "id": id, "result": result})).into_response()
}

/// Returns the key of an administrator who has made a call and had one refused.
async fn create_records(cluster: &Cluster, upstream_url: &str) -> String {
    let records = json!({
        "principals": [{"id": ID, "display_name": markup("person"), "attributes": {"team": markup("team")}}],
        "roles": [{"id": ID, "description": markup("role"), "permissions": ["ToolExecute(*)"]}],
        "grants": [{"principal": ID, "role": ID}, {"principal": ID, "role": "admin"}],
        "upstreams": [{"id": ID, "description": markup("upstream"), "transport": {"http": upstream_url}}],
    });
    let file = cluster.path("markup.json");
    std::fs::write(&file, records.to_string()).unwrap();
    cluster.ctl(1, &["apply", "-f", file.to_str().unwrap(), "--tenant", "acme", "--wait"]).await;
    cluster.ctl(1, &["tenant", "update", "acme", "--name", &markup("tenant"), "--wait"]).await;
    let create =
        ["key", "create", "--tenant", "acme", "--principal", ID, "--wait", "--label", &markup("key")];
    let key = cluster.ctl(1, &create).await["key"].as_str().unwrap().to_owned();
    let mut client = cluster.client(1, &key).await;
    client.tools().await;
    client.call(&markup("refused"), json!({})).await;
    client.call(&format!("{ID}__tool"), json!({"text": markup("value")})).await;
    key
}

/// Returns what pages of one kind have in common: the path without generated ids, and the names in the query.
fn kind_of_page(url: &str) -> String {
    let (path, query) = url.split_once('?').unwrap_or((url, ""));
    let parts = path.split('/').map(|part| match part {
        _ if part.contains(ID) => ID,
        _ if part.contains("__") || part.contains(|letter: char| letter.is_ascii_digit()) => "*",
        part => part,
    });
    let names =
        query.split('&').map(|pair| if pair.contains(ID) { pair } else { pair.split('=').next().unwrap() });
    parts.chain(names).collect::<Vec<_>>().join(" ")
}

/// Only the pages under Advanced lead to generated editors, and the menu stays short.
fn assert_fit_for_newcomers(url: &str, html: &str) {
    let is_editor = |link: &str| link.starts_with("/console/acme/new/") || link.ends_with("/edit");
    let is_advanced = url.starts_with("/console/acme/records") || is_editor(url.split('?').next().unwrap());
    let editors: Vec<_> =
        values(html, "href=\"").filter(|link| is_editor(link.split('?').next().unwrap())).collect();
    assert!(is_advanced || editors.is_empty(), "{url} leads to {editors:?}");
    let menu = html.split("<nav aria-label=\"Main\">").nth(1).and_then(|rest| rest.split("</nav>").next());
    assert!(menu.unwrap_or_default().matches("<li>").count() <= 20, "{url} has too long a menu");
}

pub async fn names_stay_text_on_every_page(cluster: &Cluster) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let upstream_url = format!("http://{}/mcp", listener.local_addr().unwrap());
    let server =
        tokio::spawn(axum::serve(listener, Router::new().route("/mcp", post(upstream))).into_future());
    let key = create_records(cluster, &upstream_url).await;

    let (mut visited, mut shown) = (BTreeSet::new(), BTreeSet::new());
    // The operator adds the pages that the administrator has no link to.
    for key in [key, cluster.root_key()] {
        let mut browser = Browser::with_key(cluster, &key).await;
        let search = "/console/acme/search?q=%22%27%3E%3Cx-markup%3E";
        let mut queue = VecDeque::from(["/console/acme/absent".to_owned(), search.to_owned()]);
        while let Some(url) = queue.pop_front() {
            let answer = browser.get(&url).await;
            assert_hardened(&answer, &url);
            let html = if is_page(&answer) { answer.text() } else { String::new() };
            assert!(answer.status < 500 && answer.status != 403, "{url}: {}", answer.status);
            assert!(!html.contains("<x-markup"), "{url} has markup of a user or an upstream");
            let sources = html.split("&lt;x-markup&gt;").skip(1);
            shown.extend(
                sources.map(|rest| rest.split(|c: char| !c.is_ascii_lowercase()).next().unwrap().to_owned()),
            );
            assert_fit_for_newcomers(&url, &html);
            // Filters combine without end, so a filtered page leads only to unfiltered ones.
            let links = values(&html, "href=\"").filter(|link| !(url.contains('?') && link.contains('?')));
            let links =
                links.chain(values(&html, "data-load=\"")).filter(|link| link.starts_with("/console/acme/"));
            let links = links.map(|link| link.split('#').next().unwrap().to_owned());
            queue.extend(links.filter(|link| visited.insert(kind_of_page(link))));
        }
    }
    server.abort();
    println!("{} pages", visited.len());
    for source in ["tenant", "person", "key", "role", "upstream", "tool"] {
        assert!(shown.contains(source), "no page shows the markup of the {source}, only that of {shown:?}");
    }
}
