//! Stdio upstreams run in a Landlock sandbox. These tests need a kernel with Landlock.

mod homes;
mod npx;
mod ordinary;
mod proxy;
mod python;
mod saving;

use serde_json::{Value, json};

use crate::cluster::{BINARY, Cluster, eventually, run_in};
use crate::ledger::lift_quotas;
use crate::steps::{Steps, step};

/// Returns the sandbox of a shared upstream, as `ctl upstream show` prints it.
async fn shown(cluster: &Cluster, id: &str) -> Value {
    cluster.ctl(1, &["upstream", "show", id]).await["sandbox"].take()
}

/// Returns the names of the upstreams' home directories.
fn homes(cluster: &Cluster) -> Vec<String> {
    let entries = std::fs::read_dir(cluster.path("node-1-sandbox")).unwrap();
    entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_upstreams_are_sandboxed_until_the_operator_allows_more() {
    let upstream = format!("local={BINARY} demo --stdio");
    let cluster = Cluster::start_at(19_300, &["--nodes", "1", "--upstream", &upstream], &[]).await;
    let local = shown(&cluster, "local").await;
    assert_eq!((&local["mode"], &local["enforced"][0]), (&json!("required"), &json!("files")), "{local}");
    assert_eq!(shown(&cluster, "demo").await, Value::Null);

    // The shell may not read the binary, because no argument names it alone.
    let script = format!("test \"$TOKEN $LD_LIBRARY_PATH\" = 'kept /srv/lib' && exec {BINARY} demo --stdio");
    let add = [
        "upstream",
        "add",
        "shell",
        "--tenant",
        "system",
        "--command",
        "/bin/sh",
        "--arg=-c",
        "--arg",
        &script,
    ];
    let added = cluster
        .ctl(1, &[&add[..], &["--env", "TOKEN=kept", "--env", "LD_LIBRARY_PATH=/srv/lib", "--wait"]].concat())
        .await;
    let trial = added["trial"].to_string();
    assert!(trial.contains("Permission denied") && trial.contains("upstream sandbox --help"), "{trial}");
    cluster.ctl(1, &["upstream", "sandbox", "shell", "--allow-read", BINARY, "--wait"]).await;
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    let exchange = client.call_until_sealed("shell__echo", json!({"text": "inside"})).await;
    assert_eq!(exchange.text(), Some("inside"), "{}", exchange.answer);

    let key = cluster.root_key();
    for (args, why) in [
        (&["upstream", "sandbox", "shell", "--allow-read", "docs"][..], "not absolute"),
        (&["upstream", "sandbox", "demo"][..], "has no command"),
    ] {
        let refusal = cluster.try_ctl(1, &key, args).await.unwrap_err();
        assert!(refusal.contains(why), "{refusal}");
    }

    cluster.ctl(1, &["upstream", "sandbox", "shell", "--sandbox", "disabled", "--wait"]).await;
    assert_eq!(shown(&cluster, "shell").await["enforced"], json!([]));
    let endpoint = format!("https://127.0.0.1:{}", cluster.http_port(1) + 2);
    let ca = cluster.path("pki/ca.pem").display().to_string();
    let variables = [("ONLY1MCP_ENDPOINT", &*endpoint), ("ONLY1MCP_CA", &ca), ("ONLY1MCP_KEY", &key)];
    let (_, report) = run_in(&["doctor"], &variables).await;
    for note in ["node-1: sandboxes restrict files", "stdio upstreams without a sandbox: 1"] {
        assert!(report.contains(note), "{report}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_real_servers_run_in_the_sandbox() {
    let cluster = Cluster::start_at(19_400, &["--nodes", "1"], &[]).await;
    lift_quotas(&cluster).await;
    let mut steps = Steps::default();
    step!(steps, npx::downloaded_server_writes_only_where_allowed(&cluster));
    step!(steps, python::server_starts_with_the_defaults_and_reaches_nothing_else(&cluster));
    step!(steps, python::record_opens_its_paths_and_ports_but_not_the_node(&cluster));
    step!(steps, home_is_deleted_with_its_upstream(&cluster));
}

async fn home_is_deleted_with_its_upstream(cluster: &Cluster) {
    let has = |prefix: &str| homes(cluster).iter().any(|name| name.starts_with(prefix));
    assert!(has("home.files."), "{:?}", homes(cluster));
    cluster.ctl(1, &["upstream", "remove", "files", "--wait"]).await;
    eventually("its home is gone", async || !has("home.files.")).await;
    assert!(has("home.python."));
}
