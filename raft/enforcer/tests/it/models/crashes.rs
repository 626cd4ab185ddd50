//! What a request is charged if its node crashes.

use std::sync::atomic::Ordering;

use only1mcp_cluster::ReportedUsage;
use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::limits;
use only1mcp_domain::price::Meter;

use super::setup::*;
use crate::world::World;

/// 500 new and 50,000 cached tokens of input cost 51,500.
fn so_far(output: u64) -> ReportedUsage {
    let amounts = usage(500, output).amounts.with(Meter::CacheRead, 50_000);
    ReportedUsage { amounts, estimated: true, ..ReportedUsage::default() }
}

async fn assert_charged(world: &World, micro_usd: i128, basis: CostBasis) {
    pass(1).await;
    let [cost] = costs(world).try_into().unwrap();
    assert_eq!((&*cost.provider, &*cost.model, cost.basis()), ("maker", "l1", basis));
    let total = micro_usd * MICRO;
    assert_eq!((cost.total().unwrap().0, world.posted()["budget/b"]), (total, (total, 0)));
}

#[tokio::test(start_paused = true)]
async fn last_checkpoint_is_charged_once_however_late_and_often_the_node_restarts() {
    for is_alone in [false, true] {
        let mut world = world(25_000_000, |_| {}).await;
        world.cluster.alone.store(is_alone, Ordering::SeqCst);
        let call = admitted(&world, request(200_000, None)).await;
        for output in [0, 1_000] {
            call.checkpoint(&so_far(output));
            pass(1).await;
        }
        // The journal is shortened meanwhile.
        pass(150).await;
        world.die_while_starting().await;
        world.crash().await;
        world.crash().await;
        assert_charged(&world, 66_500, CostBasis::Estimated).await;
    }
}

#[tokio::test(start_paused = true)]
async fn completed_call_is_not_charged_its_checkpoint() {
    let mut world = world(25_000_000, |_| {}).await;
    let call = admitted(&world, request(200_000, None)).await;
    call.checkpoint(&so_far(0));
    pass(1).await;
    end(call, usage(100, 10)).await;
    world.crash().await;
    assert_charged(&world, 450, CostBasis::Reported).await;
}

#[tokio::test(start_paused = true)]
async fn dropped_call_is_charged_its_checkpoint() {
    let world = world(25_000_000, |_| {}).await;
    admitted(&world, request(200_000, None)).await.checkpoint(&so_far(0));
    assert_charged(&world, 51_500, CostBasis::Estimated).await;
}

#[tokio::test(start_paused = true)]
async fn checkpoint_is_written_when_the_cost_has_grown_by_a_quarter() {
    let world = world(25_000_000, |_| {}).await;
    let call = admitted(&world, request(200_000, None)).await;
    // Keeps every other record out of the journal.
    world.cluster.alone.store(true, Ordering::SeqCst);
    pass(1).await;
    for (output, is_written) in [(0, true), (252, false), (253, true)] {
        let before = world.journaled_bytes();
        call.checkpoint(&so_far(output));
        pass(1).await;
        assert_eq!(world.journaled_bytes() > before, is_written, "{output}");
    }
}

#[tokio::test(start_paused = true)]
async fn call_without_a_checkpoint_has_just_begun_unless_the_last_release_may_have_run_it() {
    for (level, bytes, charged, basis) in [
        (limits::FEATURE_LEVEL_MAX, 1_000, 750, CostBasis::Estimated),
        (limits::FEATURE_LEVEL_MAX, 200_000, 98_304, CostBasis::Estimated),
        (limits::RELEASE_36, 1_000, 4_500, CostBasis::Hold),
    ] {
        let mut world =
            world(25_000_000, |state| state.cluster.as_mut().unwrap().settings.value.feature_level = level)
                .await;
        let call = admitted(&world, request(bytes, 100)).await;
        call.sealed().await.unwrap();
        world.crash().await;
        assert_charged(&world, charged, basis).await;
    }
}
