//! A legal hold and retention, on real nodes whose clocks are moved ahead.

use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};

const CALLS: &str =
    "SELECT user_id, count(*) AS calls, count(outcome) AS ended FROM calls GROUP BY 1 ORDER BY 1";
const COMPLETIONS: &str = "SELECT count(*) AS events FROM audit_log WHERE operation = 'call.complete'";

async fn assert_on_every_node(cluster: &Cluster, calls: Value, completions: u64) {
    for number in 1..=3 {
        let rows = async |query| cluster.ctl(number, &["sql", "--tenant", "acme", query]).await;
        let expected = json!([{"events": completions}]);
        eventually("only the expected completions are left", async || rows(COMPLETIONS).await == expected)
            .await;
        assert_eq!(rows(CALLS).await, calls, "node {number}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_a_hold_keeps_the_outcomes_of_calls_until_it_is_released() {
    let mut cluster = Cluster::start_at(10_200, &[], &[]).await;
    cluster.ctl_text("principal create ann --tenant acme").await;
    cluster.ctl_text("grant create --principal ann --role developer --tenant acme").await;
    let created =
        cluster.ctl(1, &["key", "create", "--principal", "ann", "--tenant", "acme", "--wait"]).await;
    for key in [created["key"].as_str().unwrap(), &cluster.key("developer")] {
        let mut client = cluster.client(1, key).await;
        for _ in 0..3 {
            client.call_until_sealed("demo__echo", json!({"text": "x"})).await;
        }
    }
    let row = |id: &str| json!({"user_id": id, "calls": 3, "ended": 3});
    assert_on_every_node(&cluster, json!([row("ann"), row("developer")]), 6).await;
    cluster.ctl_text("subject hold ann --tenant acme --reason case-1").await;
    // A purge closes the open segment.
    for line in ["tenant create gone", "tenant close gone --wait", "tenant purge gone --yes --wait"] {
        cluster.ctl_text(line).await;
    }
    (1..=3).for_each(|number| cluster.kill(number));
    (1..=3).for_each(|number| cluster.spawn_in(number, &[("ONLY1MCP_TEST_DAYS_AHEAD", "100")]));
    for number in 1..=3 {
        cluster.wait_ready(number).await;
    }
    crate::clocks::confirm(&cluster).await;

    cluster.ctl_text("audit retention set default=60 data_access=60 --allow-shorter-retention").await;
    cluster.ctl_text("audit retention run").await;
    assert_on_every_node(&cluster, json!([row("ann")]), 3).await;
    cluster.ctl_text("audit verify").await;

    cluster.ctl_text("subject release ann --tenant acme").await;
    cluster.ctl_text("audit retention run").await;
    assert_on_every_node(&cluster, json!([]), 0).await;
}
