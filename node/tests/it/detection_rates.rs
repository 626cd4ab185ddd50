//! Measures what inspection finds in the output of real servers. The scripts in `peers/protection/` print the figures of
//! the manual's `guides/detectors.md`, and fail if a goal is missed.

use tokio::process::Command;
use tokio::time::timeout;

use crate::cluster::PATIENCE;
use crate::peers::peer;
use crate::scripts_of_policy::{named_binary, start_named_binary};

async fn measure(script: &str, base_port: u16) {
    let (cluster, python) = (start_named_binary(base_port).await, peer("mcp-servers-python"));
    let mut command = Command::new(&python);
    command
        .arg("-B")
        .arg(format!("{}/tests/it/peers/protection/{script}", env!("CARGO_MANIFEST_DIR")))
        .arg(python.ancestors().nth(2).unwrap())
        .arg(named_binary())
        .arg(cluster.path(""))
        .arg(cluster.http_port(1).to_string());
    let status = timeout(PATIENCE * 7, command.kill_on_drop(true).status()).await.unwrap().unwrap();
    assert!(status.success(), "{script} ended with {status}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_planted_values_are_masked_in_files_git_and_sqlite() {
    measure("planted.py", 15_500).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_presidio_finds_as_much_in_text_as_in_structured_content() {
    measure("recall.py", 15_600).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_model_calls_pass_presidio_the_recommended_rules_and_flow_rules() {
    measure("models.py", 15_650).await;
}
