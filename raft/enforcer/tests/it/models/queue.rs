//! Requests that wait for the holds of others.

use std::sync::Arc;

use only1mcp_cluster::{ModelDemand, Refused};
use only1mcp_domain::activity::{CallOutcome, Record};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Glob, Measure, Quota};
use only1mcp_enforcer::{Admitted, ClusterPort as _, Enforcer};
use tokio::task::JoinHandle;
use tokio::time::{Duration, sleep};

use super::setup::*;
use crate::money::{metering, price};
use crate::world::{World, acme, budget};

type Pending = JoinHandle<Result<Admitted, Refused>>;

/// Lets the nodes react, in less time than lies between two decisions on a waiting request.
async fn react() {
    sleep(Duration::from_millis(50)).await;
}

async fn arrive(node: &Arc<Enforcer>, demand: ModelDemand) -> Pending {
    let pending = admit(node, demand);
    react().await;
    pending
}

async fn release(call: Admitted) {
    tokio::spawn(end(call, usage(0, 0)));
    react().await;
}

async fn served(pending: Pending) -> Admitted {
    assert!(pending.is_finished());
    pending.await.unwrap().unwrap()
}

#[tokio::test(start_paused = true)]
async fn small_requests_on_any_node_stay_behind_a_large_one() {
    let world = world(35_000, |_| {}).await;
    let other = world.add_node(2).await;
    let first = admitted(&world, request(1_000, 100)).await;
    let large = arrive(&world.enforcer, request(1_000, 2_000)).await;
    let small =
        [arrive(&other, request(1_000, 100)).await, arrive(&world.enforcer, request(1_000, 100)).await];
    pass(20).await;
    release(first).await;
    assert!(!small.iter().any(Pending::is_finished));
    release(served(large).await).await;
    assert!(small.iter().all(Pending::is_finished));
}

