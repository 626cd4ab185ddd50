//! A hybrid tenant's calls run on its nodes alone, and a physical tenant's in its own cluster. INVARIANT: P7

use serde_json::json;

use crate::cluster::{BINARY, Cluster, KEEP_PRIORITY, eventually};
use crate::http;
use crate::mcp::Client;

const ADMITTED: &str = "only1mcp_calls_total{outcome=\"success\"}";

async fn calls(cluster: &Cluster) -> [f64; 3] {
    [cluster.metric(1, ADMITTED).await, cluster.metric(2, ADMITTED).await, cluster.metric(3, ADMITTED).await]
}

async fn echo(client: &mut Client, tool: &str) {
    assert_eq!(client.call(tool, json!({"text": "hi"})).await.text(), Some("hi"));
}

/// The status and text of the answer to `initialize`.
async fn hello(url: &str, key: &str, header: (&str, &str)) -> (u16, String) {
    let params = json!({"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "t", "version": "1"}});
    let body = json!({"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": params}).to_string();
    let bearer = format!("Bearer {key}");
    let headers = [("authorization", &*bearer), ("content-type", "application/json"), header];
    let answer = http::send(hyper::Method::POST, url, &headers, body).await.unwrap();
    (answer.status, answer.text())
}

/// The nodes that have started a process of the tenant.
fn parents(cluster: &Cluster) -> Vec<usize> {
    let started = cluster.log("parents");
    (1..=3).filter(|node| started.lines().any(|pid| pid == cluster.pid(*node).to_string())).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_calls_run_where_the_tenant_says() {
    let (mut front, own) = tokio::join!(
        Cluster::start_at(14_600, &[], &[]),
        Cluster::start_at(14_700, &["--nodes", "1"], &[(KEEP_PRIORITY, "false")])
    );
    tenant_processes_have_the_lowest_priority(&own).await;
    physical(&front, &own).await;
    hybrid(&mut front).await;
}

/// The process does as little as possible, because the tests that run beside it leave it almost no CPU time.
async fn tenant_processes_have_the_lowest_priority(cluster: &Cluster) {
    let script = format!("exec cut -d ' ' -f 19,41 /proc/self/stat > {}", cluster.path("nice").display());
    let add = ["upstream", "add", "nice", "--tenant", "acme", "--sandbox", "disabled", "--warm", "--no-try"];
    cluster.ctl(1, &[&add[..], &["--command", "/bin/sh", "--arg=-c", "--arg", &script]].concat()).await;
    // Its nice value, and the number of `SCHED_IDLE`.
    eventually("the process gives way to the node", async || cluster.log("nice") == "19 5\n").await;
    cluster.ctl(1, &["upstream", "remove", "nice", "--tenant", "acme"]).await;
}

async fn hybrid(cluster: &mut Cluster) {
    let (acme, globex) = (cluster.key("admin"), cluster.file["tenants"][1]["keys"]["admin"].clone());
    let mut begun_before = cluster.client(1, &acme).await;
    cluster.ctl(1, &["tenant", "update", "acme", "--dedicated-node", "3", "--wait"]).await;
    let parents_file = cluster.path("parents");
    let script = format!("echo $PPID >> {}; exec {BINARY} demo --stdio", parents_file.display());
    let add = [
        "upstream",
        "add",
        "own",
        "--tenant",
        "acme",
        "--command",
        "/bin/sh",
        "--arg=-c",
        "--arg",
        &script,
        "--wait",
    ];
    std::fs::write(&parents_file, "").unwrap();
    let sandbox = ["--allow-read", BINARY, "--allow-write", parents_file.to_str().unwrap()];
    cluster.ctl(1, &[&add[..], &sandbox].concat()).await;
    for node in 1..=3 {
        let mut client = cluster.client(node, &acme).await;
        echo(&mut client, "own__echo").await;
        echo(&mut client.at(&cluster.mcp_url(1 + node % 3)), "demo__echo").await;
    }
    echo(&mut begun_before, "own__echo").await;
    assert_eq!((calls(cluster).await, parents(cluster)), ([0.0, 0.0, 7.0], vec![3]));
    let mut other = cluster.client(3, globex.as_str().unwrap()).await;
    echo(&mut other, "demo__echo").await;
    assert_eq!(calls(cluster).await[2], 7.0, "another tenant's call ran on the dedicated node");

    cluster.kill(3);
    let (status, text) = hello(&cluster.mcp_url(1), &acme, ("x-request-id", "1")).await;
    assert!(status == 503 && text.contains("tenant_unreachable"), "{status} {text}");
    let mut other = other.at(&cluster.mcp_url(1));
    other.call_until_sealed("demo__echo", json!({"text": "hi"})).await;
}

async fn physical(front: &Cluster, own: &Cluster) {
    let (url, key) = (front.mcp_url(2), own.key("developer"));
    let flags = ["--dedicated-cluster", &own.http_url(1), "--custom-domain", "acme.example", "--wait"];
    front.ctl(1, &[&["tenant", "update", "acme"], flags.as_slice()].concat()).await;
    own.ctl(1, &["tenant", "update", "acme", "--custom-domain", "acme.example", "--wait"]).await;
    let by_path = format!("{}/t/acme/mcp", front.http_url(2));
    let mut client = Client::new(&by_path, &key);
    assert_eq!(client.initialize().await.status, 200);
    echo(&mut client, "demo__echo").await;
    assert_eq!((calls(front).await, own.metric(1, ADMITTED).await), ([0.0; 3], 1.0));
    for header in [("x-only1mcp-tenant", "acme"), ("host", "acme.example")] {
        let (status, text) = hello(&url, &key, header).await;
        assert_eq!(status, 200, "{header:?}: {text}");
    }
    // This cluster's keys of the tenant open nothing any more.
    let (status, text) = hello(&url, &front.key("admin"), ("x-request-id", "1")).await;
    assert!(status == 421 && text.contains("tenant_elsewhere"), "{status} {text}");
    assert_eq!(hello(&by_path, &front.key("admin"), ("x-request-id", "1")).await.0, 401);

    own.ctl(1, &["tenant", "update", "acme", "--dedicated-cluster", &front.http_url(1), "--wait"]).await;
    assert_eq!(hello(&by_path, &key, ("x-request-id", "1")).await.0, 421, "two clusters lead to each other");
    own.signal(1, "KILL");
    eventually("its cluster is reported as unreachable", async || {
        hello(&by_path, &key, ("x-request-id", "1")).await.1.contains("tenant_unreachable")
    })
    .await;
    front.ctl(1, &["tenant", "update", "acme", "--isolation", "logical", "--wait"]).await;
}
