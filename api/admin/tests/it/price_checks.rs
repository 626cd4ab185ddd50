//! Unusual prices need a confirmation on every way in, and an edit leaves what applied before.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::price::PriceBook;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use crate::memory::NOW_MS;
use crate::records::Nothing;
use crate::world::{World, code};

const YEAR_MS: u64 = 365 * 86_400_000;

/// A file with the price `p` of the model `maker/big`.
fn file(amount: &str, more: &str) -> pb::ApplyRequest {
    let line = format!("{{meter: output, unit: 1000000, price: {amount}}}");
    let text = format!("prices: [{{id: p, model: {{provider: maker, model: big}}, lines: [{line}]{more}}}]");
    only1mcp_files::read("f.yaml", &text, "acme", &Nothing).unwrap().request()
}

/// Returns the number of changes, or the error's code.
async fn apply(world: &World, request: pb::ApplyRequest) -> String {
    let answer = world.records(world.key("acme/admin")).apply(request).await;
    answer.map_or_else(|status| code(&status), |answer| answer.into_inner().differences.len().to_string())
}

async fn put(world: &World, price: pb::Price, allow_unusual_price: bool) -> String {
    let request = pb::PutPriceRequest { price: Some(price), allow_unusual_price, ..Default::default() };
    let answer = world.prices(world.key("acme/admin")).put_price(request).await;
    answer.map_or_else(|status| code(&status), |_| "stored".to_owned())
}

fn price(model: &str, meter: &str, per_million: &str) -> pb::Price {
    let line =
        pb::PriceLine { meter: meter.into(), tier_from: 0, unit: 1_000_000, price: per_million.into() };
    let subject = pb::price::Subject::Model(pb::ModelName { provider: "maker".into(), model: model.into() });
    pb::Price { id: format!("own-{model}"), subject: Some(subject), lines: vec![line], ..Default::default() }
}

