//! Tests of requests that reach the cluster after the process that sent them has died.

use only1mcp_domain::command::Entry;
use only1mcp_domain::ids::{Incarnation, NodeId};
use only1mcp_domain::model::Constraints;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_enforcer::{ClusterPort as _, close_journal_entry};

use crate::restarts::restarts;
use crate::world::{NOW, World, grant};

async fn started() -> World {
    let world = World::new(|state| grant(state, "a", Constraints::default())).await;
    restarts(&world, 1).await;
    world
}

fn closing(world: &World) -> Entry {
    close_journal_entry(&world.cluster.state(), NodeId(1), NOW)
}

fn open_incarnation(world: &World) -> Incarnation {
    world.cluster.state().activity[&NodeId(1)].incarnation
}

async fn assert_serves(world: &World) {
    assert!(world.admit().await.unwrap().sealed().await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn late_opening_fences_no_successor() {
    for successors in 1..=2 {
        let mut world = started().await;
        let late = world.die_while_starting().await;
        for _ in 0..successors {
            world.crash().await;
        }
        assert_eq!(world.cluster.apply(&late), Err(Rejection::CommandIdConflict {}));
        assert_serves(&world).await;
    }
}

/// The other process may also be a running copy of the node, which must be fenced.
#[tokio::test(start_paused = true)]
async fn overtaken_process_opens_its_own_incarnation() {
    let mut world = started().await;
    let other = world.die_while_starting().await;
    *world.cluster.before_opening.lock() = Some(other.clone());
    world.crash().await;
    let repeated = world.cluster.apply(&other);
    let Ok(Outcome::IncarnationOpened { incarnation, .. }) = repeated else { panic!("{repeated:?}") };
    assert!(incarnation < open_incarnation(&world));
    assert_serves(&world).await;
}

#[tokio::test(start_paused = true)]
async fn late_closing_leaves_the_successors_journal_open() {
    let mut world = started().await;
    let late = closing(&world);
    world.crash().await;
    assert_eq!(world.cluster.apply(&late), Err(Rejection::CommandIdConflict {}));
    assert_serves(&world).await;
}

#[tokio::test(start_paused = true)]
async fn node_restarts_after_closing_its_journal() {
    let mut world = started().await;
    world.cluster.apply(&closing(&world)).unwrap();
    assert!(world.cluster.state().activity[&NodeId(1)].journal_closed);
    let late = world.die_while_starting().await;
    world.crash().await;
    assert_eq!(world.cluster.apply(&late), Err(Rejection::CommandIdConflict {}));
    assert_serves(&world).await;
}
