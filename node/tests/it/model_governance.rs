//! The controls that were built for tools, applied to models.

use crate::cluster::Cluster;
use crate::{residency, scripts};

const BASE_PORT: u16 = 16_900;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_controls_apply_to_models() {
    let cluster = Cluster::start_at(BASE_PORT, &[], &[]).await;
    let vault = format!(
        "address: '{}', auth: {{ token_file: token }}, prefix: 'secret/{{tenant}}'",
        cluster.http_url(6)
    );
    let secrets = format!("secrets: {{ refresh_seconds: 1, vault: {{ {vault} }} }}\n");
    std::fs::write(cluster.path("token"), "sample").unwrap();
    for node in 1..=3 {
        let path = cluster.path(&format!("node-{node}.yaml"));
        let config = std::fs::read_to_string(&path).unwrap() + &secrets;
        std::fs::write(&path, config.replace("shutdown_ms: 3000", "shutdown_ms: 60000")).unwrap();
    }
    let (cluster, ..) = residency::regions(cluster).await;
    std::fs::write(cluster.path("draining.pid"), cluster.pid(2).to_string()).unwrap();
    // The last one stops a node.
    let all =
        ["access", "output_limits", "approvals", "health_data", "credentials", "monitoring", "residency"];
    scripts::run(&cluster, "model_proxy", &all).await;
}
