//! Compares previews with real requests.

use only1mcp_domain::decide::Reason;

use super::setup::{MODEL, admit, end, request, usage, world};
use crate::preview::{assert_agrees, predict};

#[tokio::test(start_paused = true)]
async fn preview_agrees_until_the_budget_is_spent() {
    let world = world(20_000, |_| {}).await;
    for is_admitted in [true, true, false] {
        let outlook = predict(&world, MODEL);
        let real = admit(&world.enforcer, request(4, None)).await.unwrap();
        assert_agrees(&outlook, real.as_ref().err(), "a short request");
        assert_eq!(real.is_ok(), is_admitted);
        if let Ok(call) = real {
            end(call, usage(1, 600)).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn preview_finds_a_missing_price() {
    let world = world(20_000, |state| state.prices.clear()).await;
    let refused = admit(&world.enforcer, request(4, None)).await.unwrap().err().unwrap();
    assert_eq!(refused.reason, Reason::NoPrice);
    assert_agrees(&predict(&world, MODEL), Some(&refused), "no price");
}
