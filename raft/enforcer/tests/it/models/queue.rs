//! Requests that wait for the holds of others.

use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::model::Quota;
use only1mcp_enforcer::Enforcer;

use super::setup::*;
use crate::money::{metering, price};
use crate::world::acme;

/// LiteLLM #34732: concurrent requests passed the same check.
#[tokio::test(start_paused = true)]
async fn request_waits_for_a_hold_on_any_node_and_is_planned_again() {
    for is_remote in [false, true] {
        for (used, expected) in
            [(100, Ok(Some(2_000))), (1_200, Ok(Some(1_000))), (2_000, Err(Reason::BudgetExceeded))]
        {
            let world = world(39_000, |_| {}).await;
            let node = if is_remote { world.add_node(2).await } else { world.enforcer.clone() };
            let first = admitted(&world, request(1_000, 2_000)).await;
            let second = admit(&node, request(1_000, 2_000));
            pass(10).await;
            assert!(!second.is_finished());
            end(first, usage(1_000, used)).await;
            let found = second.await.unwrap().map(|call| call.held_limits().output);
            assert_eq!(found.map_err(|refused| refused.reason), expected);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn waiting_ends_after_four_minutes() {
    let world = world(39_000, |_| {}).await;
    let _first = admitted(&world, request(1_000, 2_000)).await;
    let second = admit(&world.enforcer, request(1_000, 2_000));
    pass(239).await;
    assert!(!second.is_finished());
    pass(2).await;
    assert!(second.is_finished());
    assert_eq!(second.await.unwrap().err().unwrap().reason, Reason::BudgetUnavailable);
}

#[tokio::test(start_paused = true)]
async fn revocation_ends_the_wait_for_a_permit() {
    let world = world(1_000_000, |state| {
        state.tenants.get_mut(&acme()).unwrap().value.quotas.max_concurrent_requests = Quota::AtMost(1);
    })
    .await;
    let _first = admitted(&world, request(1_000, 100)).await;
    let second = admit(&world.enforcer, request(1_000, 100));
    pass(10).await;
    world.cluster.change(|state| role(state).permissions.clear());
    assert_eq!(second.await.unwrap().err().unwrap().reason, Reason::NoPermission);
}

#[tokio::test(start_paused = true)]
async fn tool_call_passes_waiting_requests_and_abandoned_ones_hold_nothing() {
    let world = world(39_000, |state| {
        price(state, "0.0001");
        metering(state, Some(10));
    })
    .await;
    let nodes = [world.enforcer.clone(), world.add_node(2).await, world.add_node(3).await];
    let first = admitted(&world, request(1_000, 2_000)).await;
    let mut waiting = Vec::new();
    for node in nodes.iter().cycle().take(7) {
        waiting.push(admit(node, request(1_000, 2_000)));
        tokio::time::sleep(std::time::Duration::from_millis(700)).await;
    }
    for _ in 0..5 {
        assert_eq!(held(&world.admit_within(5).await.unwrap()), 1_000);
        pass(1).await;
    }
    waiting.iter().for_each(|request| request.abort());
    end(first, usage(0, 0)).await;
    pass(5).await;
    assert!(nodes.iter().all(|node| node.held().is_empty()));
    assert_eq!(world.posted()["budget/b"], (5_000 * MICRO, 0));
}

/// Sends requests until one is refused, and returns why. The last of the budget serves one request at a time, so the queue
/// can time out. Like the SDKs, the agent retries that twice.
async fn agent(node: Arc<Enforcer>, number: u64) -> Reason {
    let mut retries = 0..2;
    loop {
        let call = match admit(&node, request(100_000 + 1_000 * number, 64_000)).await.unwrap() {
            Ok(call) => call,
            Err(refused) if refused.reason == Reason::BudgetUnavailable && retries.next().is_some() => {
                continue;
            }
            Err(refused) => return refused.reason,
        };
        pass(5 + number).await;
        let output = call.held_limits().output.unwrap().min(2_000 + 500 * number);
        end(call, usage(25_000, output)).await;
    }
}

/// LiteLLM #38647: worst-case holds filled the budget with nothing spent.
#[tokio::test(start_paused = true)]
async fn extended_twenty_agents_on_three_nodes_spend_nearly_all_and_never_more() {
    let world = world(25_000_000, |_| {}).await;
    let nodes = [world.enforcer.clone(), world.add_node(2).await, world.add_node(3).await];
    world.set_round_trip_ms(20);
    let agents = nodes.iter().cycle().zip(0..20).map(|(node, number)| agent(node.clone(), number));
    assert_eq!(futures_util::future::join_all(agents).await, [Reason::BudgetExceeded; 20]);
    let (posted, overrun) = world.posted()["budget/b"];
    assert!((24_690_000..=25_000_000).contains(&(posted / MICRO)), "{posted}");
    let recorded: i128 = costs(&world).iter().map(|cost| cost.total().unwrap().0).sum();
    assert_eq!((recorded, overrun), (posted, 0));
}
