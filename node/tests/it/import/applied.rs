//! Each product's sample is imported and applied as the manual says, and its tools are called.

use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::{Desk, sample, text};
use crate::cluster::{BINARY, Cluster, eventually};
use crate::mcp::Client;

/// Also the port of the demo server.
const BASE_PORT: u16 = 14_000;
const PRODUCTS: [&str; 7] =
    ["claude", "cursor", "vscode", "litellm", "agentgateway", "contextforge", "metamcp"];
/// What the person has in the environment, or gives for what is asked.
const GIVEN: [(&str, &str); 7] = [
    ("TEAM", "otters"),
    ("MCP_GATEWAY_ADDRESS", "http://127.0.0.1:14001"),
    ("MCP_API_TOKEN", "typed-input"),
    ("MCP_WORKSPACEFOLDER", "/srv"),
    ("MCP_FORGE_WEB_AUTHORIZATION", "typed-forge"),
    ("MCP_FORGE_KEYED_HEADER_NAME", "X-Forge"),
    ("MCP_FORGE_KEYED_HEADER_VALUE", "typed-header"),
];

/// Listens at the samples' address, passes everything on to the demo server, and keeps what was sent.
async fn relay() -> Arc<Mutex<String>> {
    let listener = TcpListener::bind("127.0.0.1:14090").await.unwrap();
    let sent = Arc::new(Mutex::new(String::new()));
    let kept = sent.clone();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let Ok(server) = TcpStream::connect(("127.0.0.1", BASE_PORT)).await else { return };
            let ((mut from, mut back), (mut answers, mut to)) = (client.into_split(), server.into_split());
            tokio::spawn(async move { tokio::io::copy(&mut answers, &mut back).await });
            let kept = kept.clone();
            tokio::spawn(async move {
                let mut buffer = vec![0; 65_536];
                while let Ok(count @ 1..) = from.read(&mut buffer).await {
                    kept.lock().push_str(&text(&buffer[..count]));
                    let _ = to.write_all(&buffer[..count]).await;
                }
            });
        }
    });
    sent
}

