//! Faults and commands under which a majority of the voters stays healthy, and so must keep serving.
//!
//! Source: `raft/RECOVERY.md`, "Clocks" and "Unhealthy nodes".

use only1mcp_domain::model::NodeRole;

use super::leases::leads;
use super::spending::SPENDERS;
use super::storm::{self, CALLERS};
use crate::client::Job;
use crate::faults::Fault;
use crate::operator::REFUSED_REMOVAL;
use crate::shared::locked;
use crate::world::World;

const PATIENCE_MS: u64 = 15_000;
const STEPPED_BACK_MS: u64 = 10_000;
/// Log time follows ticks, which come once a second.
const TICKS_MS: u64 = 2_500;
const COMMANDS_MS: u64 = 120_000;

fn begin(world: &mut World) -> Option<u64> {
    world.form().then_some(())?;
    world.start_clients(CALLERS, SPENDERS);
    world.must_reach(PATIENCE_MS, "nobody leads", |world| (1..=3).any(|node| leads(world, node)))?;
    (1..=3).find(|node| leads(world, *node))
}

fn must_serve(world: &mut World, node: u64) -> Option<()> {
    let since_ms = world.now_ms();
    world.client("probe".to_owned(), Job::Probe(node));
    world.must_reach(PATIENCE_MS, "the healthy nodes answered no call", |world| {
        let oracle = locked(&world.shared.oracle);
        oracle.calls.values().any(|call| call.requested_ms > since_ms && call.sealed.is_some())
    })
}

/// The leader's heartbeats arrive, but nobody can connect to it. A follower in that state changes nothing.
pub fn unreachable_leader(world: &mut World) -> Option<()> {
    let leader = begin(world)?;
    let follower = leader % 3 + 1;
    world.inflict(&Fault::Unreachable(follower, true));
    if world.until(PATIENCE_MS / 3, |world| !leads(world, leader)) {
        world.shared.violated("liveness", "a leader resigned because of one follower");
        return None;
    }
    world.inflict(&Fault::Unreachable(follower, false));
    world.inflict(&Fault::Unreachable(leader, true));
    world.must_reach(PATIENCE_MS, "a leader that nobody can reach kept its leadership", |world| {
        (1..=3).any(|node| node != leader && leads(world, node))
    })?;
    must_serve(world, follower)?;
    world.inflict(&Fault::Unreachable(leader, false));
    storm::end_faults(world);
    Some(())
}

/// All clocks step back by the same time. Log time goes on, but no faster than time does.
pub fn clocks_step_back(world: &mut World) -> Option<()> {
    let leader = begin(world)?;
    // A world begins with an unconfirmed jump of about an hour, into which log time would return.
    let back_ms = world.rng.pick(&[30_000, 7_200_000, 86_400_000]).copied()?;
    let log_time = |world: &World| world.running(leader).map(|node| node.handle.state().log_time);
    world.steps(TICKS_MS).then_some(())?;
    let before = log_time(world)?;
    world.inflict(&Fault::Clocks(vec![1, 2, 3], 0_i64.saturating_sub(back_ms)));
    world.steps(STEPPED_BACK_MS).then_some(())?;
    let passed_ms = log_time(world)?.since_ms(before);
    if !(STEPPED_BACK_MS * 9 / 10 - TICKS_MS..=STEPPED_BACK_MS).contains(&passed_ms) {
        let state = world.running(leader)?.handle.state();
        let (clocks, clock) = (&state.clocks, &state.clock);
        let problem = format!("it went on by {passed_ms} ms from {before:?}, with {clocks:?} and {clock:?}");
        world.shared.violated("log time", problem);
        return None;
    }
    must_serve(world, leader)?;
    world.inflict(&Fault::Clocks(vec![1, 2, 3], 0));
    storm::end_faults(world);
    Some(())
}

/// An operator sends random membership commands while one of three voters is down.
pub fn membership(world: &mut World) -> Option<()> {
    begin(world)?;
    let down = world.rng.between(1, 3);
    let running = down % 3 + 1;
    world.inflict(&Fault::Crash(down));
    world.client("op".to_owned(), Job::Mismanage(down));
    let has_lost_voter = |world: &World| {
        let mut states = world.members().filter_map(|host| host.running()).map(|node| node.handle.state());
        states.any(|state| state.nodes.values().any(|record| record.value.role == NodeRole::Removed))
    };
    world.must_reach(COMMANDS_MS, "the commands did not end", |world| {
        locked(&world.shared.oracle).changed || has_lost_voter(world)
    })?;
    if has_lost_voter(world) || !locked(&world.shared.oracle).faults.contains_key(REFUSED_REMOVAL) {
        world.shared.violated("quorum", "the removal of a voter that the quorum needs was not refused");
        return None;
    }
    must_serve(world, running)?;
    world.inflict(&Fault::Restart(down));
    storm::end_faults(world);
    Some(())
}
