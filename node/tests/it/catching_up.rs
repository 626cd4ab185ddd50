//! A node lacks its segments and its derived files. Queries show progress, and return the usual result once the segments
//! have arrived.

use std::process::Stdio;

use hyper::Method;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};

use crate::cluster::{BINARY, Cluster, eventually};
use crate::http;
use crate::load::Load;

const SMALL: [(&str, &str); 1] = [("ONLY1MCP_TEST_SEGMENT_EVENTS", "16")];
/// `o1mcptot` and `o1mcpidx`.
const DERIVED_PREFIXES: [&str; 2] = ["6f316d6370746f74", "6f316d6370696478"];
const QUERIES: &[&[&str]] = &[
    &["audit", "query", "--tenant", "acme", "--to-index", "100"],
    &["traffic", "--tenant", "acme", "--by", "tool"],
    #[cfg(feature = "sql")]
    &["sql", "--tenant", "acme", "SELECT count(*) AS calls FROM calls"],
];

fn start(cluster: &Cluster, args: &[&str]) -> Child {
    Command::new(BINARY)
        .args(["ctl", "--output", "json"])
        .args(args)
        .env("ONLY1MCP_ENDPOINT", format!("https://127.0.0.1:{}", cluster.http_port(1) + 2))
        .env("ONLY1MCP_CA", cluster.path("pki/ca.pem"))
        .env("ONLY1MCP_KEY", cluster.root_key())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_queries_show_progress_until_the_node_has_caught_up() {
    let mut cluster = Cluster::start_in(63, &["--nodes", "1"], &SMALL).await;
    let load = Load::start(&cluster, &[1], 2).await;
    load.more(60).await;
    load.end().await;
    eventually("segments are closed", async || cluster.metric(1, "only1mcp_audit_segments").await > 8.0)
        .await;
    cluster.signal(1, "TERM");
    cluster.wait_ended(1).await;
    let (segments, mut moved) = (cluster.path("node-1/segments"), Vec::new());
    for file in std::fs::read_dir(&segments).unwrap() {
        let name = file.unwrap().file_name().into_string().unwrap();
        std::fs::rename(segments.join(&name), cluster.path(&name)).unwrap();
        moved.push(name);
    }
    moved.retain(|name| !DERIVED_PREFIXES.iter().any(|prefix| name.starts_with(prefix)));
    cluster.spawn_in(1, &SMALL);
    cluster.wait_ready(1).await;

    let mut running: Vec<Child> = QUERIES.iter().map(|args| start(&cluster, args)).collect();
    let hurried = [QUERIES[0], &["--timeout", "1s"]].concat();
    cluster.try_ctl(1, &cluster.root_key(), &hurried).await.unwrap_err();
    let (url, bearer) =
        (cluster.http_url(1) + "/console/system/audit/events/1", format!("Bearer {}", cluster.root_key()));
    let page = http::open(Method::GET, &url, &[("authorization", &bearer)], "").await.unwrap();
    for child in &mut running {
        let mut lines = BufReader::new(child.stderr.as_mut().unwrap()).lines();
        while !lines.next_line().await.unwrap().expect("no progress").starts_with("waiting for this node") {}
    }

    for name in moved {
        std::fs::rename(cluster.path(&name), segments.join(&name)).unwrap();
    }
    for (child, args) in running.into_iter().zip(QUERIES) {
        let output = child.wait_with_output().await.unwrap();
        assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
        assert_eq!(serde_json::from_slice::<Value>(&output.stdout).unwrap(), cluster.ctl(1, args).await);
    }
    let page = http::read(page).await.unwrap().text();
    let (notices, content) = page.rsplit_once("<!--progress-->").expect(&page);
    assert!(notices.contains("Waiting for this node to fetch its history: 0%"), "{notices}");
    assert!(content.contains("<title>Event 1 "), "{content}");
    eventually("the derived data is current", async || {
        cluster.ctl_text("cluster status").await.contains("derived data: current on every node")
    })
    .await;
}
