//! A cluster with priced history in the old formats raises its level under load. Every node crashes once at each step
//! of migration, compression and upload, and starts again. The seed selects the files at which that happens.
//!
//! Storms that begin at level 35 use the same parts, with a few steps for each node.
//!
//! Source: `raft/consensus/OVERVIEW.md`, "Cost files"; DESIGN, "The promises", P1, P3 and P6.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::cost::CostRecord;

use super::spending::SPENDERS;
use super::storm::{self, CALLERS};
use crate::client::Job;
use crate::coincidences;
use crate::invariants::migrated;
use crate::node::{SEGMENT_EVENTS, SimHost};
use crate::shared::locked;
use crate::storage_steps::StorageStep;
use crate::world::{World, read_back};

/// The segments with cost records that exist before the level is raised: enough to reach each step more than
/// `PASSES_MAX` times.
const PRICED_SEGMENTS: usize = 12;
/// How often a node may pass a step before it crashes there.
const PASSES_MAX: u64 = 3;
/// The steps at which each node of a storm may crash.
const STORM_STEPS: usize = 3;
/// When a storm raises the level, counted from its first faults. Units: milliseconds.
const STORM_RAISES_MS: (u64, u64) = (1_000, 5_000);
/// The time for each phase. Units: milliseconds.
const WITHIN_MS: u64 = 60_000;
/// The interval between reads of a node's history, which are slow compared with a simulated millisecond.
const READ_EVERY_MS: u64 = 100;

pub fn play(world: &mut World) {
    if !world.form() {
        return;
    }
    world.start_clients(CALLERS, SPENDERS);
    let Some(history) = build_history(world) else { return };
    for host in world.members().cloned().collect::<Vec<_>>() {
        let planned = StorageStep::ALL.map(|(step, _)| (step, world.rng.between(0, PASSES_MAX)));
        locked(&host.crash_points).planned = planned.into();
    }
    world.client("up".to_owned(), Job::RaiseLevel { after_ms: 0 });
    if crash_at_every_step(world, &history) {
        end_crashes(world);
        world.shared.trace.line("--", "all faults have ended");
        locked(&world.shared.oracle).faults_over = true;
        storm::heal(world);
    }
}

/// Prepares a storm: lets history grow, and plans the upgrade and some crashes during it.
pub fn begin_storm(world: &mut World) -> bool {
    if build_history(world).is_none() {
        return false;
    }
    for host in world.hosts.clone() {
        for _ in 0..STORM_STEPS {
            let Some((step, _)) = world.rng.pick(&StorageStep::ALL) else { continue };
            locked(&host.crash_points).planned.insert(*step, world.rng.between(0, PASSES_MAX));
        }
    }
    let after_ms = world.rng.between(STORM_RAISES_MS.0, STORM_RAISES_MS.1);
    world.client("up".to_owned(), Job::RaiseLevel { after_ms });
    true
}

pub fn end_crashes(world: &World) {
    world.hosts.iter().for_each(|host| locked(&host.crash_points).planned.clear());
}

/// Waits until the level is raised and every node has converted its history.
pub fn wait_until_migrated(world: &mut World) -> bool {
    let migrated = poll(world, |world| {
        world
            .members()
            .try_for_each(|host| migrated::check(host).map_err(|what| format!("{}: {what}", host.name)))
    });
    world.shared.trace.line("--", "migrated");
    migrated.is_some()
}

/// Runs until `read` succeeds. If it does not in time, its last error is a violation.
fn poll<T>(world: &mut World, read: impl Fn(&World) -> Result<T, String>) -> Option<T> {
    let end = world.now_ms().saturating_add(WITHIN_MS);
    loop {
        match read(world) {
            Ok(value) => return Some(value),
            Err(what) if world.now_ms() >= end => {
                world.shared.violated("liveness", what);
                return None;
            }
            Err(_) => world.steps(READ_EVERY_MS).then_some(())?,
        }
    }
}

/// Runs until enough closed segments have cost records. Returns those that every node has.
fn build_history(world: &mut World) -> Option<Vec<CostRecord>> {
    let history = poll(world, |world| {
        let handles = world.members().filter_map(|host| host.running()).map(|running| running.handle);
        let last = handles.min_by_key(|handle| handle.audit_segments().0).ok_or("no node runs")?;
        let segment = |record: &CostRecord| {
            usize::try_from(record.audit_index.0.saturating_sub(1)).unwrap_or(usize::MAX) / SEGMENT_EVENTS
        };
        let mut records = read_back::cost_records(&last)?;
        records.retain(|record| segment(record) < last.audit_segments().0);
        let segments: BTreeSet<usize> = records.iter().map(segment).collect();
        match segments.len() {
            count if count < PRICED_SEGMENTS => Err(format!("only {count} segments have cost records")),
            _ => Ok(records),
        }
    })?;
    world.shared.trace.line("--", format_args!("{} cost records are rows of closed segments", history.len()));
    Some(history)
}

/// Runs until no planned crash is left, and reads the old cost records after each. The final checks alone could miss a
/// loss, because a snapshot from another node repairs it.
fn crash_at_every_step(world: &mut World, history: &[CostRecord]) -> bool {
    let end = world.now_ms().saturating_add(WITHIN_MS);
    let mut checked = BTreeMap::new();
    while let Some(missing) = missing_step(world) {
        if world.now_ms() >= end {
            world.shared.violated("the harness", missing);
        }
        for host in world.members() {
            if checked.get(&host.node) != Some(&host.life()) && check_history(world, host, history) {
                checked.insert(host.node, host.life());
            }
        }
        if !world.step() {
            return false;
        }
    }
    true
}

/// Names a crash that has not happened yet.
fn missing_step(world: &World) -> Option<String> {
    let is_done = |step: &StorageStep| {
        step.is_taken_by_one_node() && locked(&world.shared.oracle).faults.contains_key(step.name())
    };
    world.members().find_map(|host| {
        let step = locked(&host.crash_points).planned.keys().copied().find(|step| !is_done(step))?;
        Some(format!("{} never reached {step:?}", host.name))
    })
}

/// Checks that the node returns each of the old records once, or an error. Returns false while it does not run.
// INVARIANT: P1, P6
fn check_history(world: &World, host: &SimHost, history: &[CostRecord]) -> bool {
    let Some(running) = host.running() else { return false };
    // A read may download files, which is no step of the node's own.
    let planned = std::mem::take(&mut locked(&host.crash_points).planned);
    world.shared.archive.content().unreachable = false;
    let stored = read_back::cost_records(&running.handle);
    locked(&host.crash_points).planned = planned;
    match stored {
        Ok(mut stored) => {
            let last = history.iter().map(|record| record.audit_index).max();
            stored.retain(|record| Some(record.audit_index) <= last);
            if stored != history {
                let what = format!("{} has {} of {} old records", running.life, stored.len(), history.len());
                world.shared.violated("P1 stored cost records", what);
            }
            locked(&world.shared.oracle).count_coincidence(coincidences::OLD_COSTS_READ);
        }
        Err(error) => world.shared.trace.line(&host.name, format_args!("cannot read cost records: {error}")),
    }
    true
}
