//! Policy as its users meet it, on three nodes. What the scripts do and expect stands in `peers/policy/`; each has a tenant of its own.

use crate::cluster::Cluster;
use crate::scripts::run;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn conditions_masks_questions_and_rehearsals() {
    let cluster = Cluster::start_at(15_000, &[], &[]).await;
    run(
        &cluster,
        "policy",
        &["conditions", "masks", "inspection", "checkers", "health_data", "questions", "rehearse", "authzen"],
    )
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn approvals_for_approvers_and_for_callers() {
    let cluster = Cluster::start_at(15_100, &[], &[]).await;
    // The last one kills a node.
    run(&cluster, "policy", &["approvals", "notices", "flow", "wait"]).await;
}
