//! The quota `max_connections` on a real cluster limits the open MCP sessions over all nodes. The permit of a session
//! that ends, or whose node restarts, can be used again.

use futures_util::future::join_all;
use serde_json::json;

use crate::audit::Export;
use crate::cluster::{Cluster, eventually};
use crate::ledger::denials;
use crate::mcp::Client;

const NODES: [usize; 3] = [1, 2, 3];
const SESSIONS: usize = 6;
const QUOTA: &str = "quota/connections";

/// Opens a session on a node. Returns the error's data if it is refused.
async fn open(cluster: &Cluster, node: usize) -> Result<Client, serde_json::Value> {
    let mut client = Client::new(&cluster.mcp_url(node), &cluster.key("admin"));
    let answer = client.initialize().await;
    match answer.status {
        200 => Ok(client),
        503 => Err(answer.json()["error"]["data"].clone()),
        status => panic!("initialize on node {node}: {status} {}", answer.text()),
    }
}

/// Opens a session, and retries while the node asks for a retry.
async fn open_in_time(cluster: &Cluster, node: usize) -> Client {
    let mut opened = None;
    eventually("a session is opened", async || {
        opened = open(cluster, node).await.ok();
        opened.is_some()
    })
    .await;
    opened.unwrap()
}

/// Each node waits for a permit before it refuses, so all are asked at the same time.
async fn refused_everywhere(cluster: &Cluster) {
    let answers = join_all(NODES.map(|node| open(cluster, node))).await;
    for (node, answer) in NODES.into_iter().zip(answers) {
        let Err(data) = answer else { panic!("one more session on node {node}") };
        assert_eq!(
            (&data["code"], &data["limit"], &data["retry"]),
            (&json!("connections_exceeded"), &json!(QUOTA), &json!(true))
        );
        assert!(data.get("resets_at_ms").is_none(), "there is no period to wait for: {data}");
    }
}

async fn lent(cluster: &Cluster, asked: usize, node: usize) -> String {
    let shown = cluster.ctl(asked, &["budget", "show", QUOTA, "--tenant", "acme"]).await;
    let lent = shown[0]["lent"].as_array().cloned().unwrap_or_default();
    let of_node = lent.iter().find(|lent| lent["node"] == node);
    of_node.map_or("0".to_owned(), |lent| lent["outstanding"].as_str().unwrap().to_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_open_sessions_never_exceed_the_tenants_quota() {
    let mut cluster = Cluster::start(101).await;
    let most = format!("max_connections={SESSIONS}");
    cluster.ctl(1, &["tenant", "update", "acme", "--quota", &most, "--wait"]).await;
    let mut sessions = Vec::new();
    for number in 0..SESSIONS {
        let node = number % NODES.len() + 1;
        sessions.push((node, open_in_time(&cluster, node).await));
    }
    refused_everywhere(&cluster).await;
    for node in NODES {
        assert!(denials(&cluster, node, "connections_exceeded").await >= 1);
    }
    // The next session may be opened on another node.
    let (_, ended) = sessions.remove(0);
    assert_eq!(ended.delete().await.status, 204);
    sessions.push((2, open_in_time(&cluster, 2).await));
    refused_everywhere(&cluster).await;
    for (_, session) in &mut sessions {
        assert!(session.call("demo__echo", json!({"text": "still here"})).await.receipt().is_some());
    }

    // A session ends when its home node dies. The node's permits return when it restarts.
    let victim = 3;
    let lost = sessions.iter().filter(|(node, _)| *node == victim).count();
    assert_eq!(lent(&cluster, 1, victim).await, lost.to_string());
    cluster.kill(victim);
    cluster.restart(victim).await;
    sessions.retain(|(node, _)| *node != victim);
    eventually("nothing is lent to the node any more", async || lent(&cluster, 1, victim).await == "0").await;
    for node in [1, victim] {
        sessions.push((node, open_in_time(&cluster, node).await));
    }
    assert_eq!(sessions.len(), SESSIONS);
    refused_everywhere(&cluster).await;
    for (_, session) in &mut sessions {
        assert!(session.call("demo__echo", json!({"text": "still here"})).await.receipt().is_some());
    }
    assert!(Export::of(&cluster, 1).await.refusals("connections_exceeded") >= 9);
    let shown = cluster.ctl(1, &["budget", "show", QUOTA, "--tenant", "acme"]).await;
    assert_eq!(shown[0]["posted"], "0", "permits are never spent: {shown}");
}
