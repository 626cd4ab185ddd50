//! What is held for a request, and when it is shortened or refused.

use only1mcp_cluster::{HeldLimits, ModelDemand, ReportedUsage};
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{Digest, UpstreamId};
use only1mcp_domain::model::{Glob, Measure, ModelPreset, PeriodKind, Quota, ResourceQuotas, TenantTier};
use only1mcp_domain::price::ServiceMode;
use only1mcp_enforcer::RouteKey;
use tokio::time::{Duration, Instant};

use super::setup::*;
use crate::world::{NOW, TOOL, World, acme, budget};

fn limits(output: u64, is_lowered: bool) -> HeldLimits {
    HeldLimits { output: Some(output), is_lowered, tool_calls: None }
}

#[tokio::test(start_paused = true)]
async fn hold_follows_the_request() {
    let world = world(2_000_000_000, |_| {}).await;
    let (small, same) = (|| request(1_000, 100), limits(100, false));
    for (demand, hold, sent) in [
        (small(), 4_500, same),
        (ModelDemand { choices: 3, ..small() }, 7_500, same),
        (ModelDemand { cache_write: true, ..small() }, 5_500, same),
        (ModelDemand { service: tier("priority"), ..small() }, 9_000, same),
        // LiteLLM #27509: a request without an output limit held the whole budget.
        (request(1_000, None), 963_000, limits(64_000, false)),
        (ModelDemand { service: ServiceMode::default(), ..small() }, 9_000, same),
        (request(1_000, u64::MAX), 963_000, limits(64_000, true)),
        // LiteLLM #40002: holds ignored long-context rates.
        (request(272_000, 100), 817_500, same),
        (request(272_001, 100), 1_635_006, same),
        (request(1_000_000, 100), 2_403_000, same),
        (request(2_000_000, 100), 12_003_000, same),
        (ModelDemand { provider_adds_input: true, ..small() }, 2_403_000, same),
        (ModelDemand { choices: 0, ..request(500_000, None) }, 3_000_000, HeldLimits::default()),
    ] {
        let call = admitted(&world, demand.clone()).await;
        assert_eq!((held(&call), call.held_limits()), (hold, sent), "{demand:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn output_is_lowered_to_the_remainder_but_not_below_its_minimum() {
    for (left, output_limit_min, requested, expected) in [
        (30_000, 1, 2_000, Some(limits(2_000, false))),
        (29_999, 1, 2_000, Some(limits(1_889, true))),
        (3_840, 1, 2_000, Some(limits(256, true))),
        (3_839, 1, 2_000, None),
        (15_375, 1_025, 2_000, Some(limits(1_025, true))),
        (15_374, 1_025, 2_000, None),
        (150, 1, 10, Some(limits(10, false))),
    ] {
        let world = world(3_000 + left, |_| {}).await;
        let demand = ModelDemand { output_limit_min, ..request(1_000, requested) };
        let found = admit(&world.enforcer, demand).await.unwrap().map(|call| call.held_limits());
        let found = found.map_err(|refused| (refused.reason, refused.rate_limit_ends_at()));
        assert_eq!(found, expected.ok_or((Reason::BudgetExceeded, None)), "{left}");
    }
}

#[tokio::test(start_paused = true)]
async fn limit_is_added_only_if_the_budget_cannot_pay_for_the_models_maximum() {
    for (left, context, output, bytes, sent) in [
        (960_300, 400_000, 64_000, 100, limits(64_000, false)),
        (960_299, 400_000, 64_000, 100, limits(60_798, true)),
        (491_820, 400_000, 64_000, 100, limits(32_768, true)),
        // The window stands in for an unknown maximum.
        (1_500_300, 100_000, 0, 100, limits(100_000, false)),
        (1_500_299, 100_000, 0, 100, limits(94_998, true)),
        (6_000_300, 0, 0, 100, limits(400_000, false)),
        (6_000_299, 0, 0, 100, limits(379_998, true)),
        // An added limit fits the window beside the prompt.
        (144_000, 8_000, 8_000, 24_000, limits(8_000, false)),
        (143_999, 8_000, 8_000, 24_000, limits(1_000, true)),
    ] {
        let world = world(left, |state| declare_limits(state, context, output)).await;
        assert_eq!(admitted(&world, request(bytes, None)).await.held_limits(), sent, "{left}");
    }
}

#[tokio::test(start_paused = true)]
async fn self_hosted_server_gets_the_declared_maximum() {
    let world = world(25_000_000, |state| provider_of(state).preset = ModelPreset::Vllm).await;
    assert_eq!(admitted(&world, request(100, None)).await.held_limits(), limits(64_000, true));
}

#[tokio::test(start_paused = true)]
async fn request_without_a_limit_leaves_half_of_a_rate_limit() {
    for (tokens, sent) in [(128_200, limits(64_000, false)), (100_000, limits(49_900, true))] {
        let world = world(25_000_000, |state| {
            budget(state, "rate", Measure::Tokens, tokens, true);
            budget_of(state, "rate").period = PeriodKind::Minute;
        })
        .await;
        assert_eq!(admitted(&world, request(400, None)).await.held_limits(), sent);
    }
}

#[tokio::test(start_paused = true)]
async fn providers_record_sets_the_default_tier_and_output_limit() {
    let world = world(1_000_000, |state| {
        let provider = provider_of(state);
        (provider.default_service_tier, provider.default_output_tokens) = ("priority".to_owned(), 100);
    })
    .await;
    for (service, hold) in [(ServiceMode::default(), 9_000), (tier("default"), 4_500)] {
        let call = admitted(&world, ModelDemand { service, ..request(1_000, None) }).await;
        assert_eq!((held(&call), call.held_limits()), (hold, limits(100, true)));
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_hard_budget_needs_a_price_and_a_bound() {
    let world = world(1, |state| declare_limits(state, 0, 0)).await;
    let stored = || ModelDemand { provider_adds_input: true, ..request(100, None) };
    assert_eq!(refused(&world, stored()).await.reason, Reason::NoBound);
    world.cluster.change(|state| state.prices.clear());
    pass(1).await;
    let unpriced = refused(&world, stored()).await;
    assert_eq!(unpriced.reason, Reason::NoPrice);
    assert!(unpriced.message.contains("maker/l1 under limit budget/b"), "{}", unpriced.message);
    world.cluster.change(|state| budget_of(state, "b").hard = false);
    assert_eq!(admitted(&world, stored()).await.held_limits(), HeldLimits::default());
}

#[tokio::test(start_paused = true)]
async fn budgets_match_every_name_of_the_model() {
    let own = ["large", "large:1", "l1", "maker/l1", "cloud/large", MODEL].map(|name| (name, 4_500));
    for (name, hold) in own.into_iter().chain([("small", 0), ("other/l1", 0)]) {
        let world = world(10_000, |state| budget_of(state, "b").scope.model = Some(name.to_owned())).await;
        assert_eq!(held(&admitted(&world, request(1_000, 100)).await), hold, "{name}");
    }
    for (name, hold) in [("cloud", 4_500), ("demo", 0)] {
        let world =
            world(10_000, |state| budget_of(state, "b").scope.upstream = UpstreamId::new(name).ok()).await;
        assert_eq!(held(&admitted(&world, request(1_000, 100)).await), hold, "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn provider_tools_are_decided_and_count_on_their_budgets() {
    let world =
        world(10_000, |state| budget_of(state, "b").scope.tools = Glob::new("cloud__tool.*").ok()).await;
    let with = |tool: &str| ModelDemand { provider_tools: vec![tool.to_owned()], ..request(1_000, 100) };
    assert_eq!(held(&admitted(&world, request(1_000, 100)).await), 0);
    assert_eq!(refused(&world, with("mcp")).await.reason, Reason::ProviderToolNotAllowed);
    let call = admitted(&world, with("web_search")).await;
    assert_eq!((held(&call), call.admission().rules.provider_tools[0].tool.as_str()), (4_500, "web_search"));
}

#[tokio::test(start_paused = true)]
async fn kind_must_fit_the_upstream() {
    let (world, facts, demand) = (world(10_000, |_| {}).await, World::facts(), request(1, 1));
    for (kind, upstream, item, demand) in [
        (ItemKind::Tool, "cloud", MODEL, None),
        (ItemKind::Model, "cloud", MODEL, None),
        (ItemKind::Model, "demo", TOOL, Some(&demand)),
    ] {
        let route = world.enforcer.view().route(RouteKey::new(
            &facts.caller,
            &UpstreamId::new(upstream).unwrap(),
            item,
        ));
        let deadline = Instant::now() + Duration::from_secs(2);
        let result = world.enforcer.admit_with(&route, &facts, kind, demand, Digest([5; 32]), deadline).await;
        assert_eq!(result.err().map(|refused| refused.reason), Some(Reason::UpstreamUnknown));
    }
}

#[tokio::test(start_paused = true)]
async fn token_rate_limit_is_retryable_unless_the_request_can_never_fit() {
    let world = world(25_000_000, |state| {
        budget(state, "rate", Measure::Tokens, 60_000, true);
        budget_of(state, "rate").period = PeriodKind::Minute;
    })
    .await;
    for _ in 0..2 {
        end(admitted(&world, request(100_000, 1_000)).await, usage(25_000, 500)).await;
    }
    assert_eq!(world.posted()["budget/rate"], (51_000, 0));
    assert_eq!(refused(&world, request(400, 10_000)).await.rate_limit_ends_at(), Some(NOW.plus_ms(60_000)));
    let too_large = refused(&world, request(240_000, 1_000)).await;
    assert_eq!((too_large.reason, too_large.rate_limit_ends_at()), (Reason::BudgetExceeded, None));
    pass(60).await;
    assert_eq!(admitted(&world, request(400, 64_000)).await.held_limits(), limits(59_900, true));
}

#[tokio::test(start_paused = true)]
async fn smallest_default_quotas_admit_a_coding_agent() {
    let world = world(25_000_000, |state| {
        let quotas = ResourceQuotas {
            max_context_size: Quota::AtMost(30_000),
            ..ResourceQuotas::template(TenantTier::Starter)
        };
        state.tenants.get_mut(&acme()).unwrap().value.quotas = quotas;
        role(state).constraints.max_requests_per_hour = Some(1_000);
        role(state).constraints.cost_limit_daily_pico_usd = Some(100_000_000 * MICRO);
    })
    .await;
    assert_eq!(refused(&world, request(120_004, 1)).await.reason, Reason::ContextExceeded);
    for used in [usage(30_000, 500), ReportedUsage::default()] {
        let call = admitted(&world, request(120_000, 32_000)).await;
        assert_eq!(call.held_limits(), limits(32_000, false));
        end(call, used).await;
    }
    assert_eq!(world.posted()["quota/tokens"], (100_000, 0));
}

#[tokio::test(start_paused = true)]
async fn waiting_is_advised_only_if_the_whole_limit_suffices() {
    for period in [PeriodKind::Minute, PeriodKind::Hour] {
        let world = world(3_150, |state| budget_of(state, "b").period = period).await;
        end(admitted(&world, request(1_000, 10)).await, usage(1_000, 10)).await;
        for (input, remedy, resets) in
            [(1_000, ": wait for", true), (1_001, ": send a smaller request", false)]
        {
            let found = refused(&world, request(input, 10)).await;
            assert_eq!((found.reason, found.limit.is_some()), (Reason::BudgetExceeded, resets));
            assert!(found.message.contains(remedy) && found.message.contains("budget/b"), "{found:?}");
        }
    }
}
