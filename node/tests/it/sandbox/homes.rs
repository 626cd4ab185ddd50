//! A new stdio upstream keeps people apart, and each finds their data through every node.

use std::path::Path;

use serde_json::{Value, json};
use tokio::io::AsyncWriteExt as _;

use crate::cluster::{Cluster, eventually};
use crate::mcp::{Client, VERSION};
use crate::peers::python;
use crate::steps::{Steps, step};

pub(super) const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/mcp/notes.py");

/// Runs `ctl` in the tenant of these tests.
pub(super) async fn ctl(cluster: &Cluster, node: usize, line: &str) -> Value {
    cluster.ctl(node, &line.split(' ').chain(["--tenant", "fresh"]).collect::<Vec<_>>()).await
}

async fn add_upstream(cluster: &Cluster, id: &str, options: &str) {
    let python = python("mcp-python").display().to_string();
    ctl(cluster, 1, &format!("upstream add {id} --command {python} --arg {SCRIPT} --no-try --wait{options}"))
        .await;
}

/// Returns the key of a new person.
pub(super) async fn add_person(cluster: &Cluster, id: &str) -> String {
    ctl(cluster, 1, &format!("principal create {id}")).await;
    ctl(cluster, 1, &format!("grant create --principal {id} --role developer")).await;
    ctl(cluster, 1, &format!("key create --principal {id} --wait")).await["key"].as_str().unwrap().to_owned()
}

pub(super) async fn say(client: &mut Client, tool: &str, text: &str) -> String {
    let exchange = client.call_until_sealed(tool, json!({"text": text})).await;
    exchange.text().unwrap_or_else(|| panic!("{tool}: {}", exchange.answer)).to_owned()
}

/// Calls a tool in a session of its own.
pub(super) async fn ask(cluster: &Cluster, node: usize, key: &str, tool: &str, text: &str) -> String {
    let mut client = cluster.client(node, key).await;
    let answer = say(&mut client, tool, text).await;
    client.delete().await;
    answer
}