fn apply(desk: &Desk, cluster: &Cluster, product: &str, given: &[(&str, &str)]) -> Result<String, String> {
    let output = desk
        .command("sh")
        .args(["-c", r#". "./$1.env" && "$0" ctl apply -f "$1.yaml""#, BINARY, product])
        .envs(given.iter().copied())
        .env("ONLY1MCP_ENDPOINT", format!("https://127.0.0.1:{}", cluster.http_port(1) + 2))
        .env("ONLY1MCP_CA", cluster.path("pki/ca.pem"))
        .env("ONLY1MCP_KEY", cluster.root_key())
        .output()
        .unwrap();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}

async fn echoes(client: &mut Client, upstream: &str) {
    let answer = client.call_until_sealed(&format!("{upstream}__echo"), json!({"text": upstream})).await;
    assert_eq!(answer.text(), Some(upstream), "{}", answer.answer);
}

async fn is_refused(client: &mut Client, tool: &str, reason: &str) {
    eventually(&format!("{tool} is refused as {reason}"), async || {
        let answer = client.call(tool, json!({"text": "x"})).await;
        assert!(answer.refusal().is_some(), "{tool}: {}", answer.answer);
        answer.refusal() == Some(reason)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_every_import_is_applied_and_its_tools_are_called() {
    let cluster = Cluster::start_at(BASE_PORT, &["--nodes", "1"], &[]).await;
    let sent = relay().await;
    let desk = Desk::new();
    let (script, started) = (desk.path("server.sh"), desk.path("started"));
    let print_args = r#"printf '%s\n' "$*|$TOKEN|$LOG_LEVEL|$DATA_PATH""#;
    desk.write(
        "server.sh",
        format!("{print_args} >> '{}'\nexec '{BINARY}' demo --stdio\n", started.display()),
    );

    for product in PRODUCTS {
        let (content, secrets) =
            (sample(product).replace("SCRIPT", script.to_str().unwrap()), format!("{product}.env"));
        let output = desk.import(product, content, &["--tenant", "acme", "--secrets", &secrets]);
        assert!(output.status.success(), "{product}: {}", text(&output.stderr));
        assert_eq!(desk.path(&secrets).metadata().unwrap().permissions().mode() & 0o777, 0o600);
        desk.write(&format!("{product}.yaml"), output.stdout);
        if product == "contextforge" {
            let refusal = apply(&desk, &cluster, product, &[]).unwrap_err();
            assert!(refusal.contains("MCP_FORGE_WEB_AUTHORIZATION"), "{refusal}");
        }
        apply(&desk, &cluster, product, &GIVEN).unwrap_or_else(|error| panic!("{product}: {error}"));
    }
    let again = apply(&desk, &cluster, "litellm", &GIVEN).unwrap();
    assert!(again.contains("nothing differs"), "{again}");

    desk.write("started", "");
    for id in ["claude-local", "cursor-local", "vscode-local", "lite-local", "agent-local", "metalocal"] {
        let shown = cluster.ctl(1, &["upstream", "show", id, "--tenant", "acme"]).await;
        assert_eq!(shown["sandbox"]["mode"], "required", "{id}");
        let set = ["upstream", "sandbox", id, "--tenant", "acme", "--wait", "--allow-read", BINARY];
        cluster.ctl(1, &[&set[..], &["--allow-write", started.to_str().unwrap()]].concat()).await;
    }

    let key = cluster.key("developer");
    let mut client = cluster.client(1, &key).await;
    for (upstream, parts) in [
        ("claude-web-2", &["authorization: Bearer hush-claude", "x-team: otters"][..]),
        ("claude-web", &["POST /mcp?key=hush-query "]),
        ("bridged", &["x-bridge: hush-bridge"]),
        ("cursor-web", &["authorization: Basic YWRhOmh1c2hAY3Vyc29y", "x-cursor: otters/* no comment */"]),
        ("io-example-vscode-web", &["x-input: typed-input"]),
        ("lite-web", &["x-api-key: hush-lite", "x-lite: otters"]),
        ("agent-web", &["authorization: Bearer hush-agent", "x-agent: otters"]),
        ("forge-web", &["authorization: Bearer typed-forge"]),
        ("forge-keyed", &["x-forge: typed-header"]),
        ("metaweb", &["authorization: Bearer hush-meta"]),
    ] {
        echoes(&mut client, upstream).await;
        let sent = sent.lock();
        assert!(parts.iter().all(|part| sent.contains(part)), "{upstream}: {sent}");
    }
    for (upstream, line) in [
        (
            "claude-local",
            r#"--api-key hush-argument --label=$${5} blue|hush-it's $(a) "line"|debug|file:hush-no-file"#,
        ),
        ("cursor-local", "--from cursor|||"),
        ("vscode-local", "/srv/docs|typed-input||"),
        ("lite-local", "|hush-lite-local||"),
        ("agent-local", "|hush-agent-local||"),
        ("metalocal", "|hush-meta-local||"),
    ] {
        echoes(&mut client, upstream).await;
        assert!(desk.read("started").lines().any(|one| one == line), "{upstream}: {}", desk.read("started"));
    }

    // A developer has ToolAll, and still gets nothing that was withheld there.
    for upstream in
        ["paused", "cursor-off", "vscode-boxed", "lite-few", "lite-checked", "agent-ruled", "forge-off"]
    {
        is_refused(&mut client, &format!("{upstream}__echo"), "upstream_disabled").await;
    }
    is_refused(&mut client, "cursor-web__big", "tool_disabled").await;
    is_refused(&mut client, "lite-web__big", "tool_disabled").await;
    is_refused(&mut client, "lite-team__echo", "tool_restricted").await;

    cluster.ctl(1, &["principal", "create", "ada", "--tenant", "acme"]).await;
    for role in ["litellm-group-support-desk", "litellm-tools-lite-few"] {
        cluster.ctl(1, &["grant", "create", "--tenant", "acme", "--principal", "ada", "--role", role]).await;
    }
    cluster.ctl(1, &["upstream", "enable", "lite-few", "--tenant", "acme"]).await;
    let made = cluster.ctl(1, &["key", "create", "--tenant", "acme", "--principal", "ada"]).await;
    let mut ada = cluster.client(1, made["key"].as_str().unwrap()).await;
    echoes(&mut ada, "lite-team").await;
    assert!(sent.lock().contains("authorization: Basic YWRhOmh1c2gtYmFzaWM="));
    echoes(&mut ada, "lite-few").await;
    is_refused(&mut ada, "lite-few__fail", "no_permission").await;

    let mut desk_client = Client::new(&format!("{}/s/help-desk/mcp", cluster.http_url(1)), &key);
    assert_eq!(desk_client.initialize().await.status, 200);
    echoes(&mut desk_client, "forge-web").await;
    is_refused(&mut desk_client, "forge-web__fail", "upstream_unknown").await;
}
