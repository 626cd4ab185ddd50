//! Stops as an administrator makes them with `ctl` (P12).

use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::mcp::Client;

async fn as_admin(cluster: &Cluster, line: &str) -> Value {
    let args: Vec<&str> = line.split(' ').chain(["--tenant", "acme", "--wait"]).collect();
    cluster.try_ctl(1, &cluster.key("admin"), &args).await.unwrap()
}

async fn key_of(cluster: &Cluster, by: &str, owner: &str, more: &[&str]) -> String {
    let args = [&["key", "create", "--principal", owner, "--wait"], more].concat();
    cluster.try_ctl(1, by, &args).await.unwrap()["key"].as_str().unwrap().to_owned()
}

fn id(key: &str) -> &str {
    key.split('_').nth(1).unwrap()
}

pub async fn offboarding_ends_keys_issued_to_people_and_lists_those_of_services(cluster: &Cluster) {
    as_admin(cluster, "role set stop-desk --permission UserModify").await;
    for principal in ["stop-lead", "stop-ann", "stop-build --kind service"] {
        as_admin(cluster, &format!("principal create {principal}")).await;
    }
    as_admin(cluster, "grant create --principal stop-lead --role stop-desk").await;
    let admin = cluster.key("admin");
    let lead = key_of(cluster, &admin, "stop-lead", &[]).await;
    let keys = [
        key_of(cluster, &lead, "stop-ann", &[]).await,
        key_of(cluster, &lead, "stop-build", &[]).await,
        key_of(cluster, &admin, "stop-ann", &[]).await,
        lead,
    ];
    let done = cluster.try_ctl(1, &admin, &["principal", "offboard", "stop-lead"]).await.unwrap();
    assert!(!done["warnings"].to_string().contains(id(&keys[0])), "{done}");
    assert_eq!(done["issued_keys"], json!([id(&keys[1])]), "{done}");
    for (key, status) in keys.iter().zip([401, 200, 200, 401]) {
        assert_eq!(Client::new(&cluster.mcp_url(2), key).initialize().await.status, status, "{}", id(key));
    }
}

pub async fn end_date_binds_the_successors_of_a_key(cluster: &Cluster) {
    let key = key_of(cluster, &cluster.key("admin"), "viewer", &["--ttl", "2099-01-01"]).await;
    let rotated = cluster.try_ctl(1, &key, &["key", "rotate", id(&key), "--wait"]).await.unwrap();
    let keys = cluster.ctl(1, &["key", "list", "--tenant", "acme", "--principal", "viewer"]).await;
    let find = |id: &str| keys.as_array().unwrap().iter().find(|one| one["id"] == id).unwrap();
    let (old, new) = (find(id(&key)), find(rotated["id"].as_str().unwrap()));
    assert!(old["expires_at"].is_string(), "{old}");
    assert_eq!([&new["expires_at"], &new["renewable_until"]], [&old["expires_at"]; 2]);
}

pub async fn refused_call_does_not_run_under_a_standing_approval(cluster: &Cluster) {
    as_admin(cluster, "restriction set stop-risky --tools demo__echo --everyone --require-approval").await;
    let mut client = cluster.client(2, &cluster.key("developer")).await;
    let mut call = async |text: &str| client.call("demo__echo", json!({"text": text})).await;
    for (text, decision) in [("drop", "refuse"), ("count", "approve --standing 1h")] {
        let parked = call(text).await.answer;
        let request = parked["error"]["data"]["approval"]["id"].as_str().unwrap();
        as_admin(cluster, &format!("approval {decision} {request} --reason reviewed")).await;
    }
    assert_eq!(call("count again").await.text(), Some("count again"));
    assert_eq!(call("drop").await.refusal(), Some("approval_refused"));
    as_admin(cluster, "restriction delete stop-risky").await;
    assert_eq!(call("drop").await.refusal(), Some("approval_refused"));
}
