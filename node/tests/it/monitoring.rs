//! What `deploy/monitoring` ships, with promtool, and with a real Prometheus and collector beside real nodes.

use tokio::process::Command;

use crate::cluster::{BINARY, Cluster};
use crate::ledger::lift_quotas;
use crate::peers::{peer, succeed};

const SHIPPED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/monitoring");

fn read(file: &str) -> serde_json::Value {
    serde_norway::from_str(&std::fs::read_to_string(file).unwrap()).unwrap()
}

/// The items of the lists `inner` of the list `outer`.
fn nested(file: &str, outer: &str, inner: &str) -> Vec<serde_json::Value> {
    read(file)[outer]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|one| one[inner].as_array())
        .flatten()
        .cloned()
        .collect()
}

#[tokio::test]
async fn extended_every_alert_fires_and_has_a_runbook() {
    let [alerts, availability] = ["alerts", "availability"].map(|name| format!("{SHIPPED}/{name}.yaml"));
    succeed("promtool", &["check", "rules", "--lint-fatal", &alerts, &availability]).await;
    let files = ["alerts", "call-alerts", "availability", "months", "calls"]
        .map(|name| format!("{SHIPPED}/tests/{name}.yaml"));
    let arguments: Vec<&str> =
        ["test", "rules"].into_iter().chain(files.iter().map(String::as_str)).collect();
    succeed("promtool", &arguments).await;
    let runbooks = std::fs::read_to_string(format!("{SHIPPED}/../manual/operations/runbooks.md")).unwrap();
    let rules = nested(&alerts, "groups", "rules");
    let tests: Vec<_> = files[..2].iter().flat_map(|file| nested(file, "tests", "alert_rule_test")).collect();
    assert!(!rules.is_empty());
    for rule in rules {
        let name = rule["alert"].as_str().unwrap().strip_prefix("Only1mcp").unwrap();
        let fired = tests.iter().filter(|test| test["alertname"] == rule["alert"]);
        let fired: Vec<bool> = fired.map(|test| test["exp_alerts"][0].is_object()).collect();
        assert!(
            fired.contains(&true) && fired.contains(&false),
            "{name} is not tested both silent and firing"
        );
        assert_eq!(
            rule["annotations"]["runbook_url"],
            format!("deploy/manual/operations/runbooks.md#{}", name.to_lowercase())
        );
        assert!(runbooks.contains(&format!("\n### {name}\n")), "{name} has no runbook");
    }
}

/// What is done and expected stands in `peers/monitoring/watched.mjs`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_prometheus_collector_and_doctor_watch_a_cluster_fail() {
    let cluster = Cluster::start_at(13_200, &[], &[]).await;
    lift_quotas(&cluster).await;
    let mut command = Command::new(peer("node"));
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/monitoring/watched.mjs"));
    command.arg(peer("prometheus").join("../..")).arg(BINARY).arg(cluster.path(""));
    command.arg(cluster.http_port(0).to_string());
    assert!(command.kill_on_drop(true).status().await.unwrap().success());
}
