//! A restarted voter does not remember its promise to the leader. If it voted at once, another node could be elected
//! while the old leader still answers reads from its lease.
//!
//! Source: `raft/consensus/OVERVIEW.md`, "Reads": a restarted voter forgets its lease promise.
//!
//! Both followers lose power and restart at once, cut off from the leader, whose lease still relies on their answers.

use crate::faults::Fault;
use crate::scenarios::leases::{begin, watch};
use crate::world::World;

/// How much faster the restarted followers' clocks are, within what leases tolerate. With exact clocks the shortest
/// election timeout already outlasts the half of the lease that is used, and the gate would not be needed.
const FASTER_PER_MILLE: u64 = 900;
/// The number of steps without a pending write, enough for everything written to be synced.
const QUIET_STEPS: usize = 50;
const QUIET_STEPS_MAX: usize = 1_000;
/// Enough for several elections.
const WATCHED_MS: u64 = 8_000;

pub fn play(world: &mut World) {
    let Some((leader, followers)) = begin(world) else { return };
    let mut quiet = 0;
    for _ in 0..QUIET_STEPS_MAX {
        quiet = if is_quiet(world) { quiet + 1 } else { 0 };
        if quiet >= QUIET_STEPS || !world.step() {
            break;
        }
    }
    world.hosts.iter().for_each(|host| host.disk.pump());
    for follower in &followers {
        world.inflict(&Fault::Crash(*follower));
        world.inflict(&Fault::Cut(leader, *follower));
        world.inflict(&Fault::Restart(*follower));
    }
    for follower in &followers {
        if let Some(host) = world.host(*follower) {
            host.monotonic_skew.run(FASTER_PER_MILLE);
        }
    }
    watch(world, leader, &followers, WATCHED_MS);
}

/// Whether no write is pending. A follower that lost the end of its log does not vote until it gets the entries again.
/// Here only the leader, which is cut off, could send them, so nobody would be elected.
fn is_quiet(world: &World) -> bool {
    let statuses = (1..=3).filter_map(|node| world.running(node)).map(|running| running.handle.status());
    let logs: Vec<_> = statuses.map(|status| (status.last_log, status.committed)).collect();
    logs.len() == 3
        && logs.iter().all(|(last, committed)| {
            last == committed
                && Some((last, committed)) == logs.first().map(|(last, committed)| (last, committed))
        })
}
