//! A support bundle has none of the markers that are planted in records, configuration and logs.

use serde_json::{Value, json};

use super::{BASE_PORT, connected, file};
use crate::cluster::Cluster;

#[tokio::test]
async fn extended_support_bundle_has_no_secrets_or_personal_data() {
    let mut cluster = Cluster::start_at(BASE_PORT + 500, &["--nodes", "1"], &[]).await;
    cluster.ctl_text("tenant create marker-tenant").await;
    cluster
        .ctl_text("principal create marker-id --display-name Marker --email marker@example.com --tenant acme")
        .await;
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    assert!(client.call("demo__echo", json!({"text": "marker"})).await.receipt().is_some());
    let [config, log] = ["node-1.yaml", "copy.log"].map(|name| file(&cluster, name));
    let traces = "traces: { url: 'http://user:marker@127.0.0.1:1/?token=marker', headers_file: marker }\n";
    std::fs::write(&config, cluster.log("node-1.yaml") + traces).unwrap();
    std::fs::write(&log, cluster.log("node-1.log").replace('\n', " user=marker\nmarker\n")).unwrap();
    let keys: Value = serde_json::from_str(&cluster.log("keys/node-1.json")).unwrap();

    for (name, is_running) in [("running.json", true), ("stopped.json", false)] {
        if !is_running {
            cluster.kill(1);
        }
        let to = file(&cluster, name);
        let args = ["support-bundle", "--to", &to, "--config", &config, "--log", &log];
        let (done, output) = connected(&cluster, &args).await;
        assert!(done, "{output}");
        let text = cluster.log(name);
        for private in
            ["arker", "acme", "echo", "o1_", "127.0.0.1", "PRIVATE", keys["keys"][0]["key"].as_str().unwrap()]
        {
            assert_eq!(text.lines().find(|line| line.contains(private)), None);
        }
        for useful in ["INFO only1mcp_node::serve", "key-ring", "shutdown_ms", "\"check\": \"traces\""] {
            assert!(text.contains(useful), "{useful}: {text}");
        }
        assert_eq!(text.contains("only1mcp_tool_calls_total{") && text.contains("BackupOld"), is_running);
        assert!(connected(&cluster, &args).await.1.contains("BUNDLE_NOT_WRITTEN"), "nothing is overwritten");
    }
}
