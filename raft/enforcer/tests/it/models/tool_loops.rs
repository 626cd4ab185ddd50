//! Requests in which the provider runs the model several times.

use only1mcp_cluster::{ModelDemand, ReportedUsage, ToolLoop};
use only1mcp_domain::model::{Measure, PeriodKind};

use super::setup::*;
use crate::world::budget;

fn searching(calls: Option<u64>) -> ModelDemand {
    let tools = ToolLoop { limits: 1, calls, result_tokens_max: Some(128_000), ..ToolLoop::default() };
    ModelDemand { searches: calls, tool_loop: Some(tools), ..request(1_000, 100) }
}

#[tokio::test(start_paused = true)]
async fn every_iteration_is_held() {
    let world = world(100_000_000_000, |_| {}).await;
    let fixed = ToolLoop { extra_iterations: 11, iterations_max: Some(10), ..ToolLoop::default() };
    for (demand, tokens, sent) in [
        (searching(Some(1)), 1_100 + 129_100, None),
        (searching(Some(3)), 772_400, None),
        (searching(None), 772_400 + 7 * 400_000, Some(10)),
        (searching(Some(1_000)), 772_400 + 997 * 400_000, None),
        (searching(Some(1_001)), 772_400 + 997 * 400_000, Some(1_000)),
        (ModelDemand { tool_loop: Some(fixed), ..request(1_000, 100) }, 4_001_100, None),
        (ModelDemand { compacts: true, ..request(1_000, 100) }, 2_300, None),
    ] {
        let call = admitted(&world, demand.clone()).await;
        let bounds = call.admission().quote.as_ref().unwrap().bounds();
        assert_eq!((bounds.tokens(), call.held_limits().tool_calls), (Ok(tokens), sent), "{demand:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn tool_calls_are_lowered_to_half_of_the_remainder() {
    for (left, expected) in [
        (25_000_000, Some((6, 11_896_800))),
        (9_333_600, Some((3, 4_666_800))),
        (9_333_599, Some((2, 2_346_200))),
        (401_800, Some((1, 401_800))),
        (401_799, None),
    ] {
        let world = world(left, |_| {}).await;
        let call = admit(&world.enforcer, searching(Some(8))).await.unwrap().ok();
        assert_eq!(call.map(|call| (call.held_limits().tool_calls.unwrap(), held(&call))), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn searches_run_in_parallel_under_a_token_rate_limit() {
    let world = world(1_000_000_000, |state| {
        budget(state, "rate", Measure::Tokens, 100_000, true);
        budget_of(state, "rate").period = PeriodKind::Minute;
    })
    .await;
    let mut open = Vec::new();
    for _ in 0..5 {
        let call = admitted(&world, searching(Some(8))).await;
        let on_rate =
            call.admission().holds.iter().find(|hold| hold.account.limit.to_string() == "budget/rate");
        assert_eq!((on_rate.unwrap().amount, call.held_limits().tool_calls), (17_484, None));
        open.push(call);
    }
}

#[tokio::test(start_paused = true)]
async fn each_iteration_has_the_rate_of_its_own_size() {
    for (first, expected) in [(272_000, 849_000), (300_000, 1_834_500)] {
        let world = world(25_000_000, |_| {}).await;
        let call = admitted(&world, ModelDemand { compacts: true, ..request(first, 100) }).await;
        let iterations = vec![usage(first, 100).amounts, usage(10_000, 100).amounts];
        end(call, ReportedUsage { iterations, ..usage(first + 10_000, 200) }).await;
        let cost = costs(&world).remove(0);
        assert_eq!(cost.total().unwrap().0, expected * MICRO);
        assert!(cost.total().unwrap() <= cost.held);
    }
}
