//! A bare majority commits entries while the other voters lag. Then one of that majority loses them, and the rest of it
//! goes away. The damaged voter and the lagging ones are a majority too, but must commit nothing.
//!
//! Source: DESIGN, "The promises", P6.

use only1mcp_consensus::{OVERWRITTEN, Status};
use only1mcp_domain::ids::NodeId;

use super::migration;
use super::spending::SPENDERS;
use super::storm::{self, CALLERS};
use crate::faults::{Fault, Faults};
use crate::shared::locked;
use crate::world::World;

const PATIENCE_MS: u64 = 40_000;
/// Enough for messages to arrive and disks to sync.
const SETTLE_MS: u64 = 300;
/// Many election timeouts, because none may open the vote gate.
const WATCHED_MS: u64 = 15_000;
/// More batches than a journal is ahead of the log in a healthy cluster.
const EVIDENCE_BATCHES: u64 = 10;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Damage {
    CutLog,
    /// An old copy of the directory. The lagging voters have seen later activity of the node.
    OldDisk,
}

struct Roles {
    damaged: u64,
    lagging: Vec<u64>,
    intact: Vec<u64>,
}

pub fn play(world: &mut World, damage: Damage) -> Option<()> {
    world.form().then_some(())?;
    world.start_clients(CALLERS, SPENDERS);
    let damaged = world.rng.between(1, 3);
    strike(world, damaged, damage)?;
    storm::end_faults(world);
    Some(())
}

/// Interrupts a storm. Its faults resume before the damaged voter has caught up.
pub fn in_storm(world: &mut World, faults: &mut Faults) -> Option<()> {
    faults.end().iter().for_each(|fault| world.inflict(fault));
    world.hosts.iter().for_each(|host| host.resume());
    migration::end_crashes(world);
    let damage = if world.rng.percent(30) { Damage::CutLog } else { Damage::OldDisk };
    strike(world, faults.rotten_node(), damage)
}

fn strike(world: &mut World, damaged: u64, damage: Damage) -> Option<()> {
    world.must_reach(PATIENCE_MS, "the cluster did not heal", |world| {
        let mut running = world.members().filter_map(|host| host.running());
        world.all_admit() && running.all(|node| node.handle.log_damage().is_none())
    })?;
    world.steps(SETTLE_MS).then_some(())?;
    let roles = Roles::draw(world, damaged);
    copy_disk(world, damaged);
    let (incarnation, sequence) = last_batch(world, damaged, damaged);
    world.must_reach(PATIENCE_MS, "a node posted no activity", |world| {
        roles
            .lagging
            .iter()
            .all(|node| last_batch(world, *node, damaged) > (incarnation, sequence + EVIDENCE_BATCHES))
    })?;
    let lag_index = roles.isolate_lagging(world)?;
    roles.commit_after(world, lag_index)?;

    roles.intact.iter().for_each(|node| world.inflict(&Fault::Crash(*node)));
    let records = highest(world, &[damaged], |status| status.last_log).saturating_sub(lag_index);
    let (fault, name) = match damage {
        Damage::CutLog => {
            (Fault::Lied(damaged, usize::try_from(records).unwrap_or(1), true), "cut log while others lagged")
        }
        Damage::OldDisk => (Fault::OldDirectory(damaged), "old disk while others lagged"),
    };
    world.inflict(&fault);
    locked(&world.shared.oracle).count_coincidence(name);
    set_links(world, &roles.lagging, &roles.majority(), Fault::Heal);
    world.inflict(&Fault::Restart(damaged));
    if world.rng.percent(50) {
        // At the second start the log looks whole.
        world.steps(SETTLE_MS).then_some(())?;
        world.inflict(&Fault::Crash(damaged));
        world.inflict(&Fault::Restart(damaged));
    }
    // INVARIANT: P6
    if world.until(WATCHED_MS, |world| highest(world, &roles.lagging, |status| status.committed) > lag_index)
    {
        let what = format!("n{damaged} helped to overwrite the entries after {lag_index}");
        world.shared.violated("P6 committed entries", what);
    }
    roles.intact.iter().for_each(|node| world.inflict(&Fault::Restart(*node)));
    (!world.shared.is_violated()).then_some(())
}

