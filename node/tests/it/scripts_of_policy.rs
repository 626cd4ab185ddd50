//! Policy as its users meet it, on three nodes. What the scripts do and expect stands in `peers/policy/`; each has a tenant of its own.

use crate::cluster::{BINARY, Cluster};
use crate::scripts::run;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_conditions_masks_questions_and_rehearsals() {
    let cluster = Cluster::start_at(15_000, &[], &[]).await;
    run(
        &cluster,
        "policy",
        &[
            "conditions",
            "masks",
            "inspection",
            "placeholders",
            "checkers",
            "health_data",
            "questions",
            "rehearse",
            "authzen",
        ],
    )
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_approvals_for_approvers_and_for_callers() {
    let cluster = Cluster::start_at(15_100, &[], &[]).await;
    // The last one kills a node.
    run(&cluster, "policy", &["approvals", "notices", "flow", "wait"]).await;
}

/// Returns the binary in `ONLY1MCP_BIN`, so that another build can be tried.
pub fn named_binary() -> String {
    std::env::var("ONLY1MCP_BIN").unwrap_or_else(|_| BINARY.to_owned())
}

pub async fn start_named_binary(base_port: u16) -> Cluster {
    Cluster::start_program(&named_binary(), base_port, &[], &[]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_what_was_decided_is_forwarded_and_delivered() {
    run(&start_named_binary(15_700).await, "policy", &["variants/quick", "resources", "deliveries"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_servers_execute_only_admitted_variants() {
    run(&start_named_binary(15_800).await, "policy", &["variants/long"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_every_kind_of_message_is_protected_like_a_result() {
    run(&start_named_binary(15_200).await, "policy", &["coverage"]).await;
}
