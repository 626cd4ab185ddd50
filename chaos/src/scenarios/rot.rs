//! One bit flips on one node's disk. The seed selects the log, the vote, the journal, a row, or a segment of the audit
//! trail. The node must notice. Damage in data that others relied on ends the node, and it is replaced under a new id.
//! Rows are rebuilt and segments fetched again under the same id.
//!
//! Source: `raft/consensus/OVERVIEW.md`, "Failure model": a corrupt vote or log retires the voter id; DESIGN, "The
//! promises", P6.

use super::replacement::Replacement;
use super::storm::end_faults;
use crate::faults::{Fault, Part};
use crate::scenarios::replacement;
use crate::world::World;

const CALLERS: u64 = 4;
const SPENDERS: u64 = 3;
/// Long enough for calls to be in flight and segments to be closed.
const CALM_MS: u64 = 1_500;
/// How long a node with a damaged row is down. Units: milliseconds.
const AWAY_MS: u64 = 300;

pub fn play(world: &mut World) {
    if !world.form() {
        return;
    }
    world.start_clients(CALLERS, SPENDERS);
    if !world.steps(CALM_MS) {
        return;
    }
    let node = world.rng.between(1, world.shared.shape.founders);
    match world.options.seed % 5 {
        1 => damage_for_good(world, node, Part::Log),
        2 => damage_for_good(world, node, Part::Vote),
        3 => damage_for_good(world, node, Part::Journal),
        4 => damage_row(world, node),
        _ => {
            world.inflict(&Fault::RotSegment(node));
            end_faults(world);
        }
    }
}

/// Damages a part that ends the node permanently, and replaces the node.
fn damage_for_good(world: &mut World, node: u64, part: Part) {
    if replacement::damage_part(world, node, part).is_err() {
        return;
    }
    let replacement = Replacement::Rotten(part);
    replacement.replace(world, node);
    if replacement.end(world, node) {
        end_faults(world);
    }
}

/// Damages a row. The node stays and rebuilds its rows.
fn damage_row(world: &mut World, node: u64) {
    world.inflict(&Fault::Rot(node));
    if world.steps(AWAY_MS) {
        world.inflict(&Fault::Restart(node));
        end_faults(world);
    }
}
