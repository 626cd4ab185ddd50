//! Opens the data directories that a release has left, with sled's own files.
//!
//! `tests/fixtures/COMMIT-stopped.tar.gz` is that commit's `dev --nodes 1` after a clean stop, and `COMMIT-killed.tar.gz`
//! after SIGKILL. Both hold sample data. In the tenant `orchard`, the group `payroll` has the tool `pay__echo` and a budget
//! of 10 calls, of which 6 are spent. Ivy and Kim are in it by a login, and the contractor by hand. Pat is offboarded.

use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::mcp::Client;
use crate::upgrade::{finish, level};

async fn opens_whole(number: u16, name: &str) {
    let cluster = Cluster::resume(number, name).await;
    if level(&cluster).await < u64::from(FEATURE_LEVEL_MAX) {
        assert_eq!(finish(&cluster).await, u64::from(FEATURE_LEVEL_MAX));
    }
    assert_eq!(cluster.ctl(1, &["audit", "verify"]).await["valid"], true);
    let keys: Value = serde_json::from_str(&cluster.log("orchard-keys.json")).unwrap();
    let call = async |who: &str| {
        let url = format!("{}/t/orchard/mcp", cluster.http_url(1));
        let mut client = Client::new(&url, keys[who].as_str().unwrap());
        if client.initialize().await.status != 200 {
            return "refused".to_owned();
        }
        let exchange = client.call("pay__echo", json!({"text": "ok"})).await;
        exchange.refusal().or(exchange.text()).unwrap().to_owned()
    };
    assert_eq!(call("pat").await, "refused");
    for who in ["ivy", "kim", "contractor", "ivy", "nightly"] {
        assert_eq!(call(who).await, "ok", "{who}");
    }
    for who in ["kim", "contractor"] {
        assert_eq!(call(who).await, "budget_exceeded", "{who}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_node_of_802c13c4_keeps_its_access_and_spend() {
    opens_whole(56, "802c13c4-stopped").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_killed_node_of_802c13c4_keeps_its_access_and_spend() {
    opens_whole(57, "802c13c4-killed").await;
}
