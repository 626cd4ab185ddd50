//! Nested runs spend their budgets on all nodes and are ended, first without faults and then in a storm.
//!
//! Source: DESIGN, "The promises", P1 and P4.

use super::storm;
use crate::client::Job;
use crate::shared::locked;
use crate::world::World;

const ROUND_WITHIN_MS: u64 = 30_000;

pub fn play(world: &mut World) {
    if !world.form() {
        return;
    }
    world.client("agent".to_owned(), Job::Delegate);
    // A gateway that refused every call of a run would pass all other checks.
    let has_spent = |world: &World| locked(&world.shared.oracle).agent.rounds > 0;
    if world.must_reach(ROUND_WITHIN_MS, "the runs could not spend their budget", has_spent).is_some() {
        storm::play(world);
    }
}
