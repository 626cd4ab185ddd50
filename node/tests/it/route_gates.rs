//! Requests every route of the HTTP port, as the running node's router lists them. A route is expected to apply the
//! tenant's network rule and suspension unless it is listed here as an exception. `api/admin/tests/it/gate.rs` does the
//! same for the admin port.

use std::collections::BTreeSet;

use hyper::Method;
use serde_json::json;

use crate::cluster::Cluster;
use crate::console::browser::{Browser, values};
use crate::console::matrix;
use crate::http::Answer;

const SECRET: &str = "whsec_U0FNUExFU0FNUExFU0FNUExFU0FNUExFU0FNUExFMTI=";

/// These serve the same to everybody, or have a credential of their own.
const PUBLIC: [&str; 19] = [
    "/",
    "/.well-known/oauth-authorization-server/t/{tenant}",
    "/.well-known/oauth-protected-resource/{*path}",
    "/metrics",
    "/register",
    "/start",
    "/t/{tenant}",
    "/t/{tenant}/",
    "/t/{tenant}/assets/logo",
    "/t/{tenant}/assets/page.css",
    "/t/{tenant}/jwks.json",
    "/t/{tenant}/register",
    "/t/{tenant}/saml/{provider}",
    "/t/{tenant}/start/",
    "/t/{tenant}/upstreams/{upstream}/client.json",
    "/t/{tenant}/upstreams/{upstream}/jwks.json",
    "/t/{tenant}/logout/{provider}",
    "/t/{tenant}/v0.1/{*path}",
    "/v0.1/{*path}",
];

/// These take no key, and their result meets the gates. An identity provider must be able to remove people at any time.
const OF_PROTOCOLS: [&str; 6] = [
    "/t/{tenant}/device_authorization",
    "/t/{tenant}/revoke",
    "/t/{tenant}/scim/{provider}/{*path}",
    "/t/{tenant}/token",
    "/t/{tenant}/upstreams/{upstream}/callback",
    "/t/{tenant}/upstreams/{upstream}/key",
];

/// A login works from any network, because a hosted client calls from another one than its user's browser. The account and
/// approval pages apply the rule after it, which the tests of `api/identity/login` show. The page for developers precedes it.
const OF_LOGINS: [&str; 16] = [
    "/t/{tenant}/account",
    "/t/{tenant}/approvals/new",
    "/t/{tenant}/approvals/{id}",
    "/t/{tenant}/authorize",
    "/t/{tenant}/clients/{name}",
    "/t/{tenant}/console",
    "/t/{tenant}/device",
    "/t/{tenant}/install.ps1",
    "/t/{tenant}/install.sh",
    "/t/{tenant}/invitation",
    "/t/{tenant}/login",
    "/t/{tenant}/login/{provider}",
    "/t/{tenant}/me",
    "/t/{tenant}/password",
    "/t/{tenant}/start",
    "/t/{tenant}/test-login",
];

/// The model APIs have no router. All but the list are calls, which the evaluator decides.
const MODEL_PATHS: [&str; 4] = ["/v1/models", "/v1/chat/completions", "/v1/messages", "/v1/responses"];

fn listed_paths(cluster: &Cluster) -> BTreeSet<String> {
    let log = cluster.log("node-1.log").replace('\\', "");
    let line = log.lines().find(|line| line.contains("RouteId(")).expect("the node logs its router");
    let paths: BTreeSet<_> = values(line, "): \"").filter(|path| !path.contains("__private__")).collect();
    for exception in PUBLIC.iter().chain(&OF_PROTOCOLS).chain(&OF_LOGINS) {
        assert!(paths.contains(*exception), "{exception} is not in {paths:?}");
    }
    paths
}

fn url(path: &str) -> String {
    let known = [("{tenant}", "acme"), ("{upstream}", "tracker"), ("{provider}", "example")];
    let filled = known.iter().fold(path.to_owned(), |url, (name, value)| url.replace(name, value));
    filled
        .replace("{server}", "all")
        .replace("{service}/{method}", "Principals/WhoAmI")
        .replace(['{', '}'], "")
}

