//! The clocks of two or three nodes jump by months or years, and return. The seed selects whether they jump ahead on
//! running nodes, ahead across a restart, or back. Nothing may be deleted, and the cluster must recover by itself.
//!
//! Source: DESIGN, "The replicated state machine", log time.

use super::spending::SPENDERS;
use super::storm::{self, CALLERS, is_log_time_ahead};
use crate::client::Job;
use crate::faults::Fault;
use crate::fixtures;
use crate::world::World;

const DAY_MS: i64 = 24 * 3_600_000;
const WRONG_MS: u64 = 3_000;
const PATIENCE_MS: u64 = 20_000;

pub fn play(world: &mut World) -> Option<()> {
    world.form().then_some(())?;
    world.start_clients(CALLERS, SPENDERS);
    world.client("key".to_owned(), Job::CreateExpiringKey);
    world.must_reach(PATIENCE_MS, "a key could not be created", has_valid_key)?;
    let mut nodes = world.shuffled_members();
    nodes.truncate(if world.rng.percent(70) { 2 } else { 3 });
    let far_ms = DAY_MS * if world.rng.percent(50) { 200 } else { 3_650 };
    let (jump_ms, restarts) = match world.options.seed % 3 {
        1 => (far_ms, false),
        2 => (far_ms, true),
        _ => (-far_ms, world.rng.percent(50)),
    };
    world.inflict(&Fault::Clocks(nodes.clone(), jump_ms));
    if restarts {
        for node in &nodes {
            world.inflict(&Fault::Crash(*node));
            world.inflict(&Fault::Restart(*node));
        }
        world.must_reach(PATIENCE_MS, "nodes with wrong clocks did not start", World::all_admit)?;
    }
    world.steps(WRONG_MS).then_some(())?;
    if !restarts && is_log_time_ahead(world) {
        world.shared.violated("log time", "it followed a jump that running nodes could notice");
        return None;
    }
    for node in nodes {
        world.inflict(&Fault::Clock(node, 0));
        let apart_ms = world.rng.between(0, 1_000);
        world.steps(apart_ms).then_some(())?;
    }
    world.must_reach(PATIENCE_MS, "a key did not survive a jump of the clocks", has_valid_key)?;
    storm::end_faults(world);
    Some(())
}

fn has_valid_key(world: &World) -> bool {
    let Ok(key) = fixtures::expiring_key() else { return false };
    world.members().all(|host| {
        host.running().map(|node| node.handle.state()).is_some_and(|state| {
            state.api_keys.get(&key.id).is_some_and(|stored| stored.value.expires_at > Some(state.log_time))
        })
    })
}
