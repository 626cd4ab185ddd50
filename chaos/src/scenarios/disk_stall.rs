//! The leader's disk stalls while its network works. A short stall changes nothing. In a long one another node takes over
//! and serves, and the stalled node reports it until its disk has recovered.
//!
//! Source: `raft/RECOVERY.md`, "Unhealthy nodes".

use super::leases::leads;
use super::spending::SPENDERS;
use super::storm::{self, CALLERS};
use crate::client::Job;
use crate::faults::Fault;
use crate::shared::locked;
use crate::world::World;

const SHORT_STALL_MS: u64 = 2_000;
const RECOVERY_MS: u64 = 4_000;
const REPLACED_MS: u64 = 6_000;
const SERVED_MS: u64 = 15_000;

pub fn play(world: &mut World) -> Option<()> {
    world.form().then_some(())?;
    world.start_clients(CALLERS, SPENDERS);
    world.must_reach(REPLACED_MS, "nobody leads", |world| (1..=3).any(|node| leads(world, node)))?;
    let leader = (1..=3).find(|node| leads(world, *node))?;
    let other = leader % 3 + 1;
    let reports_stall =
        |world: &World| world.running(leader).is_some_and(|node| node.handle.disk_stall().is_some());
    for (is_stalled, ms) in [(true, SHORT_STALL_MS), (false, RECOVERY_MS)] {
        world.inflict(&Fault::Stall(leader, is_stalled));
        if world.until(ms, |world| reports_stall(world) || !leads(world, leader)) {
            world.shared.violated("liveness", "a leader stepped aside after one slow write");
            return None;
        }
    }

    world.inflict(&Fault::Stall(leader, true));
    world.must_reach(REPLACED_MS, "a leader with a stalled disk kept its leadership", |world| {
        reports_stall(world) && (1..=3).any(|node| node != leader && leads(world, node))
    })?;
    let since_ms = world.now_ms();
    world.client("probe".to_owned(), Job::Probe(other));
    world.must_reach(SERVED_MS, "the healthy nodes answered no call", |world| {
        let oracle = locked(&world.shared.oracle);
        oracle.calls.values().any(|call| call.requested_ms > since_ms && call.sealed.is_some())
    })?;
    world.inflict(&Fault::Stall(leader, false));
    world
        .must_reach(RECOVERY_MS, "a recovered disk still counts as stalled", |world| !reports_stall(world))?;
    storm::end_faults(world);
    Some(())
}
