//! What the console reports of a revocation that a node cannot confirm.

use super::browser::Browser;
use crate::cluster::Cluster;

/// The console waits ten seconds, and with this staleness bound a stopped node is not fenced by then.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_revocation_that_a_node_missed_is_not_reported_as_enforced() {
    let mut cluster = Cluster::start_at(17_300, &[], &[]).await;
    cluster.ctl(1, &["cluster", "settings", "set", "--staleness-ms-max", "60000", "--wait"]).await;
    let created = cluster.ctl(1, &["key", "create", "--tenant", "acme", "--principal", "admin"]).await;
    let (id, key) = (created["id"].as_str().unwrap(), created["key"].as_str().unwrap());
    let mut browser = Browser::with_key(&cluster, &cluster.root_key()).await;
    assert_eq!(cluster.get(1, "/console/acme/keys", Some(key)).await.status, 200);
    let follower = if cluster.leader().await == 3 { 2 } else { 3 };
    cluster.kill(follower);

    let answer = browser.post(&format!("/console/acme/keys/{id}/revoke"), "return=keys", &[]).await;
    let html = answer.text();
    assert!(answer.status == 200 && html.contains("Not confirmed by every node"), "{html}");
    assert!(html.contains(&format!("Key {id} is revoked")), "{html}");
    assert_ne!(cluster.get(1, "/console/acme/keys", Some(key)).await.status, 200, "the key still works");
}
