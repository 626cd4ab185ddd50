//! A single-node cluster, whose log replaces its journal, crashes repeatedly under load. Then a second node joins,
//! and in some worlds leaves, while the crashes continue. Every call is still recorded and charged once.

use super::spending::SPENDERS;
use super::storm::{CALLERS, heal, wait_for_learner};
use crate::faults::Fault;
use crate::shared::locked;
use crate::world::World;

const BACK_MS: u64 = 30_000;

pub fn play(world: &mut World) {
    if !world.form() {
        return;
    }
    world.start_clients(CALLERS, SPENDERS);
    if !world.until(BACK_MS, leaves_journal_out) {
        world.shared.violated("one sync", "a node that is alone journals every batch");
        return;
    }
    if !crash(world, 3) {
        return;
    }
    world.change();
    if crash(world, 2) && wait_for_learner(world) && crash(world, 1) {
        locked(&world.shared.oracle).faults_over = true;
        heal(world);
    }
}

fn leaves_journal_out(world: &World) -> bool {
    let state = world.running(1).map(|running| running.handle.state());
    state.is_some_and(|state| state.activity.values().any(|activity| activity.unjournaled > 0))
}

fn crash(world: &mut World, times: usize) -> bool {
    (0..times).all(|_| {
        let runs_ms = world.rng.between(50, 2_000);
        if !world.steps(runs_ms) {
            return false;
        }
        world.inflict(&Fault::Crash(1));
        world.inflict(&Fault::Restart(1));
        let is_back =
            world.until(BACK_MS, |world| world.running(1).is_some_and(|running| running.enforcer.is_some()));
        if !is_back && !world.shared.is_violated() {
            world.shared.violated("liveness", "the node did not come back");
        }
        is_back
    })
}
