//! Cost totals and the retention of cost records, on real nodes whose clocks are moved ahead.

use only1mcp_storage::blob::BlobKind;
use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};

const PERIOD: [&str; 4] = ["--tenant", "acme", "--period", "2020-01-01..2200-01-01"];

async fn report(cluster: &Cluster, number: usize) -> Value {
    cluster.ctl(number, &[&["cost", "report"][..], &PERIOD].concat()).await
}

fn has_totals(cluster: &Cluster, number: usize) -> bool {
    let address = BlobKind::Totals.address(&[0; 24]).to_string();
    let mut files = std::fs::read_dir(cluster.path(&format!("node-{number}/segments"))).unwrap();
    files.any(|file| file.unwrap().file_name().to_string_lossy().starts_with(&address[..16]))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_cost_records_are_totaled_and_expire_on_every_node() {
    let mut cluster = Cluster::start(73).await;
    cluster.ctl_text("price set echo --tools demo__echo --line call=0.02 --tenant acme --wait").await;
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    client.call_until_sealed("demo__echo", json!({"text": "x"})).await;
    eventually("the call is charged", async || report(&cluster, 1).await["total"]["records"] != 0).await;
    (1..=3).for_each(|number| cluster.kill(number));
    (1..=3).for_each(|number| cluster.spawn_in(number, &[("ONLY1MCP_TEST_DAYS_AHEAD", "100")]));
    for number in 1..=3 {
        cluster.wait_ready(number).await;
    }

    let groups = report(&cluster, 1).await["groups"].take();
    assert!(groups.to_string().contains("developer") && has_totals(&cluster, 1), "{groups}");
    for number in 1..=3 {
        let report = report(&cluster, number).await;
        assert_eq!((&report["groups"], &report["expired_before"]), (&groups, &Value::Null));
    }

    crate::clocks::confirm(&cluster).await;
    cluster.ctl_text("audit retention set costs=90 --allow-shorter-retention").await;
    let preview = cluster.ctl_text("audit retention run --dry-run").await;
    assert!(preview.contains("would expire"), "{preview}");
    cluster.ctl_text("audit retention run").await;
    let shown = cluster.ctl(2, &["audit", "retention", "show"]).await;
    assert!(shown["costs"] == 90 && shown["costs_expired_before"].is_string(), "{shown}");
    for number in 1..=3 {
        let report = report(&cluster, number).await;
        assert_eq!(report["expired_before"], shown["costs_expired_before"]);
        assert!(!report["groups"].to_string().contains("developer"), "{report}");
    }
    let exported = cluster.ctl_text(&format!("cost export {}", PERIOD.join(" "))).await;
    assert!(exported.contains("have expired") && !exported.contains("developer"), "{exported}");
}
