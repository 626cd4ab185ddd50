//! What a stdio server first saves while it ends is found through every node.

use serde_json::Value;

use super::homes::{SCRIPT, add_person, ask, ctl, node_of, say};
use crate::cluster::{Cluster, eventually};
use crate::mcp::Client;
use crate::peers::python;

/// Returns a new person's key, their session at `node`, and the node whose process has not saved `note` yet.
async fn remember(cluster: &Cluster, node: usize, person: &str, note: &str) -> (String, Client, usize) {
    let key = add_person(cluster, person).await;
    let mut client = cluster.client(node, &key).await;
    say(&mut client, "notes__remember", note).await;
    let host = node_of(&say(&mut client, "notes__home", "").await);
    (key, client, host)
}

async fn claimed_homes(cluster: &Cluster, node: usize) -> u64 {
    let shown = ctl(cluster, node, "upstream show notes").await;
    shown["sandbox"]["homes_by_node"].as_object().unwrap().values().filter_map(Value::as_u64).sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_stdio_servers_save_however_they_end() {
    let mut cluster = Cluster::start_at(19_900, &[], &[]).await;
    cluster.keep_demo();
    cluster.ctl(1, &["tenant", "create", "fresh"]).await;
    // A launcher that dies of SIGTERM, and does not pass it on.
    let launch = "import subprocess, sys; subprocess.call([sys.executable, sys.argv[1]])";
    let python = python("mcp-python").display().to_string();
    let launcher = ["--command", &python, "--arg=-c", "--arg", launch, "--arg", SCRIPT];
    let add = ["upstream", "add", "notes", "--tenant", "fresh", "--no-try", "--wait"];
    cluster.ctl(1, &[add.as_slice(), &launcher].concat()).await;

    next_session_finds_the_note(&cluster).await;
    changed_upstream_finds_the_note(&cluster).await;
    stopped_node_claims_the_note(&mut cluster).await;
    note_outlasts_a_stop_of_all_nodes(&mut cluster).await;
}

async fn next_session_finds_the_note(cluster: &Cluster) {
    let key = add_person(cluster, "ann").await;
    for (node, note) in [(1, "on SIGTERM"), (2, "second"), (3, "third")] {
        let mut client = cluster.client(node, &key).await;
        say(&mut client, "notes__remember", note).await;
        client.delete().await;
        assert_eq!(ask(cluster, node % 3 + 1, &key, "notes__recall", "").await, note);
    }
}

async fn changed_upstream_finds_the_note(cluster: &Cluster) {
    let key = add_person(cluster, "bob").await;
    for node in 1..=3 {
        let (mut client, note) = (cluster.client(node, &key).await, format!("through {node}"));
        say(&mut client, "notes__remember", &note).await;
        ctl(cluster, node, &format!("upstream sandbox notes --allow-connect 543{node} --wait")).await;
        assert_eq!(say(&mut client, "notes__recall", "").await, note);
        client.delete().await;
    }
}

async fn stopped_node_claims_the_note(cluster: &mut Cluster) {
    let (key, _client, host) = remember(cluster, 1, "cy", "on SIGTERM").await;
    let other = host % 3 + 1;
    cluster.signal(host, "TERM");
    eventually("the node drains", async || !cluster.is_ready(host).await).await;
    let refused = cluster.client(other, &key).await.call("notes__recall", serde_json::json!({})).await;
    assert_ne!(refused.text(), Some("nothing"), "another node has started with an empty directory");
    cluster.wait_ended(host).await;
    eventually("the directory is claimed", async || claimed_homes(cluster, other).await == 3).await;
    cluster.restart(host).await;
    assert_eq!(ask(cluster, other, &key, "notes__recall", "").await, "on SIGTERM");
}

/// As with Ctrl-C in `dev`, no quorum is left when the server has saved.
async fn note_outlasts_a_stop_of_all_nodes(cluster: &mut Cluster) {
    let (key, _client, host) = remember(cluster, 1, "dee", "on SIGTERM").await;
    (1..=3).for_each(|node| cluster.signal(node, "TERM"));
    for node in 1..=3 {
        cluster.wait_ended(node).await;
    }
    (1..=3).for_each(|node| cluster.spawn(node));
    for node in 1..=3 {
        cluster.wait_ready(node).await;
    }
    eventually("the directory is claimed", async || claimed_homes(cluster, host).await == 4).await;
    assert_eq!(ask(cluster, host % 3 + 1, &key, "notes__recall", "").await, "on SIGTERM");
}
