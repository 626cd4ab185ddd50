//! A slow leader keeps its leadership until an election timeout has passed, and a dead one is replaced as soon as its
//! lease has expired.
//!
//! Source: `raft/consensus/OVERVIEW.md`, "Elections".

use crate::faults::Fault;
use crate::scenarios::leases::{begin, leads};
use crate::world::World;

/// Longer than a lease and every voter's turn. With a heartbeat interval before it, it is still shorter than a lease
/// and the shortest election timeout.
const SILENCE_MS: u64 = 1_300;
const RECOVERY_MS: u64 = 3_000;
/// Less than Raft's own timer could achieve.
const FAILOVER_MS_MAX: u64 = 1_340;

pub fn play(world: &mut World) {
    let Some((leader, followers)) = begin(world) else { return };
    let term = |world: &World| {
        followers.iter().filter_map(|node| world.running(*node)).map(|node| node.handle.status().term).max()
    };
    let before = term(world);
    followers.iter().for_each(|follower| world.inflict(&Fault::Hold(leader, *follower)));
    if !world.steps(SILENCE_MS) {
        return;
    }
    if term(world) != before {
        return world.shared.violated("liveness", "a slow leader was replaced before an election timeout");
    }
    followers.iter().for_each(|follower| world.inflict(&Fault::Heal(leader, *follower)));
    if !world.steps(RECOVERY_MS) {
        return;
    }

    // A leader pauses its heartbeats when its lease has expired, so it may have been replaced by now.
    let (leaders, followers): (Vec<u64>, Vec<u64>) = (1..=3).partition(|node| leads(world, *node));
    let [leader] = leaders[..] else {
        return world
            .shared
            .violated("liveness", "there is no single leader after the network has recovered");
    };
    // A crashed host of the simulator answers nothing. A cut link refuses connections, as a host without the process does.
    world.inflict(&Fault::Crash(leader));
    followers.iter().for_each(|follower| world.inflict(&Fault::Cut(leader, *follower)));
    if world.steps(FAILOVER_MS_MAX) && !followers.iter().any(|follower| leads(world, *follower)) {
        world.shared.violated("liveness", "a dead leader was not replaced when its lease expired");
    }
}
