//! After all faults have ended, callers spend the rest of a limit: in some worlds first with one node cut off, then on
//! any node.

use only1mcp_domain::ids::NodeId;

use super::storm::{is_calm, is_in_sync};
use crate::coincidences;
use crate::faults::Fault;
use crate::invariants::spendable;
use crate::shared::locked;
use crate::world::World;

pub const SPENDERS: u64 = 3;
const SPEND_MS: u64 = 40_000;
/// The time for the last completions to reach the log, with the refusals of the last second, which may be counted
/// together.
const SPENT_MS: u64 = 1_500;
/// The time for the remaining nodes to elect a leader, and later for the returning node to catch up.
const LED_MS: u64 = 15_000;

/// Spends the rest of the limit, with callers on all nodes at the same time.
pub fn everywhere(world: &mut World) -> bool {
    let spent_ms = world.options.scenario.spent_ms(SPENT_MS);
    spend(world) && world.steps(spent_ms)
}

/// Cuts off one node, and spends everything that the other nodes hold or can recall. What is lent to the node that is
/// cut off stays there.
pub fn with_one_cut_off(world: &mut World) -> bool {
    if !world.shared.shape.spends_apart {
        return true;
    }
    let members = locked(&world.shared.oracle).members.clone();
    let Some(alone) = world.rng.pick(&members).copied() else { return true };
    let others: Vec<u64> = members.into_iter().filter(|node| *node != alone).collect();
    others.iter().for_each(|node| world.inflict(&Fault::Cut(alone, *node)));
    locked(&world.shared.oracle).cut_off_node = Some(NodeId(alone));
    let led = |world: &World, nodes: &[u64]| {
        let leader = |node: &u64| world.running(*node).and_then(|running| running.handle.status().leader);
        nodes.iter().all(|node| leader(node).is_some_and(|leader| nodes.contains(&leader.0)))
    };
    if !must_reach(world, LED_MS, "nodes that can reach each other found no leader", |world| {
        led(world, &others)
    }) || !spend(world)
        || !must_reach(world, SPENT_MS, "ended calls still hold allowances", |world| {
            let running = others.iter().filter_map(|node| world.running(*node));
            running.filter_map(|running| running.enforcer).all(|enforcer| enforcer.held().is_empty())
        })
    {
        return false;
    }
    let binding_budget = locked(&world.shared.oracle).binding_budget.clone();
    let states: Vec<_> = others.iter().filter_map(|node| world.running(*node)).collect();
    let newest = states.iter().map(|running| running.handle.state()).max_by_key(|state| state.last_applied);
    world.shared.check(
        "P1 spendable",
        spendable::check_while_cut_off(newest.as_deref(), &binding_budget, NodeId(alone)),
    );
    locked(&world.shared.oracle).count_coincidence(coincidences::APART);
    others.iter().for_each(|node| world.inflict(&Fault::Heal(alone, *node)));
    locked(&world.shared.oracle).cut_off_node = None;
    must_reach(world, LED_MS, "a node that was cut off did not catch up", |world| {
        is_calm(world) && is_in_sync(world)
    })
}

fn spend(world: &mut World) -> bool {
    {
        let mut oracle = locked(&world.shared.oracle);
        oracle.spenders_done = 0;
        oracle.spending = oracle.spending.saturating_add(1);
    }
    must_reach(world, SPEND_MS, "what is left of a limit could not be spent", |world| {
        locked(&world.shared.oracle).spenders_done == SPENDERS
    })
}

/// Waits until `done` holds. If it does not in time, the invariant is violated with the message `what`.
fn must_reach(world: &mut World, within_ms: u64, what: &str, done: impl FnMut(&World) -> bool) -> bool {
    let is_done = world.until(within_ms, done);
    if !is_done && !world.shared.is_violated() {
        world.shared.violated("P1 liveness", what);
    }
    is_done
}
