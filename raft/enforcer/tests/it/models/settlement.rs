//! What a request is charged, and its cost record.

use only1mcp_cluster::{ModelDemand, ReportedUsage};
use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::model::Measure;
use only1mcp_domain::price::Meter;

use super::setup::*;
use crate::world::{budget, only_account};

#[tokio::test(start_paused = true)]
async fn request_is_charged_by_its_usage_and_tier() {
    let world = world(1_000_000, |_| {}).await;
    let standard = |used| ReportedUsage { service: Some(Box::new(tier("default"))), ..used };
    // LiteLLM #36091: cache counts were lost.
    let amounts = usage(100, 10).amounts.with(Meter::CacheRead, 200).with(Meter::CacheWrite, 50);
    let mut sum = 0;
    for (used, total, basis) in [
        (usage(100, 10), 900, CostBasis::Reported),
        (standard(usage(100, 10)), 450, CostBasis::Reported),
        (standard(ReportedUsage { amounts, ..ReportedUsage::default() }), 850, CostBasis::Reported),
        (ReportedUsage { estimated: true, ..usage(100, 5_000) }, 3_600, CostBasis::Estimated),
        (ReportedUsage::default(), 9_000, CostBasis::Hold),
        (ReportedUsage::nothing(), 0, CostBasis::Reported),
    ] {
        end(admitted(&world, ModelDemand { service: tier("priority"), ..request(1_000, 100) }).await, used)
            .await;
        let cost = costs(&world).pop().unwrap();
        assert_eq!((cost.total().unwrap().0, cost.basis()), (total * MICRO, basis));
        assert_eq!((&*cost.provider, &*cost.model, cost.held.0), ("maker", "l1", 9_000 * MICRO));
        sum += total * MICRO;
        assert_eq!(world.posted()["budget/b"], (sum, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn idle_node_returns_a_large_allowance_and_keeps_a_small_one() {
    for (bytes, is_kept) in [(100, true), (200_000, false)] {
        let world = world(25_000_000, |_| {}).await;
        end(admitted(&world, request(bytes, 100)).await, usage(10, 10)).await;
        pass(5).await;
        let state = world.enforcer.view().state.clone();
        let account = &state.ledger.accounts[&only_account(&state, "budget/b").unwrap()];
        assert_eq!((account.posted, !account.lent.is_empty()), (180 * MICRO, is_kept), "{account:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn token_counting_is_a_request_without_cost() {
    let world = world(0, |state| budget(state, "calls", Measure::Calls, 1, true)).await;
    let count = || ModelDemand { is_free: true, ..request(1_000, None) };
    end(admitted(&world, count()).await, usage(250, 0)).await;
    assert_eq!((costs(&world).len(), world.posted()["budget/calls"]), (0, (1, 0)));
    assert_eq!(refused(&world, count()).await.limit.unwrap().0.limit.to_string(), "budget/calls");
}

#[tokio::test(start_paused = true)]
async fn estimated_input_stays_within_the_hold() {
    let world = world(1_000_000, |state| declare_limits(state, 8_000, 100)).await;
    for (estimated, input, charged) in [(true, 7_999, 7_999), (true, 8_001, 8_000), (false, 8_001, 8_001)] {
        let call = admitted(&world, ModelDemand { provider_adds_input: true, ..request(1_000, 100) }).await;
        end(call, ReportedUsage { estimated, ..usage(input, 0) }).await;
        assert_eq!(costs(&world).pop().unwrap().total().unwrap().0, 3 * charged * MICRO);
    }
}
