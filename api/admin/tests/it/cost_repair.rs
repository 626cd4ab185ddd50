//! Refunding, repricing and restoring cost records in bulk.

use std::sync::atomic::Ordering;

use only1mcp_domain::activity::{Caller, ItemKind, Record};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::tokens::{DeliveredKind, DeliveredTokens};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Measure;
use pb::CostDimension::{Basis, Model, Principal};
use pb::CostRepair::{Refund, Reprice, Restore};

use crate::cost_repair_world::{Books, USD, budget, call, estimated_call, request};
use crate::memory::NOW_MS;
use crate::world::code;

#[tokio::test]
async fn refund_gives_back_what_is_left_once_and_can_be_undone() {
    let books = Books::new().await;
    books.set(budget("usd", Measure::Cost)).await.unwrap();
    books.set(budget("tokens", Measure::Tokens)).await.unwrap();
    let ids = [true, true, false].map(|at_hold| {
        let mut call = call("ann", 2, &[("usd", 2 * USD), ("tokens", 10)]);
        call.cost.as_mut().unwrap().at_hold = at_hold;
        books.end(call)
    });
    books.refund_one(&ids[0], "0.5").await.unwrap();
    assert_eq!(books.repair(Refund, &[(Basis, "hold")]).await, "2 by -3.5");
    assert_eq!((books.posted("usd"), books.posted("tokens")), (2 * USD, 10));
    assert_eq!(books.repair(Refund, &[(Basis, "hold")]).await, "0 by 0, 2 refunded");
    assert_eq!(books.repair(Reprice, &[]).await, "0 by 0, 2 refunded, 1 no_price");
    assert!(books.refund_one(&ids[1], "1").await.unwrap_err().message().contains("corrected before"));
    assert!(books.refund_one(&ids[2], "2.1").await.unwrap_err().message().contains("more than"));
    books.refund_one(&ids[2], "1").await.unwrap();
    assert_eq!(books.total("").await.0, "1");
    assert_eq!(books.repair(Restore, &[]).await, "3 by 5");
    assert_eq!((books.posted("usd"), books.posted("tokens")), (6 * USD, 30));
    assert_eq!(books.repair(Restore, &[]).await, "0 by 0, 3 unchanged");
}

#[tokio::test]
async fn unpriced_calls_get_their_tiers_and_a_mistaken_price_is_repaired() {
    let books = Books::new().await;
    books.set(pb::Budget { soft: true, ..budget("usd", Measure::Cost) }).await.unwrap();
    for principal in ["ann", "bob", "ann"] {
        books.end(call(principal, 0, &[]));
    }
    assert_eq!(books.repair(Reprice, &[]).await, "0 by 0, 3 no_price");
    books.price(("p", "big"), 1, &[(0, "2"), (15, "1")]).await;
    assert_eq!(books.repair(Reprice, &[(Principal, "bob")]).await, "1 by 15");
    assert_eq!(books.repair(Reprice, &[]).await, "2 by 30, 1 unchanged");
    assert_eq!((books.total("").await, books.posted("usd")), (("45".into(), 0), 45 * USD));
    assert_eq!(books.repair(Refund, &[(Basis, "unpriced")]).await, "0 by 0");

    books.price(("p", "big"), 1, &[(0, "0.1")]).await;
    assert_eq!(books.repair(Reprice, &[(Basis, "unpriced")]).await, "3 by -42");
    // Before release 0.36, setting a price again moved its start and kept no earlier version.
    books.0.memory.change(|state, _| {
        let key = state.prices.keys().find(|(_, id)| id.as_str() == "p").unwrap().clone();
        let price = std::sync::Arc::make_mut(&mut state.prices.get_mut(&key).unwrap().value);
        (price.valid_from.0, price.validity.is_dated) = (NOW_MS + 1, None);
    });
    assert_eq!(books.repair(Reprice, &[]).await, "0 by 0, 3 price_overwritten");
    assert_eq!(books.repair(Restore, &[]).await, "3 by -3");
    assert_eq!((books.total("").await, books.posted("usd")), (("0".into(), 3), 0));
}

