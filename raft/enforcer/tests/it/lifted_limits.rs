//! Tests of limits that are removed while calls wait.

use std::time::Duration;

use only1mcp_domain::State;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::ids::{BudgetId, Digest};
use only1mcp_domain::model::{Constraints, Measure};

use crate::world::{World, acme, budget, grant};

fn remove_budget(state: &mut State, id: &str) {
    assert!(state.budgets.remove(&(acme(), BudgetId::new(id).unwrap())).is_some());
}

/// Found by the simulation: the limit was put back before the call ended, and the call, which held nothing on it, was
/// charged to it. That exceeded the limit if others had used it up by then.
#[tokio::test]
async fn only_limits_that_a_call_holds_are_charged() {
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        budget(state, "few", Measure::Calls, 1, true);
        budget(state, "other", Measure::Calls, 100, true);
    })
    .await;
    let first = world.admit().await.unwrap();
    let (second, ()) = tokio::join!(world.admit(), async {
        world.wait_until("the second waits", |state| !state.ledger.waiters.is_empty()).await;
        world.cluster.change(|state| remove_budget(state, "other"));
        world.cluster.change(|state| {
            remove_budget(state, "few");
            budget(state, "few", Measure::Calls, 2, true);
        });
        first.complete(CallOutcome::Success, Digest([6; 32]), 1).await.unwrap();
    });
    let second = second.unwrap();
    world.cluster.change(|state| budget(state, "other", Measure::Calls, 100, true));
    second.complete(CallOutcome::Success, Digest([6; 32]), 1).await.unwrap();
    world.wait_until("both are posted", |_| world.posted()["budget/few"].0 == 2).await;
    assert_eq!(world.posted()["budget/few"], (2, 0));
    assert_eq!(world.posted()["budget/other"], (1, 0), "only the first call");
    tokio::time::timeout(Duration::from_secs(30), async {
        while !world.enforcer.held().is_empty() {
            tokio::task::yield_now().await;
        }
    })
    .await
    .unwrap();
}
