//! Real software behind the gateway: masks on the answers of real MCP servers, and a JWT library that verifies the
//! caller's identity.

use std::path::Path;

use axum::http::HeaderMap;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::ledger::lift_quotas;
use crate::mcp::Client;
use crate::peers::{self, peer};
use crate::steps::{Steps, step};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/mcp");

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_masks_and_identity_work_with_real_peers() {
    let cluster = Cluster::start(58).await;
    lift_quotas(&cluster).await;
    let mask = json!({"id": "ssn", "tools": "*", "remove": ["/ssn", "/people/*/ssn"]});
    let mut steps = Steps::default();
    step!(steps, the_identity_is_verified_with_the_published_keys(&cluster));
    apply(&cluster, json!({"masks": [mask]})).await;
    for (library, python) in [("sdk1", "mcp-python-1"), ("sdk2", "mcp-python"), ("fastmcp", "mcp-python")] {
        steps.run(library, masks_cover_a_python_server(&cluster, library, python)).await;
    }
    step!(steps, masks_cover_the_filesystem_server(&cluster));
}

async fn apply(cluster: &Cluster, records: Value) {
    let file = cluster.path("records.json");
    std::fs::write(&file, records.to_string()).unwrap();
    cluster.ctl(1, &["apply", "--tenant", "acme", "--wait", "-f", file.to_str().unwrap()]).await;
}

/// Registers a process as a shared upstream, and returns a developer's client.
async fn add_process(cluster: &Cluster, id: &str, program: &Path, args: &[&str]) -> Client {
    let add = [
        "upstream",
        "add",
        id,
        "--tenant",
        "system",
        "--wait",
        "--no-try",
        "--command",
        program.to_str().unwrap(),
    ];
    let args = args.iter().flat_map(|arg| ["--arg", arg]);
    cluster.ctl(1, &add.into_iter().chain(args).collect::<Vec<_>>()).await;
    cluster.client(1, &cluster.key("developer")).await
}

/// Checks that no number arrives, and that the rest arrives in text and structure unless it is reported as withheld.
async fn check_masked(client: &mut Client, tool: &str, arguments: Value, is_json: bool) {
    let result = client.call_until_sealed(tool, arguments).await.answer["result"].take();
    assert!(!result.to_string().contains("SECRET") && result["isError"] != true, "{tool}: {result}");
    for part in [&result["content"], &result["structuredContent"]].into_iter().filter(|part| !part.is_null())
    {
        let part = part.to_string();
        assert_eq!(
            (part.contains("Ann"), part.contains("[withheld")),
            (is_json, !is_json),
            "{tool}: {result}"
        );
    }
    let reported = result["_meta"]["only1mcp/taken_out"].to_string();
    assert_eq!(
        (reported.contains("remove /"), reported.contains("withheld text")),
        (is_json, !is_json),
        "{tool}: {result}"
    );
}

async fn masks_cover_a_python_server(cluster: &Cluster, library: &str, python: &str) {
    let mut client =
        add_process(cluster, library, &peers::python(python), &[&format!("{SCRIPTS}/people.py"), library])
            .await;
    for form in ["text", "dict", "list", "untyped_list", "texts", "models", "optional", "prose"] {
        check_masked(&mut client, &format!("{library}__as_{form}"), json!({}), form != "prose").await;
    }
    client.delete().await;
}

async fn masks_cover_the_filesystem_server(cluster: &Cluster) {
    let directory = tempfile::tempdir().unwrap();
    let (people, note) = (directory.path().join("people.json"), directory.path().join("note.txt"));
    std::fs::write(&people, format!("{:#}\n", json!({"people": [{"name": "Ann", "ssn": "SECRET-1"}]})))
        .unwrap();
    std::fs::write(&note, "The number of Ann is SECRET-1.").unwrap();
    let mut client =
        add_process(cluster, "files", &peer("mcp-server-filesystem"), &[directory.path().to_str().unwrap()])
            .await;
    check_masked(&mut client, "files__read_text_file", json!({"path": people}), true).await;
    check_masked(&mut client, "files__read_text_file", json!({"path": note}), false).await;
    check_masked(&mut client, "files__read_text_file", json!({"path": people, "head": 5}), false).await;
    check_masked(&mut client, "files__read_multiple_files", json!({"paths": [people]}), false).await;
    let encoded = client.call_until_sealed("files__read_media_file", json!({"path": people})).await.answer;
    assert_eq!(
        encoded["result"]["structuredContent"]["content"][0]["resource"]["blob"], "[withheld]",
        "{encoded}"
    );
}

async fn the_identity_is_verified_with_the_published_keys(cluster: &Cluster) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/v1", listener.local_addr().unwrap());
    let echo = axum::Router::new().fallback(async |headers: HeaderMap| {
        let token = headers["x-only1mcp-identity"].to_str().unwrap();
        (
            [("content-type", "application/json")],
            json!([token, token.chars().rev().collect::<String>()]).to_string(),
        )
    });
    tokio::spawn(async move { axum::serve(listener, echo).await });
    let (document, paths) = (cluster.path("echo.json"), json!({"/token": {"get": {"operationId": "token"}}}));
    let info = json!({"title": "Echo", "version": "1"});
    std::fs::write(&document, json!({"openapi": "3.1.0", "info": info, "paths": paths}).to_string()).unwrap();
    let add = [
        "upstream",
        "add",
        "echo",
        "--tenant",
        "acme",
        "--wait",
        "--url",
        &url,
        "--openapi",
        document.to_str().unwrap(),
    ];
    cluster.ctl(1, &[&add[..], &["--forward-header", "X-Team", "--identity-header"]].concat()).await;
    let shown = cluster.ctl(1, &["upstream", "show", "echo", "--tenant", "acme"]).await;
    assert_eq!(shown["forward_headers"], json!(["X-Team"]), "{shown}");

    let key = cluster.key("developer");
    let answer = cluster.client(2, &key).await.call_until_sealed("echo__token", json!({})).await;
    let [echoed, reversed]: [String; 2] = serde_json::from_str(answer.text().unwrap()).unwrap();
    assert!(echoed.ends_with(".[redacted]"), "{echoed}");
    let token: String = reversed.chars().rev().collect();
    // Any node has the keys.
    let keys = cluster.get(3, "/t/acme/upstreams/echo/jwks.json", None).await.text();
    let script = format!("{SCRIPTS}/verify_identity.py");
    let verify = async |audience| {
        peers::run("mcp-python", &[&script, &keys, &token, "urn:only1mcp:tenant:acme", audience]).await
    };
    let claims: Value = serde_json::from_str(&verify(&url).await.unwrap()).unwrap();
    let caller = cluster.try_ctl(1, &key, &["whoami"]).await.unwrap();
    assert_eq!((&claims["sub"], &claims["tenant"]), (&caller["principal"], &json!("acme")), "{caller}");
    assert_eq!(claims["exp"].as_u64().unwrap() - claims["iat"].as_u64().unwrap(), 300);
    assert!(verify("https://other.example/mcp").await.unwrap_err().contains("InvalidAudienceError"));

    // The token is no credential for the gateway.
    assert_eq!(
        Client::new(&format!("{}/t/acme/mcp", cluster.http_url(1)), &token).initialize().await.status,
        401
    );
    cluster.ctl(1, &[&add[..], &["--replace"]].concat()).await;
    assert_eq!(cluster.get(1, "/t/acme/upstreams/echo/jwks.json", None).await.status, 404);
}
