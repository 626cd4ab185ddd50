//! Real nodes that boot with wrong clocks, and the commands of `operations/nodes.md`.

use serde_json::json;

use crate::cluster::{Cluster, eventually};
use crate::runbooks::documented;

const AHEAD: (&str, &str) = ("ONLY1MCP_TEST_DAYS_AHEAD", "100");

/// Runs the manual's `ctl` command that has these words.
async fn follow(cluster: &Cluster, heading: &str, words: &str, more: &[&str]) -> Result<(), String> {
    let command = documented("operations/nodes.md", heading, words);
    let args: Vec<&str> = command.iter().skip(1).map(String::as_str).chain(more.iter().copied()).collect();
    cluster.try_ctl(1, &cluster.root_key(), &args).await.map(drop)
}

/// Confirms the time that the nodes' clocks show.
pub async fn confirm(cluster: &Cluster) {
    let shown = cluster.ctl(1, &["cluster", "clock", "show"]).await;
    let time = ["--time", shown["node_time"].as_str().unwrap()];
    follow(cluster, "Confirm the time", "clock confirm", &time).await.unwrap();
}

fn reboot(cluster: &mut Cluster, environment: &[(&str, &str)]) {
    (1..=3).for_each(|number| cluster.kill(number));
    (1..=3).for_each(|number| cluster.spawn_in(number, environment));
}

/// Waits for the nodes and makes a call, after which the report and the trail of the last days have `count` calls.
async fn call(cluster: &Cluster, key: &str, count: usize) {
    for number in 1..=3 {
        cluster.wait_ready(number).await;
    }
    cluster.client(1, key).await.call_until_sealed("demo__echo", json!({"text": "x"})).await;
    let shown = cluster.ctl(1, &["cluster", "clock", "show"]).await;
    let now: jiff::Timestamp = shown["log_time"].as_str().unwrap().parse().unwrap();
    let [from, to] = [-48, 48]
        .map(|hours| only1mcp_text::time::format(now + jiff::SignedDuration::from_hours(hours), "%F"));
    let period = format!("{from}..{to}");
    eventually("the calls are reported", async || {
        let report = cluster.ctl(2, &["cost", "report", "--tenant", "acme", "--period", &period]).await;
        let mut groups = report["groups"].as_array().unwrap().iter();
        groups.any(|group| group.to_string().contains("developer") && group["records"] == count)
    })
    .await;
    let query = format!("audit query --tenant acme --kind AccessGranted --from {from} --to {to}");
    let events = cluster.ctl_text(&query).await;
    assert_eq!(events.lines().filter(|line| line.contains("demo__echo")).count(), count, "{events}");
}

/// Makes a call, and another after a reboot 100 days ahead. Also returns two keys, of which the second has then expired.
async fn ahead(base_port: u16) -> (Cluster, [String; 2]) {
    let mut cluster = Cluster::start_at(base_port, &[], &[]).await;
    cluster.keep_demo();
    cluster.ctl_text("price set echo --tools demo__echo --line call=0.02 --tenant acme --wait").await;
    let create = ["key", "create", "--tenant", "acme", "--principal", "developer", "--wait", "--ttl"];
    let new_key =
        async |ttl| cluster.ctl(1, &[&create[..], &[ttl]].concat()).await["key"].as_str().unwrap().to_owned();
    let keys = [new_key("200d").await, new_key("80d").await];
    call(&cluster, &keys[1], 1).await;
    reboot(&mut cluster, &[AHEAD]);
    call(&cluster, &keys[0], 1).await;
    assert!(cluster.try_ctl(1, &keys[1], &["whoami"]).await.is_err());
    // Builds the totals of the days that only seem to have ended.
    cluster.ctl(2, &["cost", "report", "--tenant", "acme", "--period", "2020-01-01..2200-01-01"]).await;
    (cluster, keys)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_a_cluster_that_booted_ahead_returns_with_its_clocks() {
    let (mut cluster, [_, short]) = ahead(11_300).await;
    assert!(cluster.metric(1, "only1mcp_clock_unconfirmed_seconds").await > 99.0 * 86_400.0);
    assert!(cluster.ctl_text("cluster status").await.contains("clock confirm"));
    let refusal = follow(&cluster, "Confirm the time", "clock confirm", &[]).await.unwrap_err();
    assert!(refusal.contains("from the node's clock"), "{refusal}");
    reboot(&mut cluster, &[]);
    call(&cluster, &short, 3).await;
    cluster.ctl(3, &["audit", "verify"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_an_operator_repairs_log_time_that_was_confirmed_by_mistake() {
    let (mut cluster, [long, short]) = ahead(11_400).await;
    confirm(&cluster).await;
    reboot(&mut cluster, &[]);
    let repair = async || follow(&cluster, "Repair log time", "clock repair", &[]).await.is_ok();
    eventually("log time is repaired", repair).await;
    call(&cluster, &long, 3).await;
    assert!(cluster.try_ctl(1, &short, &["whoami"]).await.is_err());
    assert!(
        cluster.ctl_text("audit query --tenant system --from 1h --limit 0").await.contains("clock.repair")
    );
    cluster.ctl(3, &["audit", "verify"]).await;
}
