//! The console in Chromium. What the scripts do and expect is in `peers/console/`.

use crate::cluster::Cluster;
use crate::scripts::{lift_all_quotas, run, start};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_each_audience_completes_a_task() {
    // The last one kills a node.
    let tasks = [
        "login",
        "everyone",
        "approver",
        "people",
        "records",
        "upstreams",
        "models",
        "security",
        "finance",
        "operator",
    ];
    run(&start(52).await, "console", &tasks).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_every_page_is_accessible_in_both_themes() {
    let cluster = Cluster::start_with(53, &["--nodes", "1", "--sample-data"]).await;
    let pages = only1mcp_console::routes().filter(|route| route.method == "GET").map(|route| route.path);
    std::fs::write(cluster.path("routes.json"), serde_json::json!(pages.collect::<Vec<_>>()).to_string())
        .unwrap();
    run(&cluster, "console", &["pages", "protection"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_an_empty_tenant_is_set_up_within_the_step_goals() {
    run(&Cluster::start_at(16_100, &[], &[]).await, "console", &["company", "setup", "search"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_task_pages_have_the_effect_that_they_report() {
    let cluster = Cluster::start_at(16_200, &["--nodes", "1"], &[]).await;
    lift_all_quotas(&cluster).await;
    run(
        &cluster,
        "console",
        &["sso", "drafts", "lists", "servers", "tools", "notify", "explain", "budget", "runs"],
    )
    .await;
}
