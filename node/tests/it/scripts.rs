//! Scripts use three nodes, with real clients and receivers. What they do and expect stands in `peers/mcp/` and `peers/sinks/`.

use tokio::process::Command;
use tokio::time::timeout;

use crate::cluster::{BINARY, Cluster, PATIENCE};
use crate::ledger::lift_quotas;
use crate::peers::peer;
use crate::steps::Steps;

/// Runs scripts of `peers/DIR` in order, each as a step.
pub async fn run(cluster: &Cluster, dir: &str, scripts: &[&str]) {
    let mut steps = Steps::default();
    for script in scripts {
        let script = format!("{dir}/{script}.mjs");
        steps.run(&script, run_script(cluster, &script)).await;
    }
}

async fn run_script(cluster: &Cluster, script: &str) {
    // A file, because a pipe would stay open as long as the nodes that the script has started.
    let log = tempfile::NamedTempFile::new().unwrap();
    let mut command = Command::new(peer("node"));
    command
        .arg(format!("{}/tests/it/peers/{script}", env!("CARGO_MANIFEST_DIR")))
        .arg(peer("node").join("../.."))
        .arg(BINARY)
        .arg(cluster.path(""))
        .arg(cluster.http_port(0).to_string())
        .stdout(log.as_file().try_clone().unwrap())
        .stderr(log.as_file().try_clone().unwrap());
    // The longest script checks every page of the console twice, which takes five minutes on a busy machine.
    let status = timeout(PATIENCE * 7, command.kill_on_drop(true).status()).await;
    let output = String::from_utf8_lossy(&std::fs::read(log.path()).unwrap()).into_owned();
    let status = status.unwrap_or_else(|_| panic!("{script} hangs:\n{output}")).unwrap();
    assert!(status.success(), "{script} ended with {status}:\n{output}");
}

pub async fn start(number: u16) -> Cluster {
    let cluster = Cluster::start(number).await;
    lift_all_quotas(&cluster).await;
    cluster
}

pub async fn lift_all_quotas(cluster: &Cluster) {
    lift_quotas(cluster).await;
    cluster
        .ctl(
            1,
            &[
                "tenant",
                "update",
                "acme",
                "--quota",
                "max_backends=unlimited",
                "--quota",
                "max_connections=unlimited",
            ],
        )
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_the_conformance_suite_passes_on_both_sides() {
    run(&start(6).await, "mcp", &["conformance_server", "conformance_client"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_catalog_tokens_and_tasks() {
    let mut cluster = start(7).await;
    let config = std::fs::read_to_string(cluster.path("node-3.yaml")).unwrap();
    let traces = format!("traces: {{ url: '{}/v1/traces', headers_file: collector }}\n", cluster.http_url(4));
    std::fs::write(cluster.path("node-3.yaml"), config + &traces).unwrap();
    std::fs::write(cluster.path("collector"), "\u{feff}X-Key: hush\r\n").unwrap();
    cluster.signal(3, "TERM");
    cluster.wait_ended(3).await;
    cluster.restart(3).await;
    run(&cluster, "mcp", &["catalogue", "pins", "pinned_texts", "openapi", "tokens", "personal_keys"]).await;
    // The last one stops a node.
    run(&cluster, "mcp", &["traces", "tasks"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_clients_and_protocol_versions() {
    run(&start(28).await, "mcp", &["token_counts", "agents", "clients", "eras", "items"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_sinks_deliver_the_trail_through_faults() {
    run(&start(8).await, "sinks", &["trail"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_archives_alerts_and_stories() {
    run(&start(12).await, "sinks", &["stories", "archive", "alerts", "schedules", "dashboards"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_chargeback_schedule_closes_a_month_that_ended_during_downtime() {
    let mut cluster = start(66).await;
    run(&cluster, "sinks", &["dashboards"]).await;
    (1..=3).for_each(|number| cluster.kill(number));
    (1..=3).for_each(|number| cluster.spawn_in(number, &[("ONLY1MCP_TEST_DAYS_AHEAD", "40")]));
    for number in 1..=3 {
        cluster.wait_ready(number).await;
    }
    crate::clocks::confirm(&cluster).await;
    run(&cluster, "sinks", &["statements"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_focus_export_passes_the_validator() {
    run(&start(59).await, "sinks", &["focus"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_parquet_export_has_our_totals_in_duckdb_and_clickhouse() {
    run(&start(60).await, "sinks", &["lake"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_admin_api_works_with_real_clients() {
    // The last one stops a node.
    run(&start(54).await, "api", &["required", "openapi_clients", "connect_clients", "grpc"]).await;
}