/// Returns the number of the node on which a home directory is.
pub(super) fn node_of(home: &str) -> usize {
    (1..=3).find(|node| home.contains(&format!("node-{node}-sandbox"))).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_stdio_servers_keep_people_apart() {
    let mut cluster = Cluster::start_at(19_800, &[], &[]).await;
    let created = cluster.ctl(1, &["tenant", "create", "fresh"]).await;
    let quotas = created["quotas"].as_object().unwrap();
    assert!(quotas.values().all(|quota| quota == "unlimited"), "{created}");
    add_upstream(&cluster, "notes", "").await;
    let (ann, bob) = (add_person(&cluster, "ann").await, add_person(&cluster, "bob").await);
    let mut steps = Steps::default();
    step!(steps, data_is_private_and_found_through_every_node(&cluster, &ann, &bob));
    step!(steps, each_client_has_its_own_process(&cluster, &ann));
    step!(steps, sharing_and_roots_are_choices(&cluster, &ann, &bob));
    step!(steps, data_that_is_saved_after_the_answer_is_recorded(&cluster, &ann));
    step!(steps, data_ends_with_the_person(&cluster));
    step!(steps, lost_data_is_an_error_until_it_is_reset(&cluster, &bob));
    drop(steps);
    only_people_with_data_need_their_node(&mut cluster, &ann).await;
    draining_node_waits_for_the_call_after_a_handshake(&mut cluster, &bob).await;
}

async fn data_is_private_and_found_through_every_node(cluster: &Cluster, ann: &str, bob: &str) {
    // Such a message reaches the other node in many pieces.
    let long = "x".repeat(3 << 20);
    for node in 1..=3 {
        assert!(ask(cluster, node, ann, "notes__store", &long).await == long, "through node {node}");
    }
    ask(cluster, 1, ann, "notes__store", "of ann").await;
    for node in 1..=3 {
        for (key, note, is_listed) in [(ann, "of ann", true), (bob, "nothing", false)] {
            let mut client = cluster.client(node, key).await;
            let resources = client.request("resources/list", json!({})).await.answer.to_string();
            assert_eq!(resources.contains("of ann"), is_listed, "{resources}");
            assert_eq!(say(&mut client, "notes__recall", "").await, note);
            client.delete().await;
        }
    }
    let home = ask(cluster, 1, ann, "notes__home", "").await;
    assert_eq!(ask(cluster, 1, ann, "notes__read", &format!("{home}/note")).await, "of ann");
    assert_eq!(ask(cluster, 1, bob, "notes__read", &format!("{home}/note")).await, "PermissionError");
}

async fn each_client_has_its_own_process(cluster: &Cluster, ann: &str) {
    let (mut first, mut second) = (cluster.client(1, ann).await, cluster.client(1, ann).await);
    assert_ne!(say(&mut first, "notes__pid", "").await, say(&mut second, "notes__pid", "").await);
    let meta = json!({"io.modelcontextprotocol/protocolVersion": "2026-07-28", "io.modelcontextprotocol/clientCapabilities": {}});
    let discover = json!({"jsonrpc": "2.0", "id": 1, "method": "server/discover", "params": {"_meta": meta}});
    let bearer = first.bearer();
    let headers = [
        ("authorization", bearer.as_str()),
        ("content-type", "application/json"),
        ("accept", "application/json"),
        ("mcp-protocol-version", "2026-07-28"),
        ("mcp-method", "server/discover"),
    ];
    let answer =
        crate::http::send(hyper::Method::POST, &first.url, &headers, discover.to_string()).await.unwrap();
    assert_eq!(answer.status, 400, "a client that can have a session must fall back to one");
}

async fn sharing_and_roots_are_choices(cluster: &Cluster, ann: &str, bob: &str) {
    add_upstream(cluster, "team", " --home shared --pass-roots").await;
    ask(cluster, 1, ann, "team__store", "for all").await;
    for node in 1..=3 {
        assert_eq!(ask(cluster, node, bob, "team__recall", "").await, "for all");
    }
    let mut client = Client::new(&cluster.mcp_url(1), ann);
    let capabilities = json!({"roots": {}, "sampling": {}});
    let params =
        json!({"protocolVersion": VERSION, "capabilities": capabilities, "clientInfo": {"name": "test"}});
    let initialize = json!({"jsonrpc": "2.0", "id": 0, "method": "initialize", "params": params});
    let answer = client.post(&initialize.to_string()).await.unwrap();
    client.session = Some(answer.headers["mcp-session-id"].to_str().unwrap().to_owned());
    assert_eq!(say(&mut client, "notes__capabilities", "").await, "sampling");
    assert!(say(&mut client, "team__capabilities", "").await.contains("roots"));
}

async fn data_that_is_saved_after_the_answer_is_recorded(cluster: &Cluster, ann: &str) {
    add_upstream(cluster, "lazy", "").await;
    let mut client = cluster.client(1, ann).await;
    say(&mut client, "lazy__defer", "later").await;
    eventually("the directory has a node while its session is idle", async || {
        let shown = ctl(cluster, 1, "upstream show lazy").await;
        shown["sandbox"]["homes_by_node"].as_object().is_some_and(|nodes| !nodes.is_empty())
    })
    .await;
}

async fn data_ends_with_the_person(cluster: &Cluster) {
    let key = add_person(cluster, "cy").await;
    ask(cluster, 1, &key, "notes__store", "of cy").await;
    let home = ask(cluster, 1, &key, "notes__home", "").await;
    ctl(cluster, 1, "principal delete cy --wait").await;
    assert_eq!(ask(cluster, 2, &add_person(cluster, "cy").await, "notes__recall", "").await, "nothing");
    eventually("the directory is deleted", async || !Path::new(&home).exists()).await;
}

async fn lost_data_is_an_error_until_it_is_reset(cluster: &Cluster, bob: &str) {
    ask(cluster, 1, bob, "notes__store", "of bob").await;
    std::fs::remove_dir_all(ask(cluster, 1, bob, "notes__home", "").await).unwrap();
    let refused = cluster.client(2, bob).await.call("notes__recall", json!({})).await;
    assert_eq!(refused.refusal(), Some("upstream_home_lost"), "{}", refused.answer);
    ctl(cluster, 1, "upstream reset notes --principal bob --wait").await;
    assert_eq!(ask(cluster, 2, bob, "notes__recall", "").await, "nothing");
}

async fn only_people_with_data_need_their_node(cluster: &mut Cluster, ann: &str) {
    let lost = node_of(&ask(cluster, 1, ann, "notes__home", "").await);
    let other = lost % 3 + 1;
    let mut neighbor = None;
    for number in 0..40 {
        let key = add_person(cluster, &format!("person-{number}")).await;
        if node_of(&ask(cluster, 1, &key, "notes__home", "").await) == lost {
            neighbor = Some(key);
            break;
        }
    }
    let neighbor = neighbor.unwrap();
    process_without_data_leaves_a_draining_node(cluster, (lost, other), ann, &neighbor).await;
    killed_node_fails_the_calls_of_its_processes(cluster, (lost, other), ann).await;
    assert_eq!(ask(cluster, other, &neighbor, "notes__recall", "").await, "nothing");
    let refused = cluster.client(other, ann).await.call("notes__recall", json!({})).await;
    assert_eq!(refused.refusal(), Some("upstream_home_unavailable"), "{}", refused.answer);
    let shown = ctl(cluster, other, "upstream show notes").await;
    assert_eq!(shown["sandbox"]["homes_by_node"], json!({format!("node-{lost}"): 1}));
    cluster.restart(lost).await;
    assert_eq!(ask(cluster, other, ann, "notes__recall", "").await, "of ann");
}

/// Otherwise the shutdown ends a call that arrives just before it.
async fn process_without_data_leaves_a_draining_node(
    cluster: &mut Cluster,
    (draining, other): (usize, usize),
    ann: &str,
    neighbor: &str,
) {
    cluster.restart_with_edit(draining, "shutdown_ms: 3000", "shutdown_ms: 60000").await;
    let pipe = ask(cluster, other, ann, "notes__home", "").await + "/pipe";
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let (mut reader, mut client) = (cluster.client(other, ann).await, cluster.client(other, neighbor).await);
    assert_eq!(node_of(&say(&mut client, "notes__home", "").await), draining);
    let moves = async {
        // This returns once the reader's call runs, which keeps the node draining.
        let mut writer = tokio::fs::File::options().write(true).open(&pipe).await.unwrap();
        cluster.signal(draining, "TERM");
        eventually("the process has moved", async || {
            node_of(&say(&mut client, "notes__home", "").await) != draining
        })
        .await;
        writer.write_all(b"still running").await.unwrap();
        writer.flush().await.unwrap();
    };
    assert_eq!(tokio::join!(say(&mut reader, "notes__read", &pipe), moves).0, "still running");
    cluster.wait_ended(draining).await;
    cluster.restart(draining).await;
}

/// The caller gets the same error as when the session's own node is killed.
async fn killed_node_fails_the_calls_of_its_processes(
    cluster: &mut Cluster,
    (lost, other): (usize, usize),
    ann: &str,
) {
    let mut client = cluster.client(other, ann).await;
    let pipe = say(&mut client, "notes__home", "").await + "/unwritten";
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let kills = async {
        // This returns once the call runs. The call cannot end while the pipe is open.
        let writer = tokio::fs::File::options().write(true).open(&pipe).await.unwrap();
        cluster.kill(lost);
        writer
    };
    let (failed, _writer) = tokio::join!(client.call("notes__read", json!({"text": pipe})), kills);
    assert_eq!(failed.refusal(), Some("node_lost"), "{}", failed.answer);
}

async fn draining_node_waits_for_the_call_after_a_handshake(cluster: &mut Cluster, bob: &str) {
    add_upstream(cluster, "slow", " --env START_SECONDS=2").await;
    let draining = node_of(&ask(cluster, 1, bob, "slow__home", "").await);
    cluster.restart_with_edit(draining, "shutdown_ms: ", "shutdown_ms: 1").await;
    let mut client = cluster.client(draining % 3 + 1, bob).await;
    let stops = async {
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        cluster.signal(draining, "TERM");
    };
    assert_eq!(tokio::join!(say(&mut client, "slow__recall", ""), stops).0, "nothing");
}
