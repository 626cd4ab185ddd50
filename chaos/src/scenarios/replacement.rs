//! A node is replaced during faults: it is removed with its journal, and a new one joins. The possible causes: its
//! data directory is lost; it runs for a while on a restored older copy; it is removed while still running; its log,
//! vote or journal is corrupt, which it must detect and stop; or its disk lost acknowledged writes.
//!
//! Source: `raft/consensus/OVERVIEW.md`, "Failure model": a corrupt vote or log retires the voter id.

use std::sync::atomic::Ordering;

use crate::faults::{Fault, Faults, Part};
use crate::rng::Rng;
use crate::shared::locked;
use crate::world::World;

/// How long to wait until the others have everything that the node has. These rollbacks may leave no
/// evidence, which no consensus can tolerate while another node lags too (seed 35). `damaged_voter.rs` has the others.
const QUIET_MS: u64 = 30_000;
const REMOVED_MS: u64 = 30_000;
/// How long an operator waits for a replacement before accepting the loss of entries.
const OPERATOR_WAITS_MS: u64 = 10_000;
/// How long a starting node may take to notice damage. It reads its disk first.
const NOTICED_MS: u64 = 100;
/// Enough for every disk to sync, which takes 250 ms at most.
const LIED_MS: u64 = 600;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Replacement {
    None,
    /// The node is lost with its directory.
    Lost,
    /// The node first runs for this long with an older copy of its directory. Units: milliseconds.
    Restored(u64),
    /// The node runs until it has been removed.
    Alive,
    /// The node finds a damaged part when it starts.
    Rotten(Part),
    /// This many synced records of its log are lost. If the node notices, it stays and gets them again. If not, it is
    /// replaced.
    Lied {
        records: usize,
        noticed: bool,
    },
}

impl Replacement {
    pub fn draw(rng: &mut Rng, rots: bool) -> Self {
        match rng.between(0, if rots { 19 } else { 9 }) {
            0..=3 => Self::None,
            4..=5 => Self::Lost,
            6..=7 => Self::Restored(rng.between(300, 3_000)),
            8..=9 => Self::Alive,
            // In these worlds one node's segments may be damaged.
            10..=11 => Self::None,
            12..=14 => Self::Rotten(Part::Log),
            15 => Self::Rotten(Part::Vote),
            16 => Self::Rotten(Part::Journal),
            _ => Self::Lied {
                records: usize::try_from(rng.between(1, 6)).unwrap_or(1),
                noticed: rng.percent(50),
            },
        }
    }

    /// Begins the replacement and returns the node that is replaced. `Err`: an invariant was violated.
    pub fn begin(self, world: &mut World, faults: &mut Faults) -> Result<Option<u64>, ()> {
        let replaced_node = faults.draw_node();
        match self {
            Self::None => return Ok(None),
            Self::Lost => world.inflict(&Fault::Lost(replaced_node)),
            Self::Restored(ms) => run_old_copy(world, faults, replaced_node, ms)?,
            Self::Alive => {}
            Self::Rotten(part) => damage_part(world, replaced_node, part)?,
            Self::Lied { records, noticed } => {
                lose_synced_records(world, faults, replaced_node, records, noticed)?;
                if noticed {
                    return Ok(None);
                }
            }
        }
        for repair in faults.exclude(replaced_node) {
            world.inflict(&repair);
        }
        faults.include(world.shared.shape.spare());
        self.replace(world, replaced_node);
        Ok(Some(replaced_node))
    }

    /// Replaces the node by the spare one.
    pub fn replace(self, world: &mut World, replaced_node: u64) {
        if self != Self::Alive {
            locked(&world.shared.oracle).members.retain(|member| *member != replaced_node);
        }
        world.shared.trace.line("--", format_args!("{self:?}: n{replaced_node} is replaced"));
        world.replace(replaced_node);
    }

