//! Tests of `max_connections`: an open MCP session holds one permit of its tenant until it ends, and nothing else.

use only1mcp_cluster::Refused;
use only1mcp_domain::activity::Record;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::model::{Constraints, Quota};
use only1mcp_enforcer::SessionPermit;

use crate::world::{World, acme, grant};

async fn world(max: Quota) -> World {
    World::new(|state| {
        grant(state, "a", Constraints::default());
        state.tenants.get_mut(&acme()).unwrap().value.quotas.max_connections = max;
    })
    .await
}

async fn open(world: &World) -> Result<SessionPermit, Refused> {
    world.enforcer.acquire_session_permit(&World::facts()).await
}

#[tokio::test]
async fn session_limit_frees_a_place_when_one_ends() {
    let world = world(Quota::AtMost(3)).await;
    let mut sessions = Vec::new();
    for _ in 0..3 {
        sessions.push(open(&world).await.unwrap());
    }
    let Err(refused) = open(&world).await else { panic!("a fourth session") };
    assert_eq!(refused.reason, Reason::ConnectionsExceeded);
    let (account, _) = refused.limit.unwrap();
    assert_eq!(account.limit.to_string(), "quota/connections");
    assert!(refused.message.contains("connections_exceeded"), "{}", refused.message);
    let is_refusal = |record: &Record| matches!(record, Record::Refusal(refusal) if refusal.reason == Reason::ConnectionsExceeded);
    world
        .wait_until("the refusal is recorded", |_| world.cluster.records.lock().iter().any(is_refusal))
        .await;
    drop(sessions.pop());
    sessions.push(open(&world).await.unwrap());
    // A waiting session is opened when another ends.
    let (waiting, ()) = tokio::join!(open(&world), async { drop(sessions.pop()) });
    sessions.push(waiting.unwrap());
    // Sessions do not keep periods open as calls do.
    world.admit().await.unwrap();
    assert!(world.posted().values().all(|(posted, overrun)| (*posted, *overrun) == (0, 0)));
}

#[tokio::test]
async fn unlimited_sessions_need_no_permit_and_zero_allows_none() {
    let unlimited = world(Quota::Unlimited).await;
    for _ in 0..50 {
        std::mem::forget(open(&unlimited).await.unwrap());
    }
    assert!(unlimited.cluster.records.lock().iter().all(|record| !matches!(record, Record::Ask(_))));
    let none = world(Quota::AtMost(0)).await;
    assert!(matches!(open(&none).await, Err(refused) if refused.reason == Reason::ConnectionsExceeded));
}

#[tokio::test]
async fn restarted_node_has_no_sessions() {
    let mut world = world(Quota::AtMost(1)).await;
    let before = open(&world).await.unwrap();
    world.crash().await;
    let after = open(&world).await.unwrap();
    // The end of a session from before the restart frees no permit of this run.
    drop(before);
    assert!(open(&world).await.is_err());
    drop(after);
}
