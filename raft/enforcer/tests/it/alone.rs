//! Tests of a cluster's only member, whose log stands for its journal.

use std::sync::atomic::Ordering;
use std::time::Duration;

use only1mcp_domain::State;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::ids::{CallId, Digest, NodeId};
use only1mcp_domain::model::{Constraints, Measure, NodeRole};
use only1mcp_enforcer::{Admitted, ClusterPort as _};

use crate::restarts::{count_records, restarts};
use crate::world::{World, budget, grant};

async fn alone() -> World {
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        budget(state, "calls", Measure::Calls, 1_000, true);
    })
    .await;
    world.cluster.alone.store(true, Ordering::SeqCst);
    end(&world, world.admit().await.unwrap()).await;
    world
}

async fn end(world: &World, admitted: Admitted) -> CallId {
    admitted.complete(CallOutcome::Success, Digest([6; 32]), 1).await.unwrap();
    world.wait_until("its end is applied", |_| count_records(world, admitted.call()).1 == 1).await;
    admitted.call()
}

/// Admits a call, and returns whether that wrote to the journal.
async fn admit(world: &World) -> (Admitted, bool) {
    let before = world.copy_journal().0;
    (world.admit().await.unwrap(), world.copy_journal().0 > before)
}

fn second_node(role: NodeRole) -> impl FnOnce(&mut State) {
    move |state| {
        let mut node = state.nodes[&NodeId(1)].clone();
        (node.value.id, node.value.role) = (NodeId(2), role);
        state.nodes.insert(NodeId(2), node);
    }
}

#[tokio::test(start_paused = true)]
async fn the_journal_is_left_out() {
    assert!(!admit(&alone().await).await.1);
}

/// INVARIANT: P2
#[tokio::test(start_paused = true)]
async fn no_call_is_sent_before_the_log_has_it() {
    let world = alone().await;
    world.cut_off();
    assert!(
        tokio::time::timeout(Duration::from_secs(1), world.admit()).await.map_or(true, |got| got.is_err())
    );
}

/// Calls begin and end on both sides of a second node's coming and going. INVARIANT: P1, P3
#[tokio::test(start_paused = true)]
async fn a_restart_ends_each_call_once_and_forfeits_nothing() {
    let mut world = alone().await;
    let (mut calls, mut open, mut last) = (Vec::new(), Vec::new(), world.admit().await.unwrap());
    open.push(world.admit().await.unwrap());
    for (role, journals) in [(NodeRole::Learner, true), (NodeRole::Removed, false)] {
        world.cluster.change(second_node(role));
        let (admitted, journaled) = admit(&world).await;
        assert_eq!(journaled, journals, "{role:?}");
        calls.push(end(&world, std::mem::replace(&mut last, admitted)).await);
        open.push(world.admit().await.unwrap());
    }
    calls.push(end(&world, last).await);
    // Now and then a batch is journaled all the same, and the end of its call is not.
    tokio::time::advance(Duration::from_secs(60)).await;
    calls.push(end(&world, world.admit().await.unwrap()).await);
    calls.extend(open.iter().map(Admitted::call));
    assert_eq!(world.cluster.state().open_calls.len(), 2);
    world.crash().await;
    assert_eq!(restarts(&world, 2).await, [true, true]);
    assert_eq!(calls.iter().map(|call| count_records(&world, *call)).collect::<Vec<_>>(), [(1, 1); 7]);
    assert_eq!(world.posted()["budget/calls"], (8, 0));
    assert!(world.cluster.state().open_calls.is_empty());
}

/// What was cut may have been the admission of a call that was sent. INVARIANT: P1
#[tokio::test(start_paused = true)]
async fn a_log_that_was_cut_counts_as_a_journal_that_was() {
    let mut world = alone().await;
    world.cluster.log_was_cut.store(true, Ordering::SeqCst);
    world.crash().await;
    assert_eq!(restarts(&world, 2).await, [true, false]);
}

/// INVARIANT: P1
#[tokio::test(start_paused = true)]
async fn the_journal_shows_that_the_log_is_an_older_copy() {
    let mut world = alone().await;
    let older = world.cluster.state();
    end(&world, world.admit().await.unwrap()).await;
    world.cluster.alone.store(false, Ordering::SeqCst);
    end(&world, world.admit().await.unwrap()).await;
    world.cluster.change(|state| *state = State { last_applied: state.last_applied, ..State::clone(&older) });
    world.crash().await;
    assert_eq!(restarts(&world, 2).await, [true, false]);
}
