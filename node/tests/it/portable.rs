//! The product on the portable Unix implementation, which systems other than Linux get.

use serde_json::json;

use crate::cluster::{BINARY, Cluster, run_in};

const PORTABLE: [(&str, &str); 1] = [("ONLY1MCP_TEST_PORTABLE", "true")];

#[tokio::test]
async fn extended_tour_succeeds_and_reports_the_missing_sandbox() {
    let directory = tempfile::tempdir().unwrap();
    let dir = directory.path().to_str().unwrap();
    let (succeeded, output) =
        run_in(&["dev", "--tour", "--base-port", "20150", "--dir", dir], &PORTABLE).await;
    assert!(succeeded && output.contains("Every step came out as expected."), "{output}");
    let log = std::fs::read_to_string(directory.path().join("node-2.log")).unwrap();
    for text in [output, log] {
        assert!(text.contains("has no sandbox") && text.contains("memory and CPU limits"), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_child_processes_run_unless_they_require_a_sandbox() {
    let cluster = Cluster::start_at(19_350, &["--nodes", "1"], &PORTABLE).await;
    assert_eq!(cluster.ctl(1, &["sql", "SELECT 1 AS one", "--tenant", "acme"]).await, json!([{"one": 1}]));

    let add = [
        "upstream",
        "add",
        "local",
        "--tenant",
        "system",
        "--command",
        BINARY,
        "--arg=demo",
        "--arg=--stdio",
        "--wait",
    ];
    let trial = cluster.ctl(1, &add).await["trial"].to_string();
    assert!(trial.contains("SANDBOX_UNAVAILABLE"), "{trial}");

    cluster.ctl(1, &["upstream", "sandbox", "local", "--sandbox", "best-effort", "--wait"]).await;
    assert_eq!(cluster.ctl(1, &["upstream", "show", "local"]).await["sandbox"]["enforced"], json!([]));
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    let exchange = client.call_until_sealed("local__echo", json!({"text": "outside"})).await;
    assert_eq!(exchange.text(), Some("outside"), "{}", exchange.answer);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_environment_of_an_upstream_cannot_select_the_implementation() {
    let cluster = Cluster::start_at(19_375, &["--nodes", "1"], &[]).await;
    let add = [
        "upstream",
        "add",
        "local",
        "--tenant",
        "system",
        "--command",
        BINARY,
        "--arg=demo",
        "--arg=--stdio",
        "--wait",
    ];
    cluster.ctl(1, &[&add[..], &["--env", "ONLY1MCP_TEST_PORTABLE=true"]].concat()).await;
    // The upstream requires a sandbox, so it starts only on the Linux implementation.
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    let exchange = client.call_until_sealed("local__echo", json!({"text": "inside"})).await;
    assert_eq!(exchange.text(), Some("inside"), "{}", exchange.answer);
}
