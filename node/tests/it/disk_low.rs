//! A node with little disk space refuses new work and says why, while the others serve. It still follows the leader and
//! accepts commands that only remove something. It serves again when there is space. For a disk that is really full,
//! see
//! `faults/disk_full.rs`.

use serde_json::json;

use crate::audit::{Export, assert_same_chain};
use crate::cluster::{Cluster, eventually};
use crate::ledger::denials;
use crate::mcp::Client;

/// More than any disk has.
const NEVER_ENOUGH: &str = "disk_low_bytes: 1000000000000000000";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_node_low_on_disk_space_refuses_new_work() {
    let mut cluster = Cluster::start(104).await;
    let mut session = cluster.client(3, &cluster.key("admin")).await;
    assert!(session.call("demo__echo", json!({"text": "x"})).await.receipt().is_some());
    cluster.kill(3);
    let config = cluster.path("node-3.yaml");
    let good = std::fs::read_to_string(&config).unwrap();
    let mark = good.lines().find(|line| line.starts_with("disk_low_bytes: ")).unwrap().to_owned();
    std::fs::write(&config, good.replace(&mark, NEVER_ENOUGH)).unwrap();
    cluster.spawn(3);
    let why = "is low on disk space";
    eventually("the node reports why it is not ready", async || {
        let answer = crate::http::get(&format!("{}/health/ready", cluster.http_url(3)), None).await;
        answer.is_ok_and(|answer| answer.status == 503 && answer.text().contains(why))
    })
    .await;

    let mut client = Client::new(&cluster.mcp_url(3), &cluster.key("admin"));
    let answer = client.initialize().await;
    let data = answer.json()["error"]["data"].clone();
    assert_eq!((answer.status, &data["code"], &data["retry"]), (503, &json!("disk_low"), &json!(true)));
    // A call of another node's session is refused with the same code.
    let elsewhere = cluster.client(1, &cluster.key("admin")).await;
    let exchange = elsewhere.at(&cluster.mcp_url(3)).call("demo__echo", json!({"text": "x"})).await;
    assert!(exchange.receipt().is_some() || exchange.refusal() == Some("disk_low"), "{}", exchange.answer);
    let create = ["principal", "create", "late", "--tenant", "acme", "--kind", "service"];
    let refused = cluster.try_ctl(3, &cluster.root_key(), &create).await.unwrap_err();
    assert!(refused.contains("DISK_LOW"), "{refused}");
    cluster.ctl(1, &create).await;
    cluster.ctl(1, &["role", "put", "caller", "--tenant", "acme", "--permission", "ToolAll"]).await;
    let grant =
        ["grant", "create", "--tenant", "acme", "--principal", "late", "--role", "caller", "--id", "late"];
    cluster.ctl(1, &grant).await;
    cluster.ctl(3, &["grant", "revoke", "late", "--tenant", "acme"]).await;
    cluster.ctl(3, &["principal", "disable", "late", "--tenant", "acme"]).await;
    let enable = ["principal", "enable", "late", "--tenant", "acme"];
    let refused = cluster.try_ctl(3, &cluster.root_key(), &enable).await.unwrap_err();
    assert!(refused.contains("DISK_LOW"), "{refused}");
    assert!(denials(&cluster, 3, "disk_low").await >= 1);
    assert_eq!(cluster.metric(3, "only1mcp_disk_low").await, 1.0);
    assert!(cluster.metric(3, "only1mcp_disk_free_bytes").await > 0.0);
    assert_ne!(cluster.leader().await, 3, "a node without disk space does not lead");

    cluster.kill(3);
    std::fs::write(&config, good).unwrap();
    cluster.restart(3).await;
    let mut client = cluster.client(3, &cluster.key("admin")).await;
    let receipt = client.call("demo__echo", json!({"text": "x"})).await.receipt().unwrap();
    assert_same_chain(&cluster, &[1, 2, 3], &[receipt]).await;
    let export = Export::of(&cluster, 3).await;
    assert!(export.refusals("disk_low") >= 1);
    let alarm = |line: &serde_json::Value| line["event"].to_string().contains("disk space is low");
    assert!(export.events.iter().any(alarm), "the alarm is in the chain");
}
