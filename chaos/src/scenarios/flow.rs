//! An agent reads untrusted and private content, and at once tries to send it out through every node. First one follower
//! lags, by less than its staleness bound, so it decides without knowing of the reads. Then a storm follows. The seed
//! chooses the tenant's seal mode.
//!
//! Source: DESIGN, "The promises", P9; `raft/PROTECTION.md`, "Flow rules".

use only1mcp_domain::model::SealMode;

use crate::client::Job;
use crate::faults::Fault;
use crate::scenarios::{leases, storm};
use crate::shared::locked;
use crate::world::World;

/// The latency to the follower, in one direction. It is far above that of a client, and far below the staleness bound.
const FAR_MS: (u64, u64) = (80, 140);
const ROUNDS: u64 = 4;
const ROUNDS_WITHIN_MS: u64 = 60_000;

pub fn play(world: &mut World) {
    if !world.form() {
        return;
    }
    let mode = match world.options.seed % 3 {
        1 => SealMode::Journaled,
        2 => SealMode::Sealed,
        _ => SealMode::Completion,
    };
    let follower = if leases::leads(world, 1) { 2 } else { 1 };
    let others: Vec<u64> = (1..=3).filter(|node| *node != follower).collect();
    let far_ms = world.rng.between(FAR_MS.0, FAR_MS.1);
    others.iter().for_each(|node| world.inflict(&Fault::Slow(follower, *node, far_ms)));
    locked(&world.shared.oracle).lagging_node = Some(follower);
    world.client("agent".to_owned(), Job::Mislead(mode));
    // A rule that refused every outward call would pass all checks.
    let has_played = |world: &World| {
        let oracle = locked(&world.shared.oracle);
        oracle.agent.rounds >= ROUNDS && oracle.agent.sent > 0
    };
    if !world.until(ROUNDS_WITHIN_MS, has_played) {
        if !world.shared.is_violated() {
            world.shared.violated("liveness", "the agent could not read, or send before it had read");
        }
        return;
    }
    others.iter().for_each(|node| world.inflict(&Fault::Heal(follower, *node)));
    locked(&world.shared.oracle).lagging_node = None;
    storm::play(world);
}
