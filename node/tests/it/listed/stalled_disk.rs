//! A leader whose syncs hang steps aside, says why, and recovers.

use std::os::unix::fs::{PermissionsExt as _, symlink};

use serde_json::json;

use super::formed;
use super::site::Site;
use crate::cluster::{BINARY, Cluster, eventually};
use crate::http;
use crate::mcp::Client;

const BASE_PORT: usize = 13_900;

/// Builds the library that holds syncs while the symbolic link `link` exists, and returns its path.
fn build_library(link: &str) -> String {
    crate::preload::build_library(include_str!("stalled_disk.c"), link)
}

fn preload_library(site: &mut Site) {
    let library = build_library(&site.file("stall"));
    site.program = site.file("preloaded");
    // Rows are written whenever a segment is full.
    let script =
        format!("#!/bin/sh\nLD_PRELOAD='{library}' ONLY1MCP_TEST_SEGMENT_EVENTS=2 exec '{BINARY}' \"$@\"\n");
    std::fs::write(&site.program, script).unwrap();
    std::fs::set_permissions(&site.program, std::fs::Permissions::from_mode(0o700)).unwrap();
}

async fn leader(site: &Site, ids: [u64; 3], asked: usize) -> Option<usize> {
    let status = site.ctl(asked, &["cluster", "status"]).await.ok()?;
    (1..=3).find(|node| status["leader"] == ids[node - 1])
}

/// Causes audit events, which pass through every store.
async fn fail_authentication(node: usize) {
    let url = format!("http://127.0.0.1:{}/mcp", BASE_PORT + 10 * node);
    loop {
        let _ = http::get(&url, Some("wrong")).await;
        tokio::time::sleep(std::time::Duration::from_millis(250)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_leader_steps_aside_while_any_store_stalls() {
    let mut site = Site::new(BASE_PORT, false).await;
    preload_library(&mut site);
    let (site, ids) = formed(site).await;
    for (directory, store) in [("log", "Raft log"), ("journal", "journal"), ("state", "rows")] {
        let stalled = leader(&site, ids, 1).await.unwrap();
        let other = stalled % 3 + 1;
        symlink(format!("disk-{stalled}/data/{directory}"), site.path("stall")).unwrap();
        let activity = tokio::spawn(fail_authentication(stalled));
        site.waits(stalled, &format!("has a stalled disk: writes to its {store}")).await;
        activity.abort();
        eventually("another node leads", async || {
            leader(&site, ids, other).await.is_some_and(|node| node != stalled)
        })
        .await;
        site.ctl(other, &["tenant", "create", directory]).await.unwrap();
        std::fs::remove_file(site.path("stall")).unwrap();
        assert_eq!(site.whole().await, ids);
        site.ctl(stalled, &["tenant", "show", directory]).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_stalled_node_refuses_new_calls_and_sessions() {
    let mut cluster = Cluster::start_at(18_600, &[], &[]).await;
    let (link, key) = (cluster.path("stall"), cluster.key("admin"));
    cluster.kill(3);
    cluster.spawn_in(3, &[("LD_PRELOAD", &build_library(link.to_str().unwrap()))]);
    cluster.wait_ready(3).await;
    let mut session = cluster.client(3, &key).await;
    session.call_until_sealed("demo__echo", json!({"text": "x"})).await;
    symlink("node-3/", &link).unwrap();
    eventually("the stall is known", async || {
        cluster.get(3, "/mcp", Some("wrong")).await;
        cluster.get(3, "/health/ready", None).await.text().contains("has a stalled disk")
    })
    .await;

    let call = session.call("demo__echo", json!({"text": "x"})).await;
    assert_eq!(call.refusal(), Some("audit_unavailable"), "{}", call.answer);
    assert!(call.answer.to_string().contains("its disk is stalled"), "{}", call.answer);
    let opened = Client::new(&cluster.mcp_url(3), &key).initialize().await;
    let data = opened.json()["error"]["data"].clone();
    assert_eq!(
        (opened.status, &data["code"], &data["retry"]),
        (503, &json!("audit_unavailable"), &json!(true))
    );

    std::fs::remove_file(link).unwrap();
    cluster.wait_ready(3).await;
    session.call_until_sealed("demo__echo", json!({"text": "x"})).await;
}
