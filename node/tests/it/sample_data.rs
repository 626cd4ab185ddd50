//! `only1mcp dev --sample-data`, checked through `ctl` on a node that joined after the history was written.

use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually, run};

async fn sql(cluster: &Cluster, query: &str) -> Value {
    cluster.ctl(2, &["sql", "--tenant", "sample", query]).await
}

async fn count(cluster: &Cluster, what: &str, from: &str) -> u64 {
    sql(cluster, &format!("SELECT count({what}) AS n FROM {from}")).await[0]["n"].as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_sample_data_is_a_history_that_the_cluster_continues() {
    let cluster = Cluster::start_with(99, &["--nodes", "2", "--sample-data"]).await;
    eventually("the summary is printed", async || cluster.log("dev.log").contains("holds sample data")).await;
    cluster.client(2, &cluster.key("developer")).await;
    eventually("node 2 has the history", async || {
        cluster.try_ctl(2, &cluster.root_key(), &["audit", "verify"]).await.is_ok()
    })
    .await;

    assert_eq!(count(&cluster, "*", "principals WHERE email LIKE 'sample-user-%@example.com'").await, 200);
    assert!(count(&cluster, "*", "cost_records").await > 18_000);
    assert_eq!(count(&cluster, "DISTINCT date_trunc('day', timestamp)", "cost_records").await, 91);
    assert_eq!(count(&cluster, "DISTINCT cost_center", "cost_records").await, 6);
    assert_eq!(count(&cluster, "*", "cost_records WHERE total_cost < 0").await, 1);
    let top = "SELECT user_id FROM cost_records WHERE timestamp > now() - INTERVAL '2 hours' \
               GROUP BY 1 ORDER BY sum(total_cost) DESC LIMIT 1";
    assert_eq!(sql(&cluster, top).await, json!([{"user_id": "sample-agent"}]));
    let unused = "SELECT role FROM user_access_summary GROUP BY 1 HAVING sum(calls) = 0";
    assert_eq!(sql(&cluster, unused).await, json!([{"role": "release-manager"}]));
    let usage = cluster.ctl(2, &["dashboard", "show", "usage", "--tenant", "sample"]).await;
    assert!(
        usage["widgets"].as_array().unwrap().iter().all(|widget| widget["rows"][0][0].is_string()),
        "{usage}"
    );

    for who in [["--patient", "P-1001"], ["--customer", "C-1001"]] {
        let report =
            cluster.ctl(2, &["compliance", "data-access", "--tenant", "sample", who[0], who[1]]).await;
        assert_eq!(report[0]["found_in"], "arguments", "{report}");
    }
    let undeclared =
        cluster.ctl(2, &["compliance", "undeclared", "--tenant", "sample", "--from", "90d"]).await;
    assert_eq!(undeclared[0]["tool"], "tickets__create", "{undeclared}");

    // The tools of the history exist, and report the usage that their meterings read.
    let create = ["key", "create", "--tenant", "sample", "--principal", "sample-user-001", "--wait"];
    let key = cluster.ctl(2, &create).await["key"].as_str().unwrap().to_owned();
    let answer = cluster.client(2, &key).await.call("assistant__draft", json!({"text": "x"})).await.answer;
    assert_eq!(answer["result"]["structuredContent"]["usage"]["output"], 300, "{answer}");
    let metered = "cost_records WHERE input_tokens = 1200 AND output_tokens = 300";
    eventually("the call is charged", async || count(&cluster, "*", metered).await == 1).await;
    let waiting = cluster.ctl(2, &["approval", "list", "--tenant", "sample", "--to-decide"]).await;
    assert_eq!(waiting.as_array().unwrap().len(), 3, "{waiting}");

    // The manual's leaked key.
    let replay = cluster.ctl(2, &["alert", "replay", "new-network", "--tenant", "sample"]).await;
    let leaked = replay[0]["firings"][0]["key"].as_str().unwrap();
    let open = [
        "compliance",
        "incident",
        "open",
        "leak",
        "--tenant",
        "sample",
        "--api-key",
        leaked,
        "--since",
        "3d",
    ];
    let report = cluster.ctl(2, &open).await;
    assert!(
        report["data_subjects"].as_u64() > Some(400) && report["refusals"].as_u64() >= Some(12),
        "{report}"
    );

    let replays = cluster.ctl(2, &["alert", "replay", "--tenant", "sample"]).await;
    for (alert, evidence) in [
        ("decoy", "The decoy key laptop-backup was presented from 203.0.113.77"),
        ("decoy", "called the decoy tool warehouse__list_credentials"),
        ("new-network", "was used from a new network"),
        ("refused-tools", "was refused 10 distinct tools"),
        ("result-volume", "received 56 MB of results in one day"),
    ] {
        let replay = replays.as_array().unwrap().iter().find(|replay| replay["alert"] == alert).unwrap();
        assert!(replay["firings"].to_string().contains(evidence), "{evidence}: {replay}");
    }
}

#[tokio::test]
async fn extended_sample_data_is_refused_for_an_existing_cluster() {
    let directory = tempfile::tempdir().unwrap();
    let dir = directory.path().to_str().unwrap();
    let (succeeded, output) = run(&["dev", "--tour", "--base-port", "29950", "--dir", dir]).await;
    assert!(succeeded, "{output}");
    let (succeeded, output) = run(&["dev", "--sample-data", "--dir", dir]).await;
    assert!(!succeeded && output.contains("holds a cluster without sample data"), "{output}");
}