/// The limit of P6: the copy is newer than anything that the lagging voter has seen, so committed entries are lost. The
/// node that has them must stop, and the others must learn of it.
pub fn undetectable(world: &mut World) -> Option<()> {
    world.form().then_some(())?;
    let damaged = world.rng.between(1, 3);
    let roles = Roles::draw(world, damaged);
    let intact = *roles.intact.first()?;
    world.steps(SETTLE_MS).then_some(())?;
    let lag_index = roles.isolate_lagging(world)?;
    roles.commit_after(world, lag_index)?;
    copy_disk(world, damaged);
    let copied = highest(world, &[damaged], |status| status.last_log);
    roles.commit_after(world, copied)?;

    let others = [roles.lagging.as_slice(), &[damaged]].concat();
    set_links(world, &[intact], &[damaged], Fault::Cut);
    world.host(intact)?.dismiss();
    locked(&world.shared.oracle).overwritten_node = Some(intact);
    world.inflict(&Fault::OldDirectory(damaged));
    locked(&world.shared.watch).digests = Default::default();
    set_links(world, &roles.lagging, &[damaged], Fault::Heal);
    world.inflict(&Fault::Restart(damaged));
    let until = copied + world.rng.between(1, 30);
    world.must_reach(PATIENCE_MS, "two voters without known damage committed nothing", |world| {
        highest(world, &others, |status| status.committed) > until
    })?;
    set_links(world, &[intact], &others, Fault::Heal);
    let is_reported = |world: &World| {
        let fatal = world.running(intact).and_then(|node| node.handle.status().fatal);
        let mut others = others.iter().filter_map(|node| world.running(*node));
        fatal.is_some_and(|why| why.contains(OVERWRITTEN))
            && others.any(|node| node.handle.overwritten_members() == [NodeId(intact)])
    };
    if !world.until(WATCHED_MS, is_reported) {
        world
            .shared
            .violated("P6 overwritten entries", format_args!("n{intact} did not stop and report them"));
    }
    Some(())
}

impl Roles {
    fn draw(world: &mut World, damaged: u64) -> Self {
        let mut lagging = world.shuffled_members();
        lagging.retain(|node| *node != damaged);
        let intact = lagging.split_off(lagging.len() / 2);
        Self { damaged, lagging, intact }
    }

    fn majority(&self) -> Vec<u64> {
        [self.intact.as_slice(), &[self.damaged]].concat()
    }

    /// Returns an index after which the lagging voters have no entry of the majority.
    fn isolate_lagging(&self, world: &mut World) -> Option<u64> {
        set_links(world, &self.lagging, &self.majority(), Fault::Cut);
        world.steps(SETTLE_MS).then(|| highest(world, &self.lagging, |status| status.last_log))
    }

    fn commit_after(&self, world: &mut World, index: u64) -> Option<()> {
        let until = index + world.rng.between(2, 12);
        world.must_reach(PATIENCE_MS, "a majority committed nothing", |world| {
            highest(world, &self.intact, |status| status.applied) > until
        })
    }
}

fn set_links(world: &mut World, left: &[u64], right: &[u64], fault: fn(u64, u64) -> Fault) {
    for a in left {
        right.iter().for_each(|b| world.inflict(&fault(*a, *b)));
    }
}

fn copy_disk(world: &World, node: u64) {
    if let Some(host) = world.host(node) {
        *locked(&host.backup) = host.disk.copy();
    }
}

fn highest(world: &World, nodes: &[u64], index: fn(Status) -> u64) -> u64 {
    nodes
        .iter()
        .filter_map(|node| world.running(*node))
        .map(|node| index(node.handle.status()))
        .max()
        .unwrap_or(0)
}

/// Returns the incarnation and sequence of the last batch of `sender` that `node` has applied.
fn last_batch(world: &World, node: u64, sender: u64) -> (u64, u64) {
    let state = world.running(node).map(|node| node.handle.state());
    let activity = state.as_ref().and_then(|state| state.activity.get(&NodeId(sender)));
    activity.map_or((0, 0), |activity| (activity.incarnation.0, activity.last_sequence))
}
