//! A follower is so far away that everything it learns is already old, and then it is cut off completely. It must not
//! decide on state older than the bound. Decisions on rights that were revoked by then are detected when they are
//! applied.
//!
//! Source: `raft/enforcer/OVERVIEW.md`, "Freshness and revocation": fresh "as of the time the request was sent";
//! DESIGN, "The promises", P4.

use crate::client::{GRANTS, Job, REVOKES};
use crate::faults::Fault;
use crate::scenarios::{leases, storm};
use crate::shared::locked;
use crate::world::World;

const CALLERS: u64 = 4;
const SPENDERS: u64 = 3;
const CALM_MS: u64 = 1_500;
/// The latency in one direction. A round trip plus the replication of an entry takes less than the bound, so the node
/// is fresh occasionally.
const FAR_MS: (u64, u64) = (420, 600);
/// How often the administrator alternates between granting and revoking.
const TURNS: u64 = 8;
const TURN_MS: (u64, u64) = (350, 600);
/// Long enough that the node cannot count as fresh anymore by any calculation.
const CUT_MS: u64 = 3_500;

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
    let follower = if leader == 1 { 2 } else { 1 };
    let others: Vec<u64> = (1..=3).filter(|node| *node != follower).collect();
    let far_ms = world.rng.between(FAR_MS.0, FAR_MS.1);
    others.iter().for_each(|node| world.inflict(&Fault::Slow(follower, *node, far_ms)));
    {
        let mut oracle = locked(&world.shared.oracle);
        oracle.members.retain(|node| *node != follower);
        oracle.lagging_node = Some(follower);
    }
    world.client("in".to_owned(), Job::Intrude);
    for turn in 0..TURNS {
        let does = if turn.is_multiple_of(2) { GRANTS } else { REVOKES };
        locked(&world.shared.oracle).administrator_does = Some(does);
        let turn_ms = world.rng.between(TURN_MS.0, TURN_MS.1);
        if !world.steps(turn_ms) {
            return;
        }
    }
    others.iter().for_each(|node| world.inflict(&Fault::Cut(follower, *node)));
    if !world.steps(CUT_MS) {
        return;
    }
    others.iter().for_each(|node| world.inflict(&Fault::Heal(follower, *node)));
    world.shared.trace.line("--", "all faults have ended");
    {
        let mut oracle = locked(&world.shared.oracle);
        oracle.lagging_node = None;
        oracle.administrator_does = None;
        oracle.members.push(follower);
        oracle.faults_over = true;
    }
    storm::heal(world);
}
