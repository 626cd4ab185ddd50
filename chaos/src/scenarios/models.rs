//! Models and tools share one budget. While streams run, a caller is revoked, nodes crash, and another caller is revoked
//! while a node is cut off. Then the budget runs out during a second partition. The seed chooses the seal mode.
//!
//! Source: DESIGN, "The promises", P1 to P4, and "Model calls".

use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::SealMode;

use super::leases::leads;
use super::storm::{is_calm, is_fully_applied};
use crate::client::Job;
use crate::faults::Fault;
use crate::fixtures;
use crate::models::log::Phase;
use crate::models::records::{LEAVER, VISITOR};
use crate::models::{Revoked, SPENDERS};
use crate::registrar::STALENESS_MS_MAX;
use crate::shared::locked;
use crate::world::{World, judge};

/// Units: pico-USD.
const LIMIT: i128 = 4_000_000_000_000;
const NODES: [u64; 3] = [1, 2, 3];
const PATIENCE_MS: u64 = 30_000;
/// The time for connected nodes to end a revoked stream.
const REVOKED_MS: u64 = 350;
/// The time for the last refusals, which may be counted together, to reach the log.
const REFUSALS_MS: u64 = 1_500;

pub fn play(world: &mut World) -> Option<()> {
    set_up(world)?;
    work(world)?;
    revoke(world, LEAVER)?;
    if is_brief(world) {
        while_cut_off(world, |world| revoke(world, VISITOR).and_then(|()| rush(world)))?;
    } else {
        world.steps(REVOKED_MS).then_some(())?;
        crash(world)?;
        work(world)?;
        while_cut_off(world, |world| revoke(world, VISITOR))?;
        work(world)?;
        while_cut_off(world, rush)?;
    }
    locked(&world.shared.oracle).faults_over = true;
    world.must_reach(PATIENCE_MS, "the rest of the budget could not be spent", |world| {
        locked(&world.shared.models).exhausted.len() == SPENDERS * NODES.len()
    })?;
    locked(&world.shared.oracle).clients_stop = true;
    world.must_reach(PATIENCE_MS, "ended calls still hold allowances", is_calm)?;
    world.steps(REFUSALS_MS).then_some(())?;
    world.must_reach(PATIENCE_MS, "the nodes did not catch up with each other", is_fully_applied)?;
    judge::judge(world);
    Some(())
}

/// The world of the default test has a smaller budget, and its only fault is a follower's partition.
fn is_brief(world: &World) -> bool {
    world.options.seed == 1
}

fn set_up(world: &mut World) -> Option<()> {
    world.form().then_some(())?;
    locked(&world.shared.models).limit = if is_brief(world) { LIMIT / 4 } else { LIMIT };
    let mode = match world.options.seed % 4 {
        2 => SealMode::BeforeDispatch,
        3 => SealMode::Completion,
        _ => SealMode::Sealed,
    };
    world.client("adm".to_owned(), Job::SetUpModels(mode));
    world.must_reach(PATIENCE_MS, "the models were not set up", |world| {
        let phase = locked(&world.shared.models).phase;
        phase == Phase::Configured && is_fully_applied(world)
    })?;
    locked(&world.shared.oracle).binding_budget = fixtures::COST_TOTAL.to_owned();
    locked(&world.shared.models).phase = Phase::Working;
    world.client("t1".to_owned(), Job::SpendWithinBounds);
    Some(())
}

/// Waits until every node serves, and lets the agents work for a while.
fn work(world: &mut World) -> Option<()> {
    world.must_reach(PATIENCE_MS, "a node does not serve again", |world| {
        let enforcer = |node| world.running(node).and_then(|running| running.enforcer);
        NODES.into_iter().all(|node| enforcer(node).is_some_and(|enforcer| enforcer.is_fresh()))
    })?;
    let ms = world.rng.between(500, 1_000);
    world.steps(ms).then_some(())
}

fn rush(world: &mut World) -> Option<()> {
    locked(&world.shared.models).phase = Phase::Rush;
    Some(())
}

fn revoke(world: &mut World, principal: &'static str) -> Option<()> {
    let what = *world.rng.pick(&[Revoked::Key, Revoked::Grant])?;
    world.client("adm".to_owned(), Job::RevokeModels(principal, what));
    world.must_reach(PATIENCE_MS, "a revocation did not succeed", |world| {
        locked(&world.shared.models).revoked_ms.contains_key(principal)
    })
}

/// Crashes and restarts one node, or all of them.
fn crash(world: &mut World) -> Option<()> {
    let mut nodes = world.shuffled_members();
    if world.rng.percent(70) {
        nodes.truncate(1);
    }
    nodes.iter().for_each(|node| world.inflict(&Fault::Crash(*node)));
    let ms = world.rng.between(10, 500);
    world.steps(ms).then_some(())?;
    nodes.iter().for_each(|node| world.inflict(&Fault::Restart(*node)));
    Some(())
}

/// Cuts off one node, from before `action` until well beyond the staleness bound after it.
fn while_cut_off(world: &mut World, action: fn(&mut World) -> Option<()>) -> Option<()> {
    let alone = world.shuffled_members().into_iter().find(|node| !is_brief(world) || !leads(world, *node))?;
    let kind = if leads(world, alone) { "leader cut off" } else { "follower cut off" };
    locked(&world.shared.oracle).count_coincidence(kind);
    let others = || NODES.into_iter().filter(move |node| *node != alone);
    others().for_each(|node| world.inflict(&Fault::Cut(alone, node)));
    locked(&world.shared.oracle).cut_off_node = Some(NodeId(alone));
    action(world)?;
    let ms = STALENESS_MS_MAX + world.rng.between(500, 1_500);
    let mut ran_short = false;
    for _ in 0..ms {
        world.step().then_some(())?;
        ran_short |= !world.running(others().next()?)?.handle.state().ledger.waiters.is_empty();
    }
    if ran_short {
        locked(&world.shared.oracle).count_coincidence("budget short during a partition");
    }
    // Only its journal knows of the requests that it has sent meanwhile.
    if world.options.seed.is_multiple_of(3) {
        world.inflict(&Fault::Crash(alone));
        world.inflict(&Fault::Restart(alone));
        locked(&world.shared.oracle).count_coincidence("crash while cut off");
    }
    others().for_each(|node| world.inflict(&Fault::Heal(alone, node)));
    locked(&world.shared.oracle).cut_off_node = None;
    Some(())
}
