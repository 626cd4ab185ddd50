//! Tenants are provisioned on three nodes, and in a second cluster, with real hooks and a real mail server. What is done and
//! expected stands in `peers/provisioning.py`.

use tokio::process::Command;

use crate::cluster::{BINARY, Cluster, run};
use crate::peers::peer;

/// One node in the region `eu`, with a key file for tenants.
async fn own_cluster() -> Cluster {
    let mut cluster = Cluster::start_at(13_700, &["--nodes", "1"], &[]).await;
    cluster.keep_demo();
    cluster.signal(1, "TERM");
    let file = cluster.path("keys/tenants.json").to_str().unwrap().to_owned();
    let (made, output) = run(&["keys", "init", "--file", &file]).await;
    assert!(made, "{output}");
    cluster.wait_ended(1).await;
    let mut config: serde_norway::Value = serde_norway::from_str(&cluster.log("node-1.yaml")).unwrap();
    config["region"] = "eu".into();
    config["keys"]["tenants"] = file.into();
    std::fs::write(cluster.path("node-1.yaml"), serde_norway::to_string(&config).unwrap()).unwrap();
    cluster.restart(1).await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_tenants_are_provisioned_wholly_or_not_at_all() {
    let (shared, own) = tokio::join!(Cluster::start_at(13_600, &[], &[]), own_cluster());
    let mut script = Command::new(peer("identity-python"));
    script.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/provisioning.py")).arg(BINARY);
    for cluster in [&shared, &own] {
        script.arg(cluster.path("")).arg(cluster.http_port(0).to_string());
    }
    assert!(script.kill_on_drop(true).status().await.unwrap().success());
}
