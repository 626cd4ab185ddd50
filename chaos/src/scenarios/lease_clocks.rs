//! Scenarios with wrong clocks during a lease. The leader's clock may be slower than those of the followers that its
//! lease relies on, and it may stop while the host sleeps. No other node may be elected while the leader still answers
//! reads from that lease.
//!
//! Source: Gray and Cheriton, "Leases" (SOSP 1989), on clocks that fail: the holder's slow, the grantor's fast.

use crate::faults::Fault;
use crate::scenarios::leases::{begin, watch};
use crate::world::World;

/// How much faster the followers' clocks are. An early election begins half a heartbeat after the promise of 1,000 ms:
/// with clocks twice as fast, after 525 ms of the leader's, when half of its lease is over but not all.
const FASTER_PER_MILLE: u64 = 900;
const MUCH_FASTER_PER_MILLE: u64 = 1_100;
const WATCHED_MS: u64 = 6_000;
/// Longer than the lease and the longest election timeout.
const SLEPT_MS: u64 = 2_500;

/// Makes the followers' clocks fast at the moment when they are cut off from the leader.
pub fn drift(world: &mut World) {
    let Some((leader, followers)) = begin(world) else { return };
    let faster = world.rng.between(FASTER_PER_MILLE, MUCH_FASTER_PER_MILLE);
    for follower in &followers {
        if let Some(host) = world.host(*follower) {
            host.monotonic_skew.run(faster);
        }
        world.inflict(&Fault::Cut(leader, *follower));
    }
    world.shared.trace.line("--", format_args!("the followers' clocks are fast by {faster} per mille"));
    watch(world, leader, &followers, WATCHED_MS);
}

/// Puts the leader's host to sleep, which by its own clock takes no time.
pub fn sleep(world: &mut World) {
    let Some((leader, followers)) = begin(world) else { return };
    let slept_ms = world.rng.between(SLEPT_MS, SLEPT_MS.saturating_mul(20));
    for follower in &followers {
        world.inflict(&Fault::Cut(leader, *follower));
        if let Some(host) = world.host(*follower) {
            host.monotonic_skew.jump(slept_ms);
        }
    }
    if let Some(host) = world.host(leader) {
        host.clock.slept(slept_ms);
    }
    world.shared.trace.line("--", format_args!("node {leader} sleeps for {slept_ms} ms"));
    watch(world, leader, &followers, WATCHED_MS);
}