#[tokio::test]
async fn call_in_the_wrong_tier_is_repriced_by_the_same_price() {
    let books = Books::new().await;
    books.price(("p", "big"), 1, &[(0, "1"), (25, "0.5")]).await;
    let state = books.0.memory.state();
    let price = &state.prices.values().find(|price| price.value.id.as_str() == "p").unwrap().value;
    let now = only1mcp_domain::time::TimestampMs(NOW_MS);
    let month = books.0.ports.zones.period("UTC", only1mcp_domain::model::PeriodKind::Month, now).unwrap();
    for _ in 0..4 {
        let mut stale = call("ann", 10, &[]);
        let cost = stale.cost.as_mut().unwrap();
        cost.month = month.start;
        cost.discounts.clear();
        let line = &mut cost.lines[0];
        (line.price, line.price_version, line.exchange_version) = (Some(price.id.clone()), price.version, 0);
        books.end(stale);
    }
    assert_eq!(books.repair(Reprice, &[]).await, "2 by -7.5, 2 unchanged");
    assert_eq!(books.repair(Reprice, &[]).await, "0 by 0, 4 unchanged");
    assert_eq!(books.total("").await.0, "32.5");
}

#[tokio::test]
async fn call_is_repriced_for_its_serving_model_as_of_its_start() {
    let books = Books::new().await;
    books.set(pb::Budget { amount: "5".into(), ..budget("usd", Measure::Cost) }).await.unwrap();
    let mut served = call("ann", 1, &[("usd", USD)]);
    served.cost.as_mut().unwrap().model_answered = "huge".into();
    books.end(served);
    books.price(("p", "big"), 1, &[(0, "0.1")]).await;
    books.price(("then", "huge"), 1, &[(0, "2")]).await;
    books.price(("meanwhile", "huge"), NOW_MS - 500, &[(0, "3")]).await;
    assert_eq!(books.repair(Reprice, &[]).await, "1 by 19");
    assert_eq!(books.shares(Model, "").await, ["maker/huge reported 1 20"]);
    assert_eq!((books.posted("usd"), books.events("budget.exceeded")), (20 * USD, 1));

    let kind = Some(pb::discount::Kind::Commitment(pb::CommitmentDiscount { factor: "0.5".into() }));
    let discount = Some(pb::Discount { id: "d".into(), kind, valid_from_ms: Some(1), ..Default::default() });
    books
        .0
        .prices(books.key())
        .put_discount(pb::PutDiscountRequest { options: None, discount })
        .await
        .unwrap();
    assert_eq!(books.repair(Reprice, &[]).await, "1 by -10");
    assert_eq!(books.repair(Refund, &[(Model, "maker/huge")]).await, "1 by -10");
    assert_eq!(books.posted("usd"), 0);
    assert_eq!(books.repair(Restore, &[]).await, "1 by 1");
    assert_eq!(books.shares(Model, "").await, ["maker/big reported 1 1"]);
}

#[tokio::test]
async fn price_per_call_applies_to_free_calls_and_not_to_delivered_content() {
    for (usd, meters, expected) in
        [(1, &["output", "call"][..], "3 by 28"), (0, &["call"][..], "1 by 1, 2 unchanged")]
    {
        let books = Books::new().await;
        books.end(estimated_call(usd, &[]));
        for kind in [DeliveredKind::Definitions, DeliveredKind::TaskResult] {
            let settlement = estimated_call(usd, &[]);
            let caller = Caller::new(settlement.tenant.clone(), PrincipalId::new("ann").unwrap());
            let items = vec![("llm__ask".to_owned(), 10)];
            books.report(Record::Delivered(Box::new(DeliveredTokens { caller, kind, items, settlement })));
        }
        let line =
            |meter: &&str| pb::PriceLine { meter: (*meter).into(), tier_from: 0, unit: 1, price: "1".into() };
        let price = pb::Price {
            subject: Some(pb::price::Subject::Tools("llm__*".into())),
            lines: meters.iter().map(line).collect(),
            valid_from_ms: Some(1),
            ..crate::samples::price("acme", "tools")
        };
        let put = pb::PutPriceRequest { price: Some(price), allow_unusual_price: true, ..Default::default() };
        books.0.prices(books.key()).put_price(put).await.unwrap();
        assert_eq!(books.repair(Reprice, &[]).await, expected);
        assert_eq!(books.shares(Principal, "").await, [format!("ann estimated 1 {}", 30 * usd + 1)]);
    }
}

