//! Secret references against real Vault and moto: rotation, deletion, denial and an outage, as their receivers see them.

use std::sync::Arc;

use axum::http::{HeaderMap, Method, StatusCode};
use only1mcp_keys_test_support::moto::{Moto, REGION};
use only1mcp_keys_test_support::vault_server::Vault;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};

use crate::cluster::{BINARY, Cluster, eventually};
use crate::mcp::Client;
use crate::webhooks::{LEVELS, Receiver, delivery, spend};

const BASE_PORT: u16 = 18_500;
const AWS: [(&str, &str); 3] = [
    ("AWS_ACCESS_KEY_ID", "AKIATEST"),
    ("AWS_SECRET_ACCESS_KEY", "sample"),
    ("AWS_EC2_METADATA_DISABLED", "true"),
];
const POLICY: &str = r#"path "secret/data/mcp/*" { capabilities = ["read"] }"#;
const SAMPLES: [&str; 3] = ["sample1Zq8Lw3Vx7Kp2Rt", "sample2Hn5Bd9Fy4Jc6Mg", "sample3Ws1Ue7Ta3Xo8Qi"];

/// Answers every tool call with the value of `TOKEN`, in capitals so that it is not redacted.
const STDIO_SERVER: &str = r#"import json, os, sys
for message in map(json.loads, sys.stdin):
    result = {"protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": {"name": "s", "version": "1"},
        "tools": [{"name": "who", "inputSchema": {"type": "object"}}], "content": [{"type": "text", "text": os.environ["TOKEN"].upper()}]}
    if "id" in message:
        print(json.dumps({"jsonrpc": "2.0", "id": message["id"], "result": result}), flush=True)
"#;

/// The credential of each request.
type Seen = Arc<Mutex<Vec<String>>>;

/// Starts an MCP server that answers every tool call with the request's credential, in capitals.
async fn http_server() -> (String, Seen) {
    let (listener, seen) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), Seen::default());
    let (url, all) = (format!("http://{}/mcp", listener.local_addr().unwrap()), seen.clone());
    let handler = move |headers: HeaderMap, body: String| {
        let credential = headers.get("authorization").map_or("", |value| value.to_str().unwrap());
        all.lock().push(credential.to_owned());
        let id = serde_json::from_str::<Value>(&body).unwrap()["id"].clone();
        let result = json!({
            "protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": {"name": "s", "version": "1"},
            "tools": [{"name": "who", "inputSchema": {"type": "object"}}], "content": [{"type": "text", "text": credential.to_uppercase()}],
        });
        let status = if id.is_null() { StatusCode::ACCEPTED } else { StatusCode::OK };
        let body = json!({"jsonrpc": "2.0", "id": id, "result": result}).to_string();
        std::future::ready((status, [("content-type", "application/json")], body))
    };
    tokio::spawn(
        axum::serve(listener, axum::Router::new().route("/mcp", axum::routing::post(handler))).into_future(),
    );
    (url, seen)
}

async fn apply(cluster: &Cluster, records: Value) {
    let path = cluster.path("records.json");
    std::fs::write(&path, records.to_string()).unwrap();
    cluster.ctl(1, &["apply", "-f", path.to_str().unwrap(), "--tenant", "acme"]).await;
}

async fn wait_for_state(cluster: &Cluster, id: &str, state: &str) {
    eventually(&format!("the secret of {id} is {state}"), async || {
        let listed = cluster.ctl(1, &["secret", "list", "--tenant", "acme"]).await;
        listed.as_array().unwrap().iter().any(|row| row["id"] == id && row["state"] == state)
    })
    .await;
}

async fn wait_for_answer(client: &mut Client, tool: &str, part: &str) {
    eventually(&format!("{tool} answers with {part}"), async || {
        client.call(tool, json!({})).await.answer.to_string().to_uppercase().contains(&part.to_uppercase())
    })
    .await;
}

