//! Tests that every limit of a tenant and of its tools refuses the first call beyond it, names the limit and the start
//! of its next period, and admits calls again from then on.

use std::time::Duration;

use only1mcp_domain::State;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{Digest, RoleId, RuleId};
use only1mcp_domain::model::{Constraints, Glob, Quota, RateLimit, RatePeriod, Tenant, ToolRestriction};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use tokio::time::{Instant, advance, sleep_until};

use crate::money::{metering, output, price};
use crate::world::{NOW, World, acme, grant};

const USD: i128 = 1_000_000_000_000;
const MINUTE: u64 = 60_000;
const HOUR: u64 = 60 * MINUTE;
/// The tests start at eight o'clock.
const REST_OF_DAY: u64 = 16 * HOUR;

fn tenant(state: &mut State) -> &mut Tenant {
    &mut state.tenants.get_mut(&acme()).unwrap().value
}

/// Makes a call that uses ten tokens for a dollar each, if they are metered.
async fn call(world: &World) -> Result<(), (Reason, String, u64)> {
    let admitted = world.admit().await.map_err(|refused| {
        let (account, resets) = refused.limit.unwrap_or_else(|| panic!("no limit: {}", refused.message));
        (refused.reason, account.limit.to_string(), resets.0 - NOW.0)
    })?;
    admitted.settle(CallOutcome::Success, Digest([6; 32]), 9, &output(10)).await.unwrap();
    Ok(())
}

/// Checks that `limit` admits exactly `calls` calls until `resets`. Units: milliseconds from now.
async fn admits_exactly(limit: &str, calls: usize, resets: u64, set_up: impl FnOnce(&mut State)) {
    let began = Instant::now();
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        set_up(state);
    })
    .await;
    for number in 0..calls {
        assert_eq!(call(&world).await, Ok(()), "{limit}: call {number}");
    }
    let refused = Err((Reason::BudgetExceeded, limit.to_owned(), resets));
    assert_eq!(call(&world).await, refused, "{limit}");
    let end = began + Duration::from_millis(resets);
    advance(end - Instant::now() - Duration::from_secs(10)).await;
    assert_eq!(call(&world).await, refused, "{limit}: the period has not ended");
    advance(end - Instant::now()).await;
    assert_eq!(call(&world).await, Ok(()), "{limit}: the next period has begun");
}

#[tokio::test(start_paused = true)]
async fn max_requests_per_minute() {
    admits_exactly("quota/requests", 3, MINUTE, |state| {
        tenant(state).quotas.max_requests_per_minute = Quota::AtMost(3);
    })
    .await;
}

/// Makes a first call, which must be admitted although a period ends at `end` while it waits for its allowances.
/// The cluster opens no account for a period that is over, so the call must ask again for the next one.
async fn call_across(end: u64, set_up: impl FnOnce(&mut State)) -> World {
    let began = Instant::now();
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        set_up(state);
    })
    .await;
    advance(began + Duration::from_millis(end - 50) - Instant::now()).await;
    world.set_round_trip_ms(200);
    let (first, ()) = tokio::join!(call(&world), async {
        sleep_until(began + Duration::from_millis(end)).await;
        world.cluster.change(|state| state.log_time = NOW.plus_ms(end));
    });
    assert_eq!(first, Ok(()));
    world
}

#[tokio::test(start_paused = true)]
async fn call_that_waits_while_its_period_ends_counts_in_the_next() {
    let world =
        call_across(MINUTE, |state| tenant(state).quotas.max_requests_per_minute = Quota::AtMost(1)).await;
    assert_eq!(call(&world).await, Err((Reason::BudgetExceeded, "quota/requests".to_owned(), 2 * MINUTE)));
}

#[tokio::test(start_paused = true)]
async fn priced_call_that_waits_past_midnight_is_charged_to_the_next_day() {
    let world = call_across(REST_OF_DAY, |state| {
        metering(state, Some(10));
        price(state, "1");
        tenant(state).constraints.cost_limit_daily_pico_usd = Some(20 * USD - 1);
    })
    .await;
    let resets = REST_OF_DAY + 24 * HOUR;
    assert_eq!(call(&world).await, Err((Reason::BudgetExceeded, "tenant/cost".to_owned(), resets)));
}

#[tokio::test(start_paused = true)]
async fn call_that_asks_again_is_charged_once_to_a_longer_period() {
    let world = call_across(MINUTE, |state| {
        metering(state, Some(10));
        price(state, "1");
        tenant(state).quotas.max_requests_per_minute = Quota::AtMost(100);
        tenant(state).constraints.cost_limit_daily_pico_usd = Some(20 * USD);
    })
    .await;
    assert_eq!(call(&world).await, Ok(()));
    assert_eq!(call(&world).await, Err((Reason::BudgetExceeded, "tenant/cost".to_owned(), REST_OF_DAY)));
}

#[tokio::test(start_paused = true)]
async fn max_tokens_per_day() {
    admits_exactly("quota/tokens", 2, REST_OF_DAY, |state| {
        metering(state, Some(10));
        price(state, "1");
        tenant(state).quotas.max_tokens_per_day = Quota::AtMost(29);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn cost_limit_daily() {
    admits_exactly("tenant/cost", 2, REST_OF_DAY, |state| {
        metering(state, Some(10));
        price(state, "1");
        tenant(state).constraints.cost_limit_daily_pico_usd = Some(30 * USD - 1);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn max_requests_per_hour() {
    admits_exactly("tenant/requests", 3, HOUR, |state| {
        tenant(state).constraints.max_requests_per_hour = Some(3);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn tool_rate_limit() {
    for (per, resets) in
        [(RatePeriod::Minute, MINUTE), (RatePeriod::Hour, HOUR), (RatePeriod::Day, REST_OF_DAY)]
    {
        admits_exactly("rule-rate/slow", 10, resets, |state| {
            let id = RuleId::new("slow").unwrap();
            let value = ToolRestriction {
                tenant: acme(),
                id: id.clone(),
                tools: Glob::new("demo__*").unwrap(),
                allowed_roles: vec![RoleId::new("a").unwrap()],
                rate_limit: Some(RateLimit { count: 10, per }),
                require_approval: false,
                description: String::new(),
                when: None,
                everyone: false,
                approvers: Default::default(),
                approval_ms: 0,
                observe: false,
            };
            let own = state.rows().into_iter().filter_map(|row| row.value);
            let rule = RowValue::from(Versioned { revision: 1, value });
            *state = State::from_rows(own.chain([rule])).unwrap();
        })
        .await;
    }
}

/// Such a node once refused every call of the next minute, because it had nothing in hand.
#[tokio::test(start_paused = true)]
async fn cut_off_node_spends_its_share_of_the_next_minute() {
    let began = Instant::now();
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        tenant(state).quotas.max_requests_per_minute = Quota::AtMost(12);
    })
    .await;
    call(&world).await.unwrap();
    sleep_until(began + Duration::from_secs(40)).await;
    world.cut_off();
    sleep_until(began + Duration::from_secs(61)).await;
    for number in 0..6 {
        assert!(world.admit().await.is_ok(), "call {number} of half of twelve");
    }
    let (reason, limit, _) = call(&world).await.unwrap_err();
    assert_eq!((reason, limit.as_str()), (Reason::BudgetUnavailable, "quota/requests"));
}
