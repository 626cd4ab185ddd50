//! P6: the procedures of the manual's page on damaged voters, on encrypted nodes.

use serde_json::Value;

use crate::cluster::{Cluster, eventually, run};
use crate::runbooks::documented;
use crate::torn_files::records_end;

const PAGE: &str = "operations/nodes.md";

/// Runs a command of the manual for the node `number`, with JSON output.
async fn run_for(cluster: &Cluster, number: usize, args: &[String]) -> (bool, String) {
    let localize = |arg: &String| match arg.as_str() {
        "node-1.yaml" => cluster.path(&format!("node-{number}.yaml")).display().to_string(),
        "lost.jsonl" => cluster.path(arg).display().to_string(),
        _ => arg.clone(),
    };
    let args: Vec<String> = args.iter().map(localize).collect();
    run(&args.iter().map(String::as_str).chain(["--output", "json"]).collect::<Vec<_>>()).await
}

async fn offline_doctor(cluster: &Cluster, number: usize) -> (bool, String) {
    let directory = cluster.path(&format!("node-{number}")).display().to_string();
    run(&["doctor", &directory, "--config", &format!("{directory}.yaml")]).await
}

async fn online_doctor(cluster: &Cluster, endpoint: &str) -> String {
    let ca = cluster.path("pki/ca.pem").display().to_string();
    run(&["doctor", "--endpoint", endpoint, "--ca", &ca, "--key", &cluster.root_key()]).await.1
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_accepted_loss_is_reported_and_its_revocation_can_be_repeated() {
    let accept = documented(PAGE, "Accept the loss", "accept-log-loss");
    let export = documented(PAGE, "Overwritten entries", "lost-events");
    let mut cluster = Cluster::start_at(11_100, &[], &[]).await;
    let leader = cluster.leader().await;
    let (damaged, away) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    let key = cluster.key("developer");
    let id = key.split('_').nth(1).unwrap();
    assert!(run_for(&cluster, damaged, &accept).await.1.contains("NO_LOG_LOSS"));

    cluster.kill(away);
    let log = cluster.path(&format!("node-{damaged}/log/wal/r-00_000_000_000_000_000_000.wal"));
    let boundary = records_end(&log) as u64;
    cluster.ctl(leader, &["principal", "create", "lost", "--tenant", "acme", "--kind", "service"]).await;
    cluster.ctl(leader, &["key", "revoke", id, "--tenant", "acme"]).await;
    cluster.kill(leader);
    cluster.kill(damaged);
    std::fs::OpenOptions::new().write(true).open(log).unwrap().set_len(boundary).unwrap();
    let (_, report) = offline_doctor(&cluster, damaged).await;
    assert!(report.contains("LOG_INCOMPLETE"), "{report}");
    assert!(run_for(&cluster, leader, &export).await.1.contains("LOST_EVENTS_UNKNOWN"));

    cluster.spawn(damaged);
    cluster.spawn(away);
    eventually("doctor names the absent voter and the remedy", async || {
        let report = online_doctor(&cluster, &cluster.http_url(damaged)).await;
        report.contains(&format!("heard from node-{leader};")) && report.contains("no timeout")
    })
    .await;
    let unconfirmed: Vec<String> = accept.iter().filter(|arg| *arg != "--unsafe").cloned().collect();
    assert!(run_for(&cluster, damaged, &unconfirmed).await.1.contains("LOG_LOSS_UNCONFIRMED"));
    let (succeeded, output) = run_for(&cluster, damaged, &accept).await;
    assert!(succeeded, "{output}");
    cluster.wait_ready(away).await;
    cluster.client(away, &key).await;

    for _ in 0..2 {
        cluster.spawn(leader);
        assert_eq!(cluster.exit_code(leader).await, Some(1));
    }
    let (is_sound, report) = offline_doctor(&cluster, leader).await;
    assert!(!is_sound && report.contains("COMMITTED_ENTRIES_OVERWRITTEN"), "{report}");
    let report = online_doctor(&cluster, &format!("https://127.0.0.1:{}", cluster.http_port(away) + 2)).await;
    assert!(report.contains("EntriesOverwritten"), "{report}");
    eventually("both alarms are in the audit trail", async || {
        let alarms = cluster.ctl(away, &["audit", "query", "--kind", "SecurityAlert"]).await.to_string();
        alarms.contains("LOG_LOSS_ACCEPTED") && alarms.contains("COMMITTED_ENTRIES_OVERWRITTEN")
    })
    .await;

    let (succeeded, output) = run_for(&cluster, leader, &export).await;
    assert!(succeeded, "{output}");
    let summary: Value = serde_json::from_str(&output).unwrap();
    assert_eq!(summary["events"], cluster.log("lost.jsonl").lines().count());
    assert!(summary["other_changes"].to_string().contains("principal.create"), "{summary}");
    let command = summary["revocations"][0]["command"].as_str().unwrap();
    cluster.ctl(away, &command.split(' ').skip(2).chain(["--wait"]).collect::<Vec<_>>()).await;
    assert_eq!(cluster.get(away, "/metrics", Some(&key)).await.status, 401);
}