    /// Waits for the end of the replacement, after all faults have ended. False: an invariant was violated.
    pub fn end(self, world: &mut World, replaced_node: u64) -> bool {
        // A node that was down when its replacement began is not started again.
        let is_lost = self != Self::Alive || world.running(replaced_node).is_none();
        // A voter with a torn log waits for the lost node. It lost nothing that it had synced, so every promise must hold.
        if is_lost && !world.until(OPERATOR_WAITS_MS, |world| locked(&world.shared.oracle).replaced) {
            world.hosts.iter().for_each(|host| host.accepts_log_loss.store(true, Ordering::Relaxed));
        }
        if !world.until(REMOVED_MS, |world| locked(&world.shared.oracle).replaced) {
            if !world.shared.is_violated() {
                world.shared.violated("liveness", "a node could not be replaced");
            }
            return false;
        }
        if self == Self::Alive {
            world.inflict(&Fault::Lost(replaced_node));
        }
        true
    }
}

/// Whether every other node's log is at least as long.
fn is_dispensable(world: &World, replaced_node: u64) -> bool {
    let last = |node: u64| world.running(node).map(|running| running.handle.status().last_log);
    let own = last(replaced_node);
    own.is_some() && world.members().all(|host| last(host.node.0) >= own)
}

/// Ends all faults, and waits until all other nodes have synced everything that one node is about to lose.
fn wait_until_dispensable(world: &mut World, faults: &mut Faults, replaced_node: u64) -> Result<(), ()> {
    for fault in faults.end() {
        world.inflict(&fault);
    }
    world.hosts.iter().for_each(|host| host.resume());
    if !world.until(QUIET_MS, |world| world.all_admit() && is_dispensable(world, replaced_node)) {
        if !world.shared.is_violated() {
            world.shared.violated("liveness", "the cluster did not heal");
        }
        return Err(());
    }
    Ok(())
}

fn run_old_copy(world: &mut World, faults: &mut Faults, replaced_node: u64, ms: u64) -> Result<(), ()> {
    if !world.has_copy(replaced_node) {
        world.inflict(&Fault::Lost(replaced_node));
        return Ok(());
    }
    wait_until_dispensable(world, faults, replaced_node)?;
    world.inflict(&Fault::OldDirectory(replaced_node));
    world.inflict(&Fault::Restart(replaced_node));
    if !world.steps(ms) {
        return Err(());
    }
    world.inflict(&Fault::Lost(replaced_node));
    Ok(())
}

pub fn damage_part(world: &mut World, replaced_node: u64, part: Part) -> Result<(), ()> {
    if let Some(host) = world.host(replaced_node) {
        host.dismiss();
    }
    let fault_counts = |world: &World, part: Part| locked(&world.shared.oracle).fault_counts(part.rot());
    let mut part = part;
    let (struck, _) = fault_counts(world, part);
    world.inflict(&Fault::RotForGood(replaced_node, part));
    if fault_counts(world, part).0 == struck {
        // The part is still empty, so the vote is damaged instead.
        part = Part::Vote;
        world.inflict(&Fault::RotForGood(replaced_node, part));
    }
    let (_, noticed) = fault_counts(world, part);
    world.inflict(&Fault::Restart(replaced_node));
    if !world.steps(NOTICED_MS) {
        return Err(());
    }
    // INVARIANT: P6
    if world.running(replaced_node).is_some() || fault_counts(world, part).1 == noticed {
        world
            .shared
            .violated("P6 rot", format_args!("n{replaced_node} did not end, though its {part:?} rotted"));
        return Err(());
    }
    world.inflict(&Fault::Lost(replaced_node));
    Ok(())
}

fn lose_synced_records(
    world: &mut World,
    faults: &mut Faults,
    replaced_node: u64,
    records: usize,
    noticed: bool,
) -> Result<(), ()> {
    wait_until_dispensable(world, faults, replaced_node)?;
    world.inflict(&Fault::Lied(replaced_node, records, noticed));
    world.inflict(&Fault::Restart(replaced_node));
    // After this time the other nodes have synced what they have.
    if !world.steps(LIED_MS) {
        return Err(());
    }
    if !noticed {
        world.inflict(&Fault::Lost(replaced_node));
    }
    Ok(())
}