/// Imports the price of an output token of `big`, and a usual one of `small`. Returns the models that were refused.
async fn import(world: &World, amount: &str, allow_unusual_price: bool) -> Vec<String> {
    let model = |amount: &str| {
        format!(
            r#"{{"litellm_provider": "maker", "input_cost_per_token": 1e-6, "output_cost_per_token": {amount}}}"#
        )
    };
    let map = format!(r#"{{"big": {}, "small": {}}}"#, model(amount), model("2e-6"));
    let source = Some(pb::import_prices_request::Source::Map(map));
    let request = pb::ImportPricesRequest { source, allow_unusual_price, ..Default::default() };
    let mut parts = world.prices(world.key("acme/admin")).import_prices(request).await.unwrap().into_inner();
    loop {
        let part = parts.message().await.unwrap().unwrap();
        if part.done {
            return part.refused.iter().map(|one| format!("{} {}", one.price, one.code)).collect();
        }
    }
}

/// Returns the price of the output of `big` ten years ago, a year ago, and now.
fn history(world: &World) -> String {
    let (book, tenant) = (PriceBook::of(&world.memory.state()), TenantId::new("acme").unwrap());
    let amounts = [10, 1, 0].map(|years| {
        let found = book.model_price(&tenant, "maker", "big", TimestampMs(NOW_MS - years * YEAR_MS));
        found.map_or("-".to_owned(), |price| price.lines.last().unwrap().price.to_string())
    });
    amounts.join(" ")
}

#[tokio::test]
async fn price_that_no_model_has_needs_confirmation() {
    let world = World::new().await;
    for (number, (meter, amount, expected)) in [
        ("output", "10000", "stored"),
        ("output", "10000.01", "PRICE_UNUSUAL"),
        ("output", "0.02", "stored"),
        ("output", "0.019", "PRICE_UNUSUAL"),
        ("uncached_input", "0.01", "stored"),
        ("uncached_input", "0.0099", "PRICE_UNUSUAL"),
        ("uncached_input", "1000", "stored"),
        ("uncached_input", "1000.01", "PRICE_UNUSUAL"),
        ("reasoning", "0.001", "stored"),
        ("reasoning", "0.00099", "PRICE_UNUSUAL"),
        ("cache_read", "1000", "stored"),
        ("cache_read", "1000.01", "PRICE_UNUSUAL"),
        ("cache_read", "0.0001", "stored"),
        ("cache_read", "0.000099", "PRICE_UNUSUAL"),
        ("byte", "0.000001", "stored"),
    ]
    .into_iter()
    .enumerate()
    {
        let price = price(&format!("m{number}"), meter, amount);
        assert_eq!(put(&world, price.clone(), false).await, expected, "{meter} {amount}");
        assert_eq!(put(&world, price, true).await, "stored");
    }
    assert_eq!(put(&world, price("m1", "output", "15"), false).await, "stored", "a correction");
    let with_variant = |amount: &str, factor: &str| {
        let (service_tier, lines) = ("priority".to_owned(), price("v", "output", amount).lines);
        let variant = pb::PriceVariant { service_tier, lines, factor: factor.into(), ..Default::default() };
        pb::Price { variants: vec![variant], ..price("v", "output", "10") }
    };
    for (amount, factor, expected) in
        [("1000", "", "PRICE_UNUSUAL"), ("20", "110", "PRICE_UNUSUAL"), ("999", "1.1", "stored")]
    {
        assert_eq!(put(&world, with_variant(amount, factor), false).await, expected, "{amount} {factor}");
    }

    assert_eq!(apply(&world, file("15000000", "")).await, "PRICE_UNUSUAL");
    let dry_run = pb::ApplyRequest { dry_run: true, ..file("15000000", "") };
    let planned = world.records(world.key("acme/admin")).apply(dry_run).await.unwrap().into_inner();
    assert!(planned.has_unusual_price && planned.warnings[0].contains("15000000 USD"), "{planned:?}");
    assert_eq!(
        apply(&world, pb::ApplyRequest { allow_unusual_price: true, ..file("15000000", "") }).await,
        "1"
    );
    assert_eq!(apply(&world, file("15000000", "")).await, "0");
}

#[tokio::test]
async fn price_far_from_the_known_ones_needs_confirmation() {
    let world = World::new().await;
    assert_eq!(import(&world, "10", false).await, ["maker/big PRICE_UNUSUAL"]);
    assert_eq!(world.memory.state().current_prices(&TenantId::new("acme").unwrap()).count(), 1);
    assert!(import(&world, "1e-5", false).await.is_empty());
    for amount in ["1e-4", "1e-6", "0"] {
        assert_eq!(import(&world, amount, false).await, ["maker/big PRICE_UNUSUAL"], "{amount}");
    }
    assert_eq!(history(&world), "- - 0.00001");
    for (amount, expected) in
        [("100", "PRICE_UNUSUAL"), ("1", "PRICE_UNUSUAL"), ("99", "stored"), ("1.1", "stored")]
    {
        assert_eq!(put(&world, price("big", "output", amount), false).await, expected, "{amount}");
    }
    assert!(import(&world, "1e-4", true).await.is_empty());
    assert!(import(&world, "1e-4", false).await.is_empty());
}

#[tokio::test]
async fn edit_that_keeps_its_start_applies_from_now_on() {
    let (world, start) = (World::new().await, ", valid_from: 2001-01-01");
    for (amount, changes, expected) in
        [("3", "1", "3 3 3"), ("4", "1", "3 3 4"), ("4", "0", "3 3 4"), ("3", "1", "3 3 3")]
    {
        assert_eq!((&*apply(&world, file(amount, start)).await, &*history(&world)), (changes, expected));
    }
    let delete = pb::DeletePriceRequest { price: "p".into(), ..Default::default() };
    world.prices(world.key("acme/admin")).delete_price(delete).await.unwrap();
    assert_eq!((&*apply(&world, file("5", start)).await, &*history(&world)), ("1", "3 3 5"));
}

#[tokio::test]
async fn past_versions_change_only_on_purpose() {
    let (world, first) = (World::new().await, ", valid_from: 2001-01-01");
    for (request, outcome, expected) in [
        (file("3", first), "1", "3 3 3"),
        (file("4", ", valid_from: 2020-01-01"), "1", "3 4 4"),
        (file("3", first), "0", "3 4 4"),
        (file("2", first), "PRICE_BACKDATED", "3 4 4"),
        (file("2", ", valid_from: 2010-01-01"), "PRICE_BACKDATED", "3 4 4"),
        (file("4", ", valid_from: 2020-01-01, valid_until: 2021-01-01"), "PRICE_BACKDATED", "3 4 4"),
        (pb::ApplyRequest { allow_backdating: true, ..file("2", first) }, "1", "2 4 4"),
    ] {
        assert_eq!((&*apply(&world, request).await, &*history(&world)), (outcome, expected));
    }
    let get = pb::GetPriceRequest { price: "p".into(), at_ms: Some(NOW_MS), ..Default::default() };
    let read = world.prices(world.key("acme/admin")).get_price(get).await.unwrap().into_inner();
    let read = read.record.unwrap().price.unwrap();
    let edited = |amount: &str| pb::Price { lines: price("big", "output", amount).lines, ..read.clone() };
    assert_eq!((&*put(&world, edited("5"), false).await, &*history(&world)), ("stored", "2 4 5"));
    let correction = pb::Price { version: 0, ..edited("6") };
    assert_eq!((&*put(&world, correction, false).await, &*history(&world)), ("stored", "2 6 5"));
}

#[tokio::test]
async fn edit_of_an_imported_price_leaves_its_other_rates_to_follow() {
    let world = World::new().await;
    assert!(import(&world, "1e-5", false).await.is_empty());
    let read = async || {
        let get = pb::GetPriceRequest { price: "maker/big".into(), ..Default::default() };
        let answer = world.prices(world.key("acme/admin")).get_price(get).await.unwrap().into_inner();
        answer.record.unwrap().price.unwrap()
    };
    let mut edited = read().await;
    assert_eq!(edited.lines.len(), 3, "with reasoning");
    edited.lines[1].price = "0.000005".into();
    assert_eq!(put(&world, edited, false).await, "stored");
    let meters: Vec<String> = read().await.lines.into_iter().map(|line| line.meter).collect();
    assert_eq!(meters, ["uncached_input", "output"]);
}
