//! The trail across a jump of log time, and across its rewind.

use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::ids::{AuditIndex, NodeId, TenantId};
use only1mcp_domain::limits::release_35;
use only1mcp_domain::model::ClockAdjustment;
use only1mcp_domain::time::TimestampMs;
use only1mcp_index::Probe;

use crate::indexes::{candidates, wait_until_indexed};
use crate::retention::wait_until_closed;
use crate::spender::{Spender, read_costs};
use crate::world::World;

// INVARIANT: P1, P3
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_history_survives_a_jump_and_stays_in_order_after_the_rewind() {
    let mut world = World::new(2).await;
    (world.segment_events, world.snapshot_every, world.keep, world.level) = (16, 10, 2, release_35::RECOVERY);
    world.form().await;
    let (mut spender, handle) = (Spender::start(&mut world).await, world.handle(1));
    spender.spend(&mut world, 12).await;
    let (back, first_wrong) = (TimestampMs(world.now_ms + 1_000), handle.state().chain.index.0 + 1);
    world.advance_days(3_660);
    spender.spend(&mut world, 12).await;
    wait_until_closed(&world, 1).await;
    assert!(handle.retention_due(AuditIndex(1)).await.unwrap().is_none());
    spender.assert_complete(&handle).await;

    world.now_ms = back.0;
    world.command(1, Command::AdjustClock(ClockAdjustment::Return), Via::Node(NodeId(1))).await;
    let (acme, end) = (TenantId::new("acme").unwrap(), back.plus_ms(1_000));
    for since_jump in 12..30 {
        spender.assert_complete(&handle).await;
        assert_eq!(read_costs(&handle, &acme, back, end).await.unwrap().len(), since_jump);
        assert!(read_costs(&handle, &acme, end, TimestampMs(u64::MAX)).await.unwrap().is_empty());
        spender.spend(&mut world, 1).await;
    }
    wait_until_closed(&world, 1).await;
    wait_until_indexed(&world, 1).await;
    let found = candidates(&world, 1, &Probe::all().during(back.0, end.0));
    assert!((first_wrong..first_wrong + 70).all(|index| found.contains(&index)), "{found:?}");

    world.join(2).await;
    world.agree(&[1, 2]).await;
    wait_until_closed(&world, 2).await;
    spender.assert_complete(&world.handle(2)).await;

    // The wrongly dated segments expire with their neighbors, and hold up none of them.
    world.advance_days(3_000);
    let confirm = ClockAdjustment::Confirm { until: TimestampMs(world.now_ms) };
    world.command(1, Command::AdjustClock(confirm), Via::ApiKey).await;
    world.tick_of(1, 1).await;
    world.tick_of(1, 2).await;
    for from in (first_wrong..first_wrong + 60).step_by(world.segment_events) {
        assert!(handle.retention_due(AuditIndex(from)).await.unwrap().is_some(), "from event {from}");
    }
}
