//! A server on the Python SDK reports what it can reach from the sandbox.

use std::net::TcpListener;

use serde_json::json;

use super::shown;
use crate::cluster::Cluster;
use crate::mcp::Client;
use crate::peers::python;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/mcp/sandboxed.py");
const DENIED: &str = "PermissionError";
/// Files of the node, and of `dev` beside them, that no sandbox may open.
const PRIVATE_FILES: [&str; 7] = [
    "dev.json",
    "keys/node-1.json",
    "node-1.yaml",
    "node-1/control.sock.secret",
    "node-1/identity",
    "pki/ca-key.pem",
    "pki/node-1-key.pem",
];

async fn attempt(client: &mut Client, tool: &str, target: &str) -> String {
    let exchange = client.call_until_sealed(&format!("python__{tool}"), json!({"target": target})).await;
    exchange.text().unwrap_or_else(|| panic!("{tool} {target}: {}", exchange.answer)).to_owned()
}

/// Returns what an attempt gives that the sandbox forbids, if this kernel can.
async fn denial(cluster: &Cluster, restriction: &str) -> &'static str {
    let enforced = shown(cluster, "python").await["enforced"].take();
    if enforced.as_array().unwrap().contains(&json!(restriction)) { DENIED } else { "ok" }
}

async fn assert_node_is_out_of_reach(cluster: &Cluster, client: &mut Client) {
    for name in PRIVATE_FILES {
        assert_eq!(attempt(client, "read", cluster.path(name).to_str().unwrap()).await, DENIED, "{name}");
    }
    for name in ["node-1/new", "keys/new", "node-1-sandbox/new"] {
        assert_eq!(attempt(client, "write", cluster.path(name).to_str().unwrap()).await, DENIED, "{name}");
    }
    let node = cluster.pid(1).to_string();
    for file in ["environ", "maps", "mem", "root/etc/passwd"] {
        assert_eq!(attempt(client, "read", &format!("/proc/{node}/{file}")).await, DENIED, "{file}");
    }
    assert_eq!(attempt(client, "signal", &node).await, denial(cluster, "signals").await);
    let status = attempt(client, "status", cluster.path("node-1/control.sock").to_str().unwrap()).await;
    let is_hidden = denial(cluster, "unix_sockets").await == DENIED;
    assert!(status.contains(if is_hidden { DENIED } else { "CONTROL_SECRET_WRONG" }), "{status}");
}

pub(super) async fn server_starts_with_the_defaults_and_reaches_nothing_else(cluster: &Cluster) {
    let python = python("mcp-python");
    let add = [
        "upstream",
        "add",
        "python",
        "--tenant",
        "system",
        "--wait",
        "--no-try",
        "--arg",
        SCRIPT,
        "--command",
        python.to_str().unwrap(),
    ];
    cluster.ctl(1, &add).await;
    let client = &mut cluster.client(1, &cluster.key("admin")).await;
    for path in ["$HOME/note", "$TMPDIR/note"] {
        assert_eq!(attempt(client, "write", path).await, "ok");
    }
    assert_node_is_out_of_reach(cluster, client).await;
    let other = tempfile::NamedTempFile::new().unwrap();
    let command_line = format!("/proc/{}/cmdline", cluster.pid(1));
    for path in [other.path().to_str().unwrap(), &command_line] {
        assert_eq!(attempt(client, "read", path).await, DENIED, "{path}");
    }
    let denial = denial(cluster, "tcp_ports").await;
    assert_eq!(attempt(client, "connect", &cluster.http_port(1).to_string()).await, denial);
    assert_eq!(attempt(client, "listen", "0").await, denial);
    client.delete().await;
}

pub(super) async fn record_opens_its_paths_and_ports_but_not_the_node(cluster: &Cluster) {
    let directory = tempfile::tempdir().unwrap();
    let own = directory.path().display().to_string();
    let link = format!("{own}/link");
    std::os::unix::fs::symlink(cluster.path("keys"), &link).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port().to_string();
    let mut args =
        vec!["upstream", "sandbox", "python", "--wait", "--allow-read", "/", "--allow-listen", "0"];
    args.extend(["--allow-connect", &port, "--allow-write", &own, "--allow-write", &link]);
    let private = ["", "node-1", "node-1/control.sock", "keys/node-1.json", "node-1-sandbox"]
        .map(|name| cluster.path(name));
    args.extend(private.iter().flat_map(|path| ["--allow-write", path.to_str().unwrap()]));
    cluster.ctl(1, &args).await;

    let client = &mut cluster.client(1, &cluster.key("admin")).await;
    let manifest = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");
    for (tool, target) in [("read", "$HOME/note"), ("read", manifest), ("connect", &port), ("listen", "0")] {
        assert_eq!(attempt(client, tool, target).await, "ok", "{tool} {target}");
    }
    assert_eq!(attempt(client, "write", &format!("{own}/new")).await, "ok");
    assert_eq!(attempt(client, "read", &format!("{link}/node-1.json")).await, DENIED);
    assert_node_is_out_of_reach(cluster, client).await;
    client.delete().await;
}
