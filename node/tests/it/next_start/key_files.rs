//! Nodes start with the copy of their key file that was made before their first start.

use serde_json::Value;

use super::{BASE_PORT, doctor_says, file};
use crate::cluster::{Cluster, eventually, run};
use crate::runbooks::documented;

/// Leaves only the key that `keys init` made.
fn put_back_first_copy(cluster: &Cluster, number: usize) {
    let name = format!("keys/node-{number}.json");
    let mut content: Value = serde_json::from_str(&cluster.log(&name)).unwrap();
    content["keys"].as_array_mut().unwrap().truncate(1);
    std::fs::write(cluster.path(&name), content.to_string()).unwrap();
}

async fn restart_with_first_copy(cluster: &mut Cluster, number: usize) {
    cluster.kill(number);
    put_back_first_copy(cluster, number);
    cluster.restart(number).await;
}

async fn create(cluster: &Cluster, id: &str) {
    let args = ["principal", "create", id, "--display-name", "A Name", "--tenant", "acme"];
    eventually(id, async || cluster.try_ctl(1, &cluster.root_key(), &args).await.is_ok()).await;
}

async fn is_readable(cluster: &Cluster, number: usize) -> bool {
    cluster.ctl(number, &["principal", "show", "ann", "--tenant", "acme"]).await["display_name"] == "A Name"
}

/// Stops the first node, and runs a command of the manual for it.
async fn follow_manual(cluster: &mut Cluster, command: &str) -> (bool, String) {
    cluster.kill(1);
    let args = documented("security/encryption-at-rest.md", "Restore a key file", command);
    let args =
        Vec::from_iter(args.into_iter().map(|arg| if arg.contains('.') { file(cluster, &arg) } else { arg }));
    run(&Vec::from_iter(args.iter().map(String::as_str))).await
}

#[tokio::test]
async fn extended_personal_data_returns_from_a_member_or_the_key_table() {
    let mut cluster = Cluster::start_at(BASE_PORT + 300, &[], &[]).await;
    create(&cluster, "ann").await;
    let [private, public, table] =
        ["recovery.pem", "public.pem", "key-table.json"].map(|name| file(&cluster, name));
    assert!(run(&["keys", "recovery-init", "--private", &private, "--public", &public]).await.0);
    cluster.ctl(1, &["backup", "keys", "--to", &table, "--recovery", &public]).await;
    restart_with_first_copy(&mut cluster, 3).await;
    eventually("a member sends the key", async || is_readable(&cluster, 3).await).await;

    (1..=3).for_each(|number| cluster.kill(number));
    for number in 1..=3 {
        put_back_first_copy(&cluster, number);
        cluster.spawn(number);
    }
    cluster.wait_ready(1).await;
    assert!(doctor_says(&cluster, "GenerationLocked").await && !is_readable(&cluster, 1).await);
    let (done, output) = follow_manual(&mut cluster, "restore-generation").await;
    assert!(done, "{output}");
    cluster.restart(1).await;
    eventually("the key spreads", async || is_readable(&cluster, 2).await).await;

    cluster.ctl(1, &["subject", "erase", "ann", "--tenant", "acme"]).await;
    cluster.ctl(1, &["erasure", "renew"]).await;
    eventually("the erasure is final", async || {
        let shown = cluster.ctl(1, &["subject", "show", "ann", "--tenant", "acme"]).await;
        shown["unrecoverable_since"].as_str().is_some_and(|since| !since.is_empty())
    })
    .await;
    let (done, output) = follow_manual(&mut cluster, "restore-generation").await;
    assert!(!done && output.contains("KEY_TABLE_MISMATCH"), "{output}");
}

#[tokio::test]
async fn extended_single_node_serves_and_gives_up_personal_data_only_on_request() {
    let mut cluster = Cluster::start_at(BASE_PORT + 400, &["--nodes", "1"], &[]).await;
    cluster.keep_demo();
    create(&cluster, "ann").await;
    put_back_first_copy(&cluster, 1);
    eventually("stored from memory", async || cluster.log("node-1.log").contains("key file was replaced"))
        .await;
    let newer = cluster.log("keys/node-1.json");
    restart_with_first_copy(&mut cluster, 1).await;
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    assert!(client.call("demo__echo", serde_json::json!({"text": "x"})).await.receipt().is_some());
    cluster.ctl(1, &["erasure", "renew"]).await;
    assert!(doctor_says(&cluster, "GenerationLocked").await);
    std::fs::write(cluster.path("keys/node-1.json"), newer).unwrap();
    eventually("the renewal completes", async || cluster.log("node-1.log").contains("GENERATION_DESTROYED"))
        .await;
    assert!(is_readable(&cluster, 1).await);

    restart_with_first_copy(&mut cluster, 1).await;
    let (done, output) = follow_manual(&mut cluster, "discard-generations").await;
    assert!(done, "{output}");
    cluster.restart(1).await;
    cluster.ctl(1, &["erasure", "renew"]).await;
    create(&cluster, "bob").await;
    assert!(!doctor_says(&cluster, "GenerationLocked").await && !is_readable(&cluster, 1).await);
}

#[tokio::test]
async fn extended_key_table_restores_the_generation_after_recovery() {
    let mut cluster = Cluster::start_at(BASE_PORT + 450, &["--nodes", "1"], &[]).await;
    create(&cluster, "ann").await;
    let [private, public, table, config, keys] =
        ["recovery.pem", "public.pem", "key-table.json", "node-1.yaml", "keys/node-1.json"]
            .map(|name| file(&cluster, name));
    assert!(run(&["keys", "recovery-init", "--private", &private, "--public", &public]).await.0);
    let save = ["backup", "keys", "--to", &table, "--recovery", &public];
    cluster.ctl(1, &save).await;
    let outdated = cluster.log("key-table.json");
    cluster.ctl(1, &["erasure", "renew"]).await;
    eventually("the renewal completes", async || cluster.log("node-1.log").contains("GENERATION_DESTROYED"))
        .await;
    cluster.ctl(1, &save).await;
    let current = cluster.log("key-table.json");
    let with_recovery =
        cluster.log("node-1.yaml").replace("keys:\n", &format!("keys:\n  recovery: {public}\n"));
    std::fs::write(&config, with_recovery).unwrap();
    cluster.kill(1);
    cluster.restart(1).await;
    assert!(is_readable(&cluster, 1).await);
    cluster.end(1).await;

    std::fs::remove_file(&keys).unwrap();
    assert!(run(&["keys", "init", "--file", &keys]).await.0);
    assert!(run(&["keys", "recover", "--config", &config, "--private", &private]).await.0);
    let ring = cluster.log("node-1/key-ring");
    for (content, is_current) in [(outdated, false), (current, true)] {
        std::fs::write(&table, content).unwrap();
        let (done, output) = run(&[
            "keys",
            "restore-generation",
            "--config",
            &config,
            "--key-table",
            &table,
            "--private",
            &private,
        ])
        .await;
        assert_eq!((done, cluster.log("node-1/key-ring") != ring), (is_current, is_current), "{output}");
    }
    cluster.restart(1).await;
    assert!(is_readable(&cluster, 1).await);
}
