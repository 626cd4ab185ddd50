//! Random faults under load. Then all faults end, and the cluster must recover, serve every client and have kept its
//! promises.

use only1mcp_index::{Probe, Span};

use super::replacement::Replacement;
use super::spending::{self, SPENDERS};
use super::{damaged_voter, migration};
use crate::faults::{Fault, Faults, SEGMENT_ROT};
use crate::invariants::horizon;
use crate::node::RunningNode;
use crate::shared::locked;
use crate::world::{World, judge, read_back};

pub const CALLERS: u64 = 4;
const FAULTS_MS: u64 = 8_000;
/// Long enough for a stall to be detected, and for restarted nodes to commit with wrong clocks.
const SEVERE_FAULTS_MS: u64 = 14_000;
/// The time to recover after all faults have ended.
const HEAL_MS: u64 = 30_000;
/// The time for the administrator's last write with its retries.
const DRAIN_MS: u64 = 12_000;
/// As long as a replacement.
const CHANGED_MS: u64 = 30_000;
const SETTLE_MS: u64 = 8_000;
/// The interval between reads of the whole trail, which are slow compared with a simulated millisecond.
const READ_EVERY_MS: u64 = 50;

pub fn play(world: &mut World) {
    if !world.form() {
        return;
    }
    world.start_clients(CALLERS, SPENDERS);
    let shape = world.shared.shape;
    if shape.upgrades && !migration::begin_storm(world) {
        return;
    }
    let replacement = Replacement::draw(&mut world.rng, shape.rots);
    // Members change one at a time, and only one of three nodes may lose data.
    let keeps_members = replacement == Replacement::None;
    let mut faults = Faults::new(world.rng.fork(), world.now_ms(), &shape, keeps_members);
    let changes = keeps_members && shape.changes;
    if changes {
        world.change();
    }
    let faults_ms = if shape.is_severe { SEVERE_FAULTS_MS } else { FAULTS_MS };
    let begins_ms = world.rng.between(faults_ms / 4, faults_ms * 3 / 4);
    if !strike(world, &mut faults, begins_ms) {
        return;
    }
    if shape.is_severe && keeps_members && !changes && damaged_voter::in_storm(world, &mut faults).is_none() {
        return;
    }
    let replaced_node = match replacement.begin(world, &mut faults) {
        Ok(replaced_node) => replaced_node,
        Err(()) => return,
    };
    if !strike(world, &mut faults, faults_ms.saturating_sub(begins_ms)) {
        return;
    }
    for fault in faults.end() {
        world.inflict(&fault);
    }
    world.hosts.iter().for_each(|host| host.resume());
    migration::end_crashes(world);
    world.shared.trace.line("--", "all faults have ended");
    locked(&world.shared.oracle).faults_over = true;
    if let Some(replaced_node) = replaced_node
        && !replacement.end(world, replaced_node)
    {
        return;
    }
    if changes && !wait_for_learner(world) {
        return;
    }
    heal(world);
}

/// Waits until the learner has joined, and was removed if that was planned.
pub fn wait_for_learner(world: &mut World) -> bool {
    if !world.until(CHANGED_MS, |world| locked(&world.shared.oracle).changed) {
        if !world.shared.is_violated() {
            world.shared.violated("liveness", "a member could not be added, promoted or removed");
        }
        return false;
    }
    let removed_learner = locked(&world.shared.oracle).removed_learner;
    if let Some(removed_learner) = removed_learner {
        world.inflict(&Fault::Lost(removed_learner));
    }
    true
}

/// Includes the learner in the faults after it joined, and excludes it when it leaves.
fn update_affected_nodes(world: &mut World, faults: &mut Faults) {
    let extra = world.shared.shape.spare();
    let (joined, leaving_learner) = {
        let oracle = locked(&world.shared.oracle);
        (oracle.members.contains(&extra), oracle.leaving_learner)
    };
    if joined {
        faults.include(extra);
    }
    if leaving_learner == Some(extra) && faults.includes(extra) {
        for repair in faults.exclude(extra) {
            world.inflict(&repair);
        }
    }
}

/// Applies random faults for `ms`. False: an invariant was violated.
fn strike(world: &mut World, faults: &mut Faults, ms: u64) -> bool {
    let end = world.now_ms().saturating_add(ms);
    while world.now_ms() < end {
        update_affected_nodes(world, faults);
        for fault in faults.due(world.now_ms()) {
            world.inflict(&fault);
        }
        if !world.step() {
            return false;
        }
    }
    true
}

/// Whether every node has applied the same entries and has the whole audit trail.
pub fn is_in_sync(world: &World) -> bool {
    let applied: Vec<_> = world
        .members()
        .filter_map(|host| host.running())
        .filter(|running| running.handle.audit_segments().1 == 0)
        .map(|running| (running.handle.state().last_applied, running.handle.state().chain))
        .collect();
    applied.len() == world.members().count() && applied.windows(2).all(|pair| pair.first() == pair.last())
}

/// Whether the nodes are in sync, and no log has an entry that still waits for its commit.
pub fn is_fully_applied(world: &World) -> bool {
    let mut running = world.members().filter_map(|host| host.running());
    is_in_sync(world) && running.all(|node| node.handle.status().last_log == node.handle.status().applied)
}

