//! Three regions with a voter in each and round trips of 80 to 200 ms. The leader's region is lost for a while, and
//! later another is cut off. Calls continue in the others, no node admits on state older than the bound, and nothing is
//! lost.

use std::time::Duration;

use only1mcp_consensus::Timing;

use crate::client::Job;
use crate::faults::Fault;
use crate::scenarios::{leases, storm};
use crate::shared::locked;
use crate::world::World;

/// The latency in one direction.
pub const LATENCIES: (Duration, Duration) = (Duration::from_millis(40), Duration::from_millis(100));
/// As `ctl cluster settings set --preset regions`.
pub const TIMING: Timing = Timing { heartbeat_ms: 300, election_ms_min: 1_500, election_ms_max: 3_000 };
const CALLERS: u64 = 4;
const SPENDERS: u64 = 3;
const CALM_MS: u64 = 2_000;
/// How long the region is lost: longer than three elections and a call's timeout, so that the others continue without
/// it.
const LOST_MS: u64 = 15_000;
/// Callers also choose the lost node, and then wait ten seconds. If none was answered this long after the loss, another
/// client calls a surviving node.
const PROBE_AFTER_MS: u64 = 10_000;

pub fn play(world: &mut World) {
    if !world.form() {
        return;
    }
    world.start_clients(CALLERS, SPENDERS);
    if !world.steps(CALM_MS) {
        return;
    }
    let Some(leader) = (1..=3).find(|node| leases::leads(world, *node)) else {
        return world.shared.violated("liveness", "nobody leads a cluster without faults");
    };
    let answered = locked(&world.shared.oracle).answered_calls;
    let is_silent = |world: &World| locked(&world.shared.oracle).answered_calls == answered;
    world.inflict(&Fault::Crash(leader));
    if !world.steps(PROBE_AFTER_MS) {
        return;
    }
    if is_silent(world) {
        world.client("pr".to_owned(), Job::Probe(leader % 3 + 1));
    }
    if !world.steps(LOST_MS - PROBE_AFTER_MS) {
        return;
    }
    if is_silent(world) {
        return world.shared.violated("liveness", "no call was answered while a region was lost");
    }
    world.inflict(&Fault::Restart(leader));
    if !world.steps(CALM_MS) {
        return;
    }
    let cut: Vec<Fault> =
        (1..=3).filter(|node| *node != leader).map(|node| Fault::Cut(leader, node)).collect();
    cut.iter().for_each(|fault| world.inflict(fault));
    if !world.steps(LOST_MS) {
        return;
    }
    for fault in &cut {
        if let Fault::Cut(a, b) = fault {
            world.inflict(&Fault::Heal(*a, *b));
        }
    }
    world.shared.trace.line("--", "all faults have ended");
    locked(&world.shared.oracle).faults_over = true;
    storm::heal(world);
}