#[tokio::test(start_paused = true)]
async fn nodes_take_turns_and_serve_in_order_of_arrival() {
    for (amount, permits) in [(5_000, 100), (1_000_000, 1)] {
        let world = world(amount, |state| {
            state.tenants.get_mut(&acme()).unwrap().value.quotas.max_concurrent_requests =
                Quota::AtMost(permits);
        })
        .await;
        let nodes = [world.enforcer.clone(), world.add_node(2).await];
        let mut running = admitted(&world, request(1_000, 100)).await;
        let mut waiting = Vec::new();
        for node in [0, 0, 0, 1, 1] {
            waiting.push(Some(arrive(&nodes[node], request(1_000, 100)).await));
        }
        for next in [0, 3, 1, 4, 2] {
            release(running).await;
            running = served(waiting[next].take().unwrap()).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn request_does_not_wait_for_a_budget_that_it_does_not_use() {
    let world = world(1_000_000, |state| {
        budget(state, "search", Measure::Cost, 5_000 * MICRO, true);
        budget_of(state, "search").scope.tools = Glob::new("cloud__tool.*").ok();
    })
    .await;
    let search = || ModelDemand { provider_tools: vec!["web_search".to_owned()], ..request(1_000, 100) };
    let _first = admitted(&world, search()).await;
    let blocked = arrive(&world.enforcer, search()).await;
    pass(10).await;
    for node in [world.enforcer.clone(), world.add_node(2).await] {
        release(served(arrive(&node, request(1_000, 60_000)).await).await).await;
    }
    assert!(!blocked.is_finished());
}

#[tokio::test(start_paused = true)]
async fn abandoned_request_gives_up_its_place_at_once() {
    let world = world(35_000, |_| {}).await;
    let _first = admitted(&world, request(1_000, 100)).await;
    let large = arrive(&world.add_node(2).await, request(1_000, 2_000)).await;
    let small = arrive(&world.enforcer, request(1_000, 100)).await;
    assert!(!small.is_finished());
    large.abort();
    react().await;
    let _small = served(small).await;
    assert_eq!((world.cluster.state().ledger.waiters.len(), costs(&world).len()), (0, 0));
}

async fn world_with_priced_tool(micro_usd: i128) -> World {
    world(micro_usd, |state| {
        price(state, "0.0001");
        metering(state, Some(10));
    })
    .await
}

#[tokio::test(start_paused = true)]
async fn refusal_of_a_tool_call_names_model_holds() {
    let world = world_with_priced_tool(4_500).await;
    let _running = admitted(&world, request(1_000, 100)).await;
    let refused = world.admit_within(10).await.err().unwrap();
    assert_eq!(refused.reason, Reason::BudgetUnavailable);
    assert!(refused.message.contains("running model calls hold"), "{}", refused.message);
}

#[tokio::test(start_paused = true)]
async fn holds_leave_room_for_tool_calls() {
    for (output, running) in [(100, 9), (64_000, 1)] {
        let world = world_with_priced_tool(45_000).await;
        let mut all = Vec::new();
        for _ in 0..12 {
            all.push(arrive(&world.enforcer, request(1_000, output)).await);
        }
        assert_eq!(all.iter().filter(|one| one.is_finished()).count(), running);
        assert_eq!(held(&world.admit_within(1).await.unwrap()), 1_000);
    }
}

#[tokio::test(start_paused = true)]
async fn competing_requests_are_lowered_to_32_768_tokens_and_then_wait() {
    let world = world(4_000_000, |_| {}).await;
    let mut all = Vec::new();
    for _ in 0..6 {
        all.push(arrive(&world.enforcer, request(1_000, None)).await);
    }
    let last = all.pop().unwrap();
    let mut running = futures_util::future::join_all(all.into_iter().map(served)).await;
    let outputs: Vec<_> = running.iter().map(|call| call.held_limits().output.unwrap()).collect();
    assert_eq!(outputs, [64_000, 60_533, 32_768, 32_768, 32_768]);
    pass(60).await;
    assert!(!last.is_finished());
    release(running.remove(0)).await;
    assert_eq!(served(last).await.held_limits().output, Some(32_768));
}

#[tokio::test(start_paused = true)]
async fn next_turn_on_any_node_does_not_compete_with_the_last() {
    let world = world(1_100_000, |_| {}).await;
    let nodes = [world.enforcer.clone(), world.add_node(2).await];
    for node in [0, 0, 1, 0] {
        let call = admit(&nodes[node], request(1_000, None)).await.unwrap().unwrap();
        assert!(!call.held_limits().is_lowered);
        call.settle(CallOutcome::Success, Digest::default(), 9, &usage(100, 10)).await.unwrap();
    }
}

/// At the model's maximum, fifteen of these holds would fill the budget.
#[tokio::test(start_paused = true)]
async fn twenty_agents_run_at_once_under_100_usd() {
    for node_count in [1, 3] {
        let world = world(100_000_000, |state| declare_limits(state, 1_000_000, 384_000)).await;
        let nodes = [world.enforcer.clone(), world.add_node(2).await, world.add_node(3).await];
        world.set_round_trip_ms(20);
        let agents = nodes[..node_count].iter().cycle().take(20);
        let all: Vec<_> = agents.map(|node| admit(node, request(200_000, None))).collect();
        pass(3).await;
        let running = futures_util::future::join_all(all.into_iter().map(served)).await;
        assert!(running.iter().all(|call| call.held_limits().output >= Some(32_768)));
    }
}

#[tokio::test(start_paused = true)]
async fn extended_full_queue_takes_one_place_in_the_cluster_and_admits_tool_calls() {
    let world = world_with_priced_tool(39_000).await;
    let _first = admitted(&world, request(1_000, 2_000)).await;
    let waiting: Vec<_> =
        (0..limits::LINE_PER_TENANT_MAX).map(|_| admit(&world.enforcer, request(1_000, 2_000))).collect();
    pass(10).await;
    assert!(!waiting.iter().any(Pending::is_finished));
    assert_eq!(refused(&world, request(1_000, 2_000)).await.reason, Reason::Overloaded);
    let asks = world.cluster.records.lock().iter().filter(|record| matches!(record, Record::Ask(_))).count();
    assert!(asks <= 6, "{asks}");
    assert_eq!(held(&world.admit_within(1).await.unwrap()), 1_000);
}

/// LiteLLM #34732: concurrent requests passed the same check.
#[tokio::test(start_paused = true)]
async fn request_waits_for_a_hold_on_any_node_and_is_planned_again() {
    for is_remote in [false, true] {
        for (used, expected) in
            [(100, Ok(Some(2_000))), (1_200, Ok(Some(940))), (2_000, Err(Reason::BudgetExceeded))]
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
    let world = world_with_priced_tool(39_000).await;
    let nodes = [world.enforcer.clone(), world.add_node(2).await, world.add_node(3).await];
    let first = admitted(&world, request(1_000, 2_000)).await;
    let mut waiting = Vec::new();
    for node in nodes.iter().cycle().take(7) {
        waiting.push(admit(node, request(1_000, 2_000)));
        sleep(Duration::from_millis(700)).await;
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

/// Sends requests until one is refused, and returns why.
async fn agent(node: Arc<Enforcer>, number: u64) -> Reason {
    loop {
        let call = match admit(&node, request(100_000 + 1_000 * number, 64_000)).await.unwrap() {
            Ok(call) => call,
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