/// Sends the key in each way in which a route may take it.
async fn answers(cluster: &Cluster, key: &str, url: &str) -> Vec<Answer> {
    let (mut browser, bearer) = (Browser::new(cluster), format!("Bearer {key}"));
    let headers = [
        ("authorization", bearer.as_str()),
        ("accept", "application/json, text/event-stream"),
        ("content-type", "application/json"),
    ];
    let page = browser.send(Method::GET, url, &headers, "").await;
    let text = page.text();
    if let Some(request) = values(&text, "name=\"request\" value=\"").next() {
        return vec![browser.send(Method::POST, url, &[], &format!("request={request}&key={key}")).await];
    }
    let params = json!({"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "t", "version": "1"}});
    let body = match url {
        "/v1/responses" => json!({"model": "echo", "input": "hello"}),
        "/v1/messages" | "/v1/chat/completions" => json!({"model": "echo", "max_tokens": 9, "messages": []}),
        _ => json!({"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": params}),
    };
    vec![page, browser.send(Method::POST, url, &headers, &body.to_string()).await]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_route_has_the_tenant_gates_and_shows_no_secret() {
    let filter = [("RUST_LOG", "info,only1mcp_node::serve::member=debug")];
    let cluster = Cluster::start_in(36, &["--nodes", "1"], &filter).await;
    let (site, key, file) = (cluster.http_url(1), cluster.key("admin"), cluster.path("secrets.json"));
    let closed = format!("{site}/closed?token={SECRET}");
    let records = json!({
        "tenant": "acme",
        "upstreams": [
            {"id": "demo", "transport": {"http": closed}, "headers": {"authorization": SECRET}},
            {"id": "tracker", "transport": {"http": closed}, "oauth": {"flow": "personal_key", "address": site}},
        ],
        "virtual_servers": [{"id": "all", "items": ["*"]}],
        "webhooks": [{"id": "developer", "url": format!("{site}/closed"), "secret": SECRET}],
    });
    std::fs::write(&file, records.to_string()).unwrap();
    cluster.ctl(1, &["apply", "-f", file.to_str().unwrap(), "--wait"]).await;

    let (exceptions, gated): (Vec<_>, Vec<_>) = listed_paths(&cluster)
        .into_iter()
        .filter(|path| !path.starts_with("/console"))
        .partition(|path| PUBLIC.iter().chain(&OF_PROTOCOLS).any(|exception| exception == path));
    let of_console = only1mcp_console::routes().map(matrix::url);
    let gated: BTreeSet<_> =
        gated.iter().map(|path| url(path)).chain(MODEL_PATHS.map(str::to_owned)).chain(of_console).collect();
    for url in exceptions.iter().map(|path| url(path)).chain(gated.iter().cloned()) {
        for answer in answers(&cluster, &key, &url).await {
            assert!(!answer.text().contains(SECRET), "{url} shows a secret");
        }
    }
    for (change, code) in [
        ("update acme --network 192.0.2.0/24", "IP_NOT_ALLOWED"),
        ("update acme --network 127.0.0.0/8", ""),
        ("suspend acme", "TENANT_SUSPENDED"),
    ] {
        cluster.ctl_text(&format!("tenant {change} --wait")).await;
        let mut open = Vec::new();
        let is_login = |asked: &str| OF_LOGINS.iter().any(|path| url(path) == asked);
        for url in
            gated.iter().filter(|url| code == "TENANT_SUSPENDED" || (!code.is_empty() && !is_login(url)))
        {
            let answers = answers(&cluster, &key, url).await;
            let names_code = |answer: &Answer| answer.text().to_uppercase().contains(code);
            if answers.iter().any(|answer| answer.status < 400) || !answers.iter().any(names_code) {
                let texts = answers.iter().map(|answer| format!("{} {:.200}", answer.status, answer.text()));
                open.push(format!("{url}: {}", texts.collect::<Vec<_>>().join("; ")));
            }
        }
        assert!(open.is_empty(), "not refused with {code}:\n{}", open.join("\n"));
    }
}