fn put(vault: &Vault, name: &str, value: &str) {
    vault.root("POST", &format!("secret/data/mcp/acme/{name}"), json!({"data": {"token": value}}));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_references_follow_vault_and_secrets_manager() {
    let (vault, moto) = (Vault::start(), Moto::start().await);
    let endpoint = format!("http://127.0.0.1:{}/", moto.port);
    let mut cluster = Cluster::start_at(BASE_PORT, &["--nodes", "1"], &AWS).await;
    std::fs::write(cluster.path("vault.token"), vault.token("node", POLICY)).unwrap();
    let section = json!({
        "refresh_seconds": 1, "stale_seconds_max": 12,
        "vault": {"address": vault.address, "auth": {"token_file": "vault.token"}, "prefix": "secret/mcp/{tenant}"},
        "aws": {"region": REGION, "endpoint": endpoint, "prefix": "mcp/{tenant}"},
    });
    let config = std::fs::read_to_string(cluster.path("node-1.yaml")).unwrap();
    std::fs::write(cluster.path("node-1.yaml"), format!("{config}secrets: {section}\n")).unwrap();
    cluster.kill(1);
    cluster.wait_ended(1).await;
    // `dev` ends with its only node, and its demo server with it.
    let is_listening = async || TcpStream::connect(("127.0.0.1", BASE_PORT)).await.is_ok();
    eventually("the demo server has ended", async || !is_listening().await).await;
    let mut demo = tokio::process::Command::new(BINARY);
    let _demo = demo.args(["demo", "--port", &BASE_PORT.to_string()]).kill_on_drop(true).spawn().unwrap();
    eventually("another one listens", is_listening).await;
    cluster.spawn_in(1, &AWS);
    cluster.wait_ready(1).await;

    Box::pin(unsaved_upstream_is_tested_with_its_reference(&cluster, &vault)).await;
    Box::pin(header_follows_vault(&cluster, &vault)).await;
    Box::pin(process_follows_secrets_manager(&cluster, &endpoint)).await;
    Box::pin(deliveries_wait_for_their_secret(&cluster, &vault)).await;

    let trail = cluster.ctl(1, &["audit", "query", "--where", "action=node.keys"]).await.to_string();
    assert!(trail.contains("acme/web headers.authorization: current, version 2"), "{trail}");
    let log = std::fs::read_to_string(cluster.path("node-1.log")).unwrap();
    assert!(log.contains("SECRET_NOT_READ"));
    assert!(!SAMPLES.iter().any(|value| log.contains(value) || trail.contains(value)));
}

async fn unsaved_upstream_is_tested_with_its_reference(cluster: &Cluster, vault: &Vault) {
    let (url, seen) = http_server().await;
    put(vault, "draft", SAMPLES[0]);
    let mut browser = crate::console::browser::Browser::with_key(cluster, &cluster.key("admin")).await;
    browser.get("/console/acme/add-server").await;
    for (path, expected) in
        [("globex/draft", ", but "), ("acme/absent", "is unavailable"), ("acme/draft", "lists 1 tool")]
    {
        assert!(seen.lock().is_empty());
        let form = format!("source={url}&token.0=${{vault:secret/mcp/{path}%23token}}");
        let answer = browser.post("/console/acme/add-server", &form, &[]).await;
        assert!(answer.text().contains(expected), "{}", answer.text());
    }
    assert_eq!(seen.lock()[0], format!("Bearer {}", SAMPLES[0]));
}

async fn header_follows_vault(cluster: &Cluster, vault: &Vault) {
    let (url, seen) = http_server().await;
    put(vault, "web", SAMPLES[0]);
    let header = "Authorization=Bearer ${vault:secret/mcp/acme/web#token}";
    cluster.ctl(1, &["upstream", "add", "web", "--url", &url, "--header", header, "--tenant", "acme"]).await;
    let rule =
        json!({"id": "leaks", "tools": "demo__*", "detectors": ["upstream_secret"], "action": "refuse"});
    apply(cluster, json!({"inspection_rules": [rule]})).await;
    let mut client = cluster.client(1, &cluster.key("admin")).await;
    assert_eq!(client.call("demo__echo", json!({"text": SAMPLES[1]})).await.text(), Some(SAMPLES[1]));
    wait_for_answer(&mut client, "web__who", SAMPLES[0]).await;

    put(vault, "web", SAMPLES[1]);
    wait_for_answer(&mut client, "web__who", SAMPLES[1]).await;
    assert_ne!(client.call("demo__echo", json!({"text": SAMPLES[1]})).await.text(), Some(SAMPLES[1]));

    vault.root("DELETE", "secret/data/mcp/acme/web", Value::Null);
    wait_for_state(cluster, "web", "missing").await;
    wait_for_answer(&mut client, "web__who", "headers.authorization is unavailable").await;
    put(vault, "web", SAMPLES[2]);
    wait_for_answer(&mut client, "web__who", SAMPLES[2]).await;

    vault.token("node", &POLICY.replace("read", "deny"));
    wait_for_state(cluster, "web", "denied").await;
    vault.token("node", POLICY);
    wait_for_state(cluster, "web", "current").await;

    std::fs::write(cluster.path("vault.token"), "hvs.expired-sample").unwrap();
    wait_for_state(cluster, "web", "stale").await;
    std::fs::write(cluster.path("vault.token"), vault.token("node", POLICY)).unwrap();
    wait_for_state(cluster, "web", "current").await;

    vault.seal();
    wait_for_state(cluster, "web", "stale").await;
    wait_for_answer(&mut client, "web__who", SAMPLES[2]).await;
    wait_for_state(cluster, "web", "unavailable").await;
    wait_for_answer(&mut client, "web__who", "headers.authorization is unavailable").await;
    vault.unseal();
    wait_for_answer(&mut client, "web__who", SAMPLES[2]).await;
    assert!(seen.lock().iter().all(|credential| credential.starts_with("Bearer sample")));
}

async fn process_follows_secrets_manager(cluster: &Cluster, endpoint: &str) {
    let send = async |action: &str, value: &str| {
        let target = format!("secretsmanager.{action}");
        let scope = format!(
            "AWS4-HMAC-SHA256 Credential=AKIATEST/20260101/{REGION}/secretsmanager/aws4_request, Signature=0"
        );
        let headers = [
            ("x-amz-target", &*target),
            ("authorization", &scope),
            ("content-type", "application/x-amz-json-1.1"),
        ];
        let body = json!({"Name": "mcp/acme/local", "SecretId": "mcp/acme/local", "SecretString": value});
        let answer = crate::http::send(Method::POST, endpoint, &headers, body.to_string()).await.unwrap();
        assert_eq!(answer.status, 200, "{}", answer.text());
    };
    let stdio = json!({"command": "python3", "args": ["-c", STDIO_SERVER], "env": {"TOKEN": "${aws:mcp/acme/local}"}});
    apply(cluster, json!({"upstreams": [{"id": "local", "transport": {"stdio": stdio}, "sandbox": {"mode": "disabled"}}]}))
        .await;
    wait_for_state(cluster, "local", "missing").await;
    let mut client = cluster.client(1, &cluster.key("admin")).await;
    for (action, value) in ["CreateSecret", "PutSecretValue"].into_iter().zip(SAMPLES) {
        send(action, value).await;
        wait_for_answer(&mut client, "local__who", value).await;
    }
    send("DeleteSecret", "").await;
    wait_for_state(cluster, "local", "missing").await;
    wait_for_answer(&mut client, "local__who", "env.TOKEN is unavailable").await;
}

async fn deliveries_wait_for_their_secret(cluster: &Cluster, vault: &Vault) {
    let [hook, sink] = [Receiver::default(), Receiver::default()];
    let listen = async |receiver: &Receiver| {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/budgets", listener.local_addr().unwrap());
        receiver.listen(listener);
        url
    };
    let (hook_url, sink_url, secret) =
        (listen(&hook).await, listen(&sink).await, "${vault:secret/mcp/acme/hook#token}");
    let records = json!({
        "webhooks": [{"id": "alerts", "url": hook_url, "secret": secret}],
        "sinks": [{"id": "trail", "type": "webhook", "url": sink_url, "secret": secret, "filter": {"action": "call.complete"}}],
    });
    apply(cluster, records).await;
    let budget =
        ["budget", "set", "twenty", "--amount", "20calls", "--per-period", "total", "--tenant", "acme"];
    cluster.ctl(1, &budget).await;
    spend(cluster, 1).await;
    eventually("the webhook shows why it waits", async || {
        delivery(cluster, 1).await.to_string().contains("is unavailable")
    })
    .await;
    assert_eq!((hook.count(), sink.count()), (0, 0));
    let key = format!("whsec_{}=", "A".repeat(43));
    put(vault, "hook", &key);
    eventually("everything arrives", async || hook.levels(&key) == LEVELS && sink.count() >= 20).await;
}
