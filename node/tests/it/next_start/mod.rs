//! Whether a node could start again: startup checks, SIGHUP, restored key files, and the support bundle.

mod bundle;
mod checks;
mod key_files;

use crate::cluster::{Cluster, run_in};

const BASE_PORT: u16 = 8_200;

fn file(cluster: &Cluster, name: &str) -> String {
    cluster.path(name).display().to_string()
}

/// Runs a command that connects to the first node as the administrator.
async fn connected(cluster: &Cluster, args: &[&str]) -> (bool, String) {
    let endpoint = format!("https://127.0.0.1:{}", cluster.http_port(1) + 2);
    let (ca, key) = (file(cluster, "pki/ca.pem"), cluster.root_key());
    run_in(args, &[("ONLY1MCP_ENDPOINT", &endpoint), ("ONLY1MCP_CA", &ca), ("ONLY1MCP_KEY", &key)]).await
}

async fn doctor_says(cluster: &Cluster, text: &str) -> bool {
    connected(cluster, &["doctor"]).await.1.contains(text)
}