#[tokio::test]
async fn only_an_unchanged_preview_is_posted() {
    let books = Books::new().await;
    books.end(call("ann", 1, &[]));
    let preview = || books.send(pb::RepairCostsRequest { post: false, ..request(Reprice, &[]) });
    let post = |preview_token| books.send(pb::RepairCostsRequest { preview_token, ..request(Reprice, &[]) });
    books.price(("p", "big"), 1, &[(0, "2")]).await;
    let outdated = preview().await.unwrap();
    books.price(("p", "big"), 1, &[(0, "3")]).await;
    assert_eq!(code(&post(outdated.preview_token).await.unwrap_err()), "PREVIEW_OUTDATED");
    let current = preview().await.unwrap();
    books.end(call("bob", 1, &[]));
    assert_eq!(post(current.preview_token).await.unwrap().posted, current.preview);
    assert_eq!(books.total("").await.0, "31");
}

#[tokio::test]
async fn extended_concurrent_repairs_and_a_lost_answer_refund_nothing_twice() {
    let books = Books::new().await;
    let ids: Vec<_> = (0..1_203).map(|_| books.end(call("ann", 1, &[]))).collect();
    futures_util::future::try_join_all(ids[..3].iter().map(|id| books.refund_one(id, "0.5"))).await.unwrap();
    books.0.memory.lose_answer.store(true, Ordering::SeqCst);
    let (one, other) = tokio::join!(books.send(request(Refund, &[])), books.send(request(Refund, &[])));
    assert_eq!(one.unwrap().posted.unwrap().records + other.unwrap().posted.unwrap().records, 1_203);
    assert_eq!(books.total("").await.0, "0");
    assert_eq!(books.0.memory.state().corrected.len(), 1, "the state does not grow with corrections");
}

#[tokio::test]
async fn extended_hundred_thousand_records_take_two_hundred_entries() {
    let books = Books::new().await;
    let mut record = crate::costs::call(1, 0, "ann", "llm__ask", USD);
    record.log_time.0 = NOW_MS;
    for part in 0..100_000 {
        record.part = part;
        books.0.memory.put_cost(record.clone());
    }
    books.price(("p", "big"), 1, &[(0, "0.3")]).await;
    let before = books.0.memory.state().last_applied;
    assert_eq!(books.repair(Reprice, &[]).await, "100000 by 200000");
    assert_eq!(books.0.memory.state().last_applied - before, 200);
}

#[tokio::test]
async fn model_request_is_repriced_at_its_variant() {
    let books = Books::new().await;
    let price = pb::Price {
        subject: Some(pb::price::Subject::Model(pb::ModelName {
            provider: "maker".into(),
            model: "big".into(),
        })),
        lines: vec![pb::PriceLine { meter: "output".into(), price: "1".into(), ..Default::default() }],
        variants: vec![pb::PriceVariant {
            service_tier: "priority".into(),
            factor: "3".into(),
            ..Default::default()
        }],
        valid_from_ms: Some(1),
        ..crate::samples::price("acme", "varied")
    };
    let put = pb::PutPriceRequest { price: Some(price), allow_unusual_price: true, ..Default::default() };
    for (tier, at_hold, usd) in [("priority", false, 0), ("default", false, 0), ("", true, 0), ("", true, 1)]
    {
        let mut call = call("ann", usd, &[]);
        let cost = call.cost.as_mut().unwrap();
        (cost.kind, cost.metering, cost.at_hold) = (ItemKind::Model, None, at_hold);
        cost.service.tier = tier.into();
        books.end(call);
    }
    books.0.prices(books.key()).put_price(put).await.unwrap();
    assert_eq!(books.repair(Reprice, &[]).await, "3 by 50, 1 variant_unknown");
    assert_eq!(books.repair(Reprice, &[]).await, "0 by 0, 3 unchanged, 1 variant_unknown");
}
