//! Puts markers into free text, erases a person or purges the tenant, and then searches every output for them. The nodes
//! run the binary in `ONLY1MCP_BIN`, if that is set.

mod calls;
mod person;
mod site;
mod tenant;

use self::site::Site;
use crate::steps::{Steps, step};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_no_marker_survives_erasure_or_purge() {
    let site = Site::start(12_700, "1", &[]).await;
    let mut steps = Steps::default();
    step!(steps, person::erasure_reaches_free_text(&site));
    step!(steps, person::user_agent_needs_the_same_permission_everywhere(&site));
    tenant::mark_records(&site).await;
    step!(steps, tenant::purge_leaves_no_marker(&site));
}

/// With small segments, so that the purge rewrites many. A node that misses the purge must end up with the same ones.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_no_marker_in_any_field_survives_a_purge_on_any_node() {
    let variables = [("ONLY1MCP_TEST_SEGMENT_EVENTS", "50")];
    let mut site = Site::start(12_800, "3", &variables).await;
    tenant::mark_records(&site).await;
    tenant::mark_other_fields(&site).await;
    site.cluster.kill(3);
    site.cluster.leader().await;
    Box::pin(tenant::purge_leaves_no_marker(&site)).await;
    site.cluster.kill(2);
    (2..=3).for_each(|number| site.cluster.spawn_in(number, &variables));
    for number in 2..=3 {
        site.cluster.wait_ready(number).await;
        tenant::node_has_the_rewritten_segments(&site, number).await;
    }
}

/// With small segments, so that searches use their indexes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_texts_of_calls_are_usable_until_their_caller_is_erased() {
    let site = Site::start(12_900, "1", &[("ONLY1MCP_TEST_SEGMENT_EVENTS", "10")]).await;
    Box::pin(calls::erasure_reaches_texts_of_calls(&site)).await;
    Box::pin(calls::pseudonyms_end_with_their_generation(&site)).await;
}
