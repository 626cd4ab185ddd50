//! Compares previews with real admissions.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_cluster::{NoEncryption, Refused};
use only1mcp_domain::State;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{BudgetId, Digest};
use only1mcp_domain::model::{Constraints, Measure, Quota};
use only1mcp_enforcer::{Outlook, Preview, SystemZones};
use tokio::time::{Duration, sleep};

use crate::money::{metering, output, price};
use crate::world::{TOOL, World, acme, budget, grant};

const USD: i128 = 1_000_000_000_000;

fn preview(world: &World) -> Preview {
    let view = world.enforcer.view();
    Preview::new(
        view.state.clone(),
        view.policy.clone(),
        view.now(),
        Arc::new(NoEncryption),
        Arc::new(SystemZones),
    )
}

pub fn predict(world: &World, item: &str) -> Outlook {
    preview(world).of_principal(&acme(), &World::caller().identity.principal, None, item)
}

pub fn assert_agrees(outlook: &Outlook, refused: Option<&Refused>, case: &str) {
    assert_eq!(outlook.refusal.as_ref().map(|one| one.reason), refused.map(|one| one.reason), "{case}");
    if let Some((account, _)) = refused.and_then(|one| one.limit.as_ref()) {
        assert_eq!(outlook.refusal.as_ref().unwrap().limit.as_ref().unwrap().account, *account, "{case}");
    }
}

fn hourly(count: u32) -> Constraints {
    Constraints { max_requests_per_hour: Some(count), ..Constraints::default() }
}

const CHANGES: [fn(&mut State); 9] = [
    |state| price(state, "1"),
    |state| metering(state, None),
    |state| metering(state, Some(10)),
    |state| budget(state, "money", Measure::Cost, 15 * USD, true),
    |state| budget(state, "soft", Measure::Cost, USD, false),
    |state| budget(state, "tokens", Measure::Tokens, 20, true),
    |state| budget(state, "calls", Measure::Calls, 1, true),
    |state| grant(state, "b", hourly(1)),
    |state| state.tenants.get_mut(&acme()).unwrap().value.quotas.max_concurrent_requests = Quota::AtMost(0),
];

async fn world(change: impl FnOnce(&mut State)) -> World {
    World::new(|state| {
        grant(state, "a", hourly(3));
        change(state);
    })
    .await
}

#[tokio::test(start_paused = true)]
async fn extended_preview_agrees_with_each_call_in_every_combination() {
    let mut reasons = BTreeSet::new();
    for bits in 0..1_u32 << CHANGES.len() {
        let chosen = CHANGES.iter().enumerate().filter(|(bit, _)| (bits >> bit) & 1 == 1);
        let world = world(|state| chosen.for_each(|(_, change)| change(state))).await;
        for number in 0..5 {
            let (outlook, real) = (predict(&world, TOOL), world.admit().await);
            assert_agrees(&outlook, real.as_ref().err(), &format!("changes {bits:b}, call {number}"));
            reasons.extend(outlook.refusal.map(|one| one.reason.code()));
            let Ok(call) = real else { break };
            call.settle(CallOutcome::Success, Digest([6; 32]), 9, &output(6)).await.unwrap();
            sleep(Duration::from_millis(300)).await;
        }
    }
    assert_eq!(reasons, ["budget_exceeded", "concurrency_exceeded", "no_bound", "no_price"].into());
}

#[tokio::test]
async fn without_a_caller_a_scoped_budget_stops_only_some() {
    for cost_center in [None, Some("sales".to_owned())] {
        let is_scoped = cost_center.is_some();
        let world = world(|state| {
            budget(state, "money", Measure::Cost, USD, true);
            state
                .budgets
                .get_mut(&(acme(), BudgetId::new("money").unwrap()))
                .unwrap()
                .value
                .scope
                .cost_center = cost_center;
        })
        .await;
        let outlook = preview(&world).of_item(&acme(), TOOL);
        assert_eq!(outlook.refusal.is_none(), is_scoped);
        let obstacle = outlook.refusal.or(outlook.refusal_for_some).unwrap();
        assert_eq!(obstacle.reason, Reason::NoPrice);
        assert_eq!(obstacle.limit.unwrap().account.limit.to_string(), "budget/money");
    }
}

#[tokio::test]
async fn no_room_for_a_short_call_is_a_condition() {
    for (tokens, reason) in [(7, Some(Reason::ContextExceeded)), (8, None)] {
        let world = world(|state| {
            state.tenants.get_mut(&acme()).unwrap().value.quotas.max_context_size = Quota::AtMost(tokens);
        })
        .await;
        let outlook = predict(&world, TOOL);
        assert_eq!(
            outlook.conditions.iter().any(|one| one.text.contains("almost no input")),
            reason.is_some()
        );
        assert_eq!(outlook.refusal_with_input.map(|one| one.reason), reason);
    }
}