/// Reads every index of a node, so that it rebuilds damaged ones. Returns whether all are usable.
fn read_indexes(running: &RunningNode) -> bool {
    let mut left = Span { from: 1, to: running.handle.state().chain.index.0 };
    while !left.is_empty() {
        let step = running.handle.audit_seek(&Probe::any_of([]), left, false);
        left = if step.read.is_empty() { step.left } else { step.left.after(step.read.to, false) };
    }
    running.handle.audit_segments_unindexed() == 0
}

/// Waits until all nodes have found damaged segments and indexes by reading them, have replaced them, and can read
/// the archive.
fn repair_segments(world: &mut World) -> bool {
    if !locked(&world.shared.oracle).faults.contains_key(SEGMENT_ROT) && !world.shared.shape.archives {
        return true;
    }
    let read = |running: RunningNode| {
        let node = running.handle.node();
        let history =
            read_back::events(&running.handle).and_then(|_| read_back::cost_records(&running.handle));
        match history {
            Err(error) => Some(format!("node {node}: {error}")),
            Ok(_) => (!read_indexes(&running)).then(|| format!("node {node} lacks an index")),
        }
    };
    let mut problem = None;
    for _ in 0..SETTLE_MS / READ_EVERY_MS {
        if is_in_sync(world) {
            problem = world.members().filter_map(|host| host.running()).find_map(read);
            if problem.is_none() {
                return true;
            }
        }
        if !world.steps(READ_EVERY_MS) {
            return false;
        }
    }
    if let Some(problem) = problem {
        world.shared.trace.line("--", problem);
    }
    false
}

/// Checks that all damage was noticed. A damaged row is noticed at the next start, and a damaged segment once all are
/// read, as `repair_segments` does.
// INVARIANT: P6
fn check_rot_is_noticed(world: &World) {
    let segments = std::mem::take(&mut locked(&world.shared.oracle).rotten_segments);
    for (node, address, rotten) in segments {
        let Some(host) = world.members().find(|host| host.node == node) else { continue };
        if host.disk.segment_bytes(&address) == Some(rotten) {
            world.shared.violated("P6 rot", format_args!("{} keeps the rotten segment {address}", host.name));
        } else {
            host.report_damage(SEGMENT_ROT);
        }
    }
    let rows = locked(&world.shared.oracle).rotten_rows.clone();
    for host in world.members().filter(|host| rows.contains(&host.node)) {
        world.shared.violated("P6 rot", format_args!("{} did not notice a damaged row", host.name));
    }
}

/// Whether no call holds an allowance or waits for one.
pub fn is_calm(world: &World) -> bool {
    let mut running = world.members().map(|host| host.running());
    running.all(|running| {
        running.is_some_and(|running| {
            running.handle.state().ledger.waiters.is_empty()
                && running.enforcer.is_some_and(|enforcer| enforcer.held().is_empty())
        })
    })
}

/// Records that all faults have ended, and continues with [`heal`].
pub fn end_faults(world: &mut World) {
    world.shared.trace.line("--", "all faults have ended");
    locked(&world.shared.oracle).faults_over = true;
    heal(world);
}

/// Whether log time is far ahead of the true time on some node.
pub fn is_log_time_ahead(world: &World) -> bool {
    world.members().any(|host| {
        host.running().is_some_and(|node| {
            horizon::check(node.handle.state().log_time, host.clock.correct_ms()).is_err()
        })
    })
}

/// Checks that every client is served again and that all promises were kept.
pub fn heal(world: &mut World) {
    let served = |world: &World| {
        let served =
            locked(&world.shared.oracle).served_after_faults.values().filter(|count| **count > 2).count();
        world.all_admit() && u64::try_from(served).unwrap_or(0) == CALLERS
    };
    if !world.until(HEAL_MS, served) {
        if !world.shared.is_violated() {
            world.shared.violated("liveness", "the cluster did not heal and serve every client");
        }
        return;
    }
    if world
        .must_reach(HEAL_MS, "log time did not return with the clocks", |world| !is_log_time_ahead(world))
        .is_none()
    {
        return;
    }
    world.shared.trace.line("--", "healed");
    locked(&world.shared.oracle).clients_stop = true;
    if !world.until(DRAIN_MS, |world| locked(&world.shared.oracle).administrator_is_done) {
        if !world.shared.is_violated() {
            world.shared.violated("liveness", "an administrative write did not succeed");
        }
        return;
    }
    // A client that gave up may have left a call that still waits. It ends by itself. A node that has not applied the
    // latest raise of a limit may still refuse calls by the old one (seed 41).
    if !world.until(SETTLE_MS, |world| is_calm(world) && is_in_sync(world)) {
        if !world.shared.is_violated() {
            world.shared.violated("P1 liveness", "ended calls still hold allowances or wait for them");
        }
        return;
    }
    if world.shared.shape.upgrades && !migration::wait_until_migrated(world) {
        return;
    }
    if !spending::with_one_cut_off(world) || !spending::everywhere(world) {
        return;
    }
    if !world.until(SETTLE_MS, is_fully_applied) || !repair_segments(world) {
        if !world.shared.is_violated() {
            world.shared.violated("liveness", "the nodes did not catch up with each other");
        }
        return;
    }
    check_rot_is_noticed(world);
    judge::judge(world);
}
