//! The official Python client and the npm inspector call the reference server `server-everything` (over stdio) through
//! the gateway.

use std::path::PathBuf;

pub use only1mcp_test_support::peers::peer;

use crate::cluster::{Cluster, PATIENCE, eventually};
use crate::steps::{Steps, step};

/// The directory in which the peers are installed.
pub fn kit() -> PathBuf {
    peer("node").ancestors().nth(2).unwrap().to_owned()
}

/// The interpreter of a peer's virtual environment. A sandbox finds its installation, which the peer's script hides.
pub fn python(name: &str) -> PathBuf {
    peer(name).ancestors().nth(2).unwrap().join(name).join("bin/python")
}

/// Runs a peer to its end. Returns its output, and panics when it fails.
pub async fn succeed(name: &str, args: &[&str]) -> String {
    run(name, args).await.unwrap_or_else(|output| panic!("{name} {args:?}:\n{output}"))
}

/// Runs a peer to its end. Returns its output.
/// Errors: it failed, with the output of both streams.
pub async fn run(name: &str, args: &[&str]) -> Result<String, String> {
    // A home directory of its own keeps the peer away from the user's settings.
    let home = tempfile::tempdir().unwrap();
    let mut command = tokio::process::Command::new(peer(name));
    let command = command.args(args).env("HOME", home.path()).kill_on_drop(true).output();
    let output = tokio::time::timeout(PATIENCE * 3, command).await.expect("the peer hangs").unwrap();
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(printed);
    }
    Err(format!("{printed}{}", String::from_utf8_lossy(&output.stderr)))
}

/// One cluster serves both, because starting one takes longer than either does.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_official_clients_work_through_the_gateway() {
    let upstream = format!("everything={} stdio", peer("mcp-server-everything").display());
    let cluster = Cluster::start_with(16, &["--upstream", &upstream]).await;
    let mut steps = Steps::default();
    step!(steps, the_official_python_client_works_through_the_gateway(&cluster));
    step!(steps, the_npm_inspector_works_through_the_gateway(&cluster));
}

async fn the_official_python_client_works_through_the_gateway(cluster: &Cluster) {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/client.py");
    let output = succeed("mcp-python", &[script, &cluster.mcp_url(2), &cluster.key("developer")]).await;
    assert!(output.trim_end().ends_with("all as expected"), "{output}");
}

async fn the_npm_inspector_works_through_the_gateway(cluster: &Cluster) {
    let url = cluster.mcp_url(3);
    let header = format!("Authorization: Bearer {}", cluster.key("developer"));
    let inspect = async |more: &[&str]| {
        let common = ["--cli", &url, "--transport", "http", "--header", &header];
        succeed("mcp-inspector", &[common.as_slice(), more].concat()).await
    };
    // A list leaves out an upstream that takes more than five seconds to start.
    let mut listed = String::new();
    eventually("the reference server has started", async || {
        listed = inspect(&["--method", "tools/list"]).await;
        listed.contains("everything__")
    })
    .await;
    for tool in ["everything__echo", "everything__get-sum", "demo__echo"] {
        assert!(listed.contains(&format!("\"{tool}\"")), "{tool} is not in:\n{listed}");
    }
    assert!(!listed.contains("demo__admin_only"), "{listed}");
    let sum = [
        "--method",
        "tools/call",
        "--tool-name",
        "everything__get-sum",
        "--tool-arg",
        "a=2",
        "--tool-arg",
        "b=3",
    ];
    let output = inspect(&sum).await;
    assert!(output.contains('5') && output.contains("only1mcp/receipt"), "{output}");
}
