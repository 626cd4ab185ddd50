//! Prices of model API requests: variants, holds and settlements.

use std::sync::Arc;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::limits::*;
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::Meter::*;
use only1mcp_domain::price::*;
use only1mcp_domain::time::TimestampMs;
use proptest::prelude::*;

use crate::apply_world::*;
use crate::prices::{metering, price};

pub fn lines(prices: &[(Meter, u64)]) -> Vec<PriceLine> {
    prices
        .iter()
        .map(|&(meter, price)| PriceLine { meter, tier_from: 0, unit: 1, price: price.into() })
        .collect()
}

/// Reads `TIER/SPEED/GEOGRAPHY`.
pub fn mode(text: &str) -> ServiceMode {
    let mut names = text.split('/');
    ServiceMode::new(names.next(), names.next(), names.next())
}

pub fn variant(input_above: u64, service: &str, prices: &[(Meter, u64)]) -> PriceVariant {
    PriceVariant { input_above, service: mode(service), lines: lines(prices), factor: None }
}

pub fn factor(service: &str, factor: &str) -> PriceVariant {
    PriceVariant { factor: Exact::parse(factor).ok(), ..variant(0, service, &[]) }
}

fn plain() -> PriceEntry {
    let subject = PriceSubject::Model { provider: "maker".into(), model: "big".into() };
    PriceEntry {
        subject,
        lines: lines(&[(UncachedInput, 4), (Output, 20)]),
        ..price("system", "big", "*", Call, "1")
    }
}

fn varied() -> PriceEntry {
    let variants = vec![
        variant(100, "", &[(UncachedInput, 8), (CacheRead, 2), (CacheWrite, 10), (Output, 30)]),
        variant(0, "priority", &[(UncachedInput, 7), (Output, 40)]),
        variant(0, "flex", &[(UncachedInput, 2), (Output, 10)]),
        variant(100, "flex", &[(UncachedInput, 4), (Output, 15)]),
        factor("/fast", "6"),
        factor("//us", "1.1"),
    ];
    let lines = lines(&[
        (UncachedInput, 4),
        (CacheRead, 1),
        (CacheWrite, 5),
        (Output, 20),
        (Reasoning, 20),
        (Search, 1_000),
    ]);
    PriceEntry { lines, variants, ..plain() }
}

fn with_book<T>(entry: &PriceEntry, run: impl FnOnce(&PriceBook, &ModelPricing<'_>) -> T) -> T {
    let mut book = PriceBook::default();
    book.add_price(Arc::new(entry.clone()));
    book.add_price(Arc::new(PriceEntry {
        free: vec![UncachedInput, Output],
        ..price("acme", "all", "*", Call, "9")
    }));
    let (tenant, used_before) = (&tenant_id("acme"), &Amounts::default().into());
    run(
        &book,
        &ModelPricing {
            tenant,
            provider: "maker",
            model: "big-20260101",
            used_before,
            at: TimestampMs(u64::MAX),
        },
    )
}

pub fn bounds(input_tokens: u64, service: &str) -> ModelBounds {
    ModelBounds { input_tokens, output_tokens: 10, service: mode(service), ..Default::default() }
}

fn hold(entry: &PriceEntry, bounds: &ModelBounds) -> Result<Quote, QuoteError> {
    with_book(entry, |book, of| book.model_hold(of, bounds, true))
}

fn settle(entry: &PriceEntry, bounds: &ModelBounds, served: &str, used: &[(Meter, u64)]) -> Costed {
    let used = used.iter().fold(Amounts::default(), |all, &(meter, units)| all.with(meter, units));
    with_book(entry, |book, of| {
        let held = book.model_hold(of, bounds, false).unwrap();
        let settled = book.model_settlement(of, &held, &used, &bounds.service, &mode(served));
        settled.quote.cost(&used).unwrap()
    })
}

#[test]
fn input_is_held_once_at_the_dearest_reachable_rate() {
    let standard = || bounds(100, "default//global");
    for (bounds, expected) in [
        (standard(), "600"),
        (ModelBounds { cache_write: true, ..standard() }, "700"),
        (ModelBounds { cache_write_1h: true, searches: 2, ..standard() }, "3000"),
        (bounds(101, "default//global"), "1108"),
        (bounds(100, "flex//global"), "600"),
        (bounds(100, "fast//global"), "1100"),
        (bounds(100, "default"), "660"),
        (bounds(100, "auto"), "1210"),
        (bounds(100, "priority"), "1210"),
        (bounds(100, "default/fast/us"), "3960"),
    ] {
        let quote = hold(&varied(), &bounds).unwrap();
        assert_eq!(quote.hold().unwrap().to_string(), expected, "{bounds:?}");
        assert_eq!(quote.bounds().tokens(), Ok(bounds.input_tokens + 10));
        assert_eq!(settle(&varied(), &bounds, "", &[]).total.to_string(), expected);
    }
}

#[test]
fn reported_usage_and_service_select_the_rates() {
    for (served, used, expected) in [
        ("default", &[(UncachedInput, 10), (CacheRead, 90), (Output, 1)][..], "150"),
        ("default", &[(UncachedInput, 10), (CacheRead, 91), (Reasoning, 1)], "292"),
        ("", &[(UncachedInput, 1), (Output, 1)], "47"),
        ("priority", &[(UncachedInput, 200), (Output, 1)], "1640"),
        ("flex", &[(UncachedInput, 200), (Output, 1)], "815"),
        ("standard/fast/us", &[(CacheRead, 10), (Output, 1), (Search, 1), (Call, 1)], "1198"),
        ("", &Meter::ALL.map(|meter| (meter, 0)), "0"),
    ] {
        let costed = settle(&varied(), &bounds(500, "priority"), served, used);
        assert_eq!(costed.total.to_string(), expected, "{served} {used:?}");
        assert!(!costed.at_hold && costed.unpriced.is_empty());
    }
    let partial = settle(&plain(), &bounds(500, ""), "", &[(CacheRead, 1), (CacheWrite1h, 1)]);
    assert_eq!((partial.total.to_string().as_str(), partial.at_hold), ("208", true));
}

#[test]
fn missing_price_is_unknown_despite_tool_patterns() {
    let (other, asked) = (price("system", "other", "*", Output, "1"), bounds(1, ""));
    assert_eq!(hold(&other, &asked), Err(QuoteError::NoPrice { meter: UncachedInput }));
    assert_eq!(
        settle(&other, &asked, "", &[(UncachedInput, 1), (Output, 1)]).unpriced,
        [UncachedInput, Output]
    );
    let embedding = PriceEntry { lines: lines(&[(UncachedInput, 4)]), ..plain() };
    assert_eq!(hold(&embedding, &asked), Err(QuoteError::NoPrice { meter: Output }));
    assert_eq!(hold(&embedding, &ModelBounds { output_tokens: 0, ..asked }).unwrap().lines.len(), 1);
    let free = PriceEntry { lines: Vec::new(), free: vec![UncachedInput, Output], ..plain() };
    assert_eq!(hold(&free, &bounds(1, "priority")).unwrap().hold().unwrap().0, 0);
}

#[test]
fn variants_are_bounded_and_checked() {
    let many =
        |count: usize| (1..=count as u64).map(|above| variant(above, "", &[(Output, 1)])).collect::<Vec<_>>();
    let tier =
        |tier: String| vec![PriceVariant { service: ServiceMode { tier, ..mode("") }, ..factor("", "2") }];
    for (variants, field) in [
        (many(PRICE_VARIANTS_MAX), ""),
        (many(PRICE_VARIANTS_MAX + 1), "variants"),
        (tier("x".repeat(SERVICE_NAME_BYTES_MAX)), ""),
        (tier("x".repeat(SERVICE_NAME_BYTES_MAX + 1)), "variants[0].service_tier"),
        (tier("fast".into()), "variants[0].service_tier"),
        (vec![factor("a", &PRICE_FACTOR_MAX.to_string())], ""),
        (vec![factor("a", &format!("{PRICE_FACTOR_MAX}.1"))], "variants[0].factor"),
        (vec![factor("a", "0")], "variants[0].factor"),
        (vec![factor("", "2")], "variants[0]"),
        (vec![factor("a", "2"), factor("a", "3")], "variants[1]"),
        (vec![variant(1, "", &[])], "variants[0].lines"),
        (vec![variant(1, "", &[(Output, 1), (Output, 2)])], "variants[0].lines[1].meter"),
    ] {
        let error = PriceEntry { variants, ..plain() }.validate(|_| false).err();
        assert_eq!(error.map(|error| error.field).unwrap_or_default(), field);
    }
    let of_tools = PriceEntry { variants: many(1), ..price("acme", "p", "*", Call, "1") };
    assert_eq!(of_tools.validate(|_| false).unwrap_err().problem, Problem::NeedsModel);
    assert_eq!(mode("ann@example.com//US"), mode("other//us"));
}

#[test]
fn new_meters_and_fields_need_their_feature_level() {
    let put = |price| RecordCommand::PutPrice { price: Box::new(price), if_revision: None };
    let searches = Metering { bounds: Amounts::default().with(Search, 1), ..metering("system", "m", 1) };
    for command in [
        put(PriceEntry { variants: varied().variants, ..plain() }),
        put(PriceEntry { free: vec![CacheWrite1h], ..plain() }),
        put(PriceEntry { token_limits: TokenLimits { context: 1, output: 0 }, ..plain() }),
        RecordCommand::PutMetering { metering: Box::new(searches), if_revision: None },
    ] {
        crate::logins::at_level(release_35::MODELS - 1).refused(Command::Record(command.clone()));
        crate::logins::at_level(release_35::MODELS).must(Command::Record(command));
    }
}

#[test]
fn iterations_combine_units_tiers_and_free_meters() {
    let line = |meter, tier_from, unit, price: u64| PriceLine { meter, tier_from, unit, price: price.into() };
    let long = vec![line(UncachedInput, 0, 3, 24), line(Output, 0, 1, 5)];
    let entry = PriceEntry {
        lines: vec![line(UncachedInput, 0, 2, 8), line(UncachedInput, 210, 2, 2)],
        free: vec![Output],
        variants: vec![PriceVariant { lines: long, ..variant(100, "", &[]) }],
        ..plain()
    };
    let used = |input, output| Amounts::default().with(UncachedInput, input).with(Output, output);
    with_book(&entry, |book, of| {
        let held = book.model_hold(of, &bounds(230, ""), true).unwrap();
        let mut settled = book.model_settlement(of, &held, &used(230, 3), &mode(""), &mode(""));
        assert!(book.price_iterations(of, &mut settled, &[used(200, 1), used(30, 2)]));
        assert_eq!(settled.quote.cost(&used(230, 3)).unwrap().total.to_string(), "1665");
    });
}

proptest! {
    /// INVARIANT: P1
    #[test]
    fn no_split_of_the_bounds_costs_more_than_the_hold(
        units in proptest::array::uniform6(0..60_u64),
        prices in proptest::collection::vec(1..50_u64, 18),
        per in proptest::sample::select(vec![1, 7, 1_000_000, 999_999_999_999_u64]),
        is_flat: bool,
        served in proptest::sample::select(vec!["", "flex", "priority//us", "/standard", "other"]),
    ) {
        let mut entry = varied();
        entry.lines.extend(lines(&[(UncachedInput, 1), (Output, 1)]).into_iter().map(|line| PriceLine { tier_from: 20, ..line }));
        let of_variants = entry.variants.iter_mut().flat_map(|variant| &mut variant.lines);
        entry.lines.iter_mut().chain(of_variants).zip(prices).for_each(|(line, price)| {
            (line.price, line.unit) = (Exact::from(if is_flat { 1 } else { price }), per);
        });
        if is_flat {
            entry.variants = vec![factor("/fast", "1")];
            entry.lines.push(PriceLine { meter: CacheWrite1h, tier_from: 0, unit: per, price: Exact::ONE });
        }
        let mut bounds = bounds(units[..4].iter().sum(), "/fast");
        (bounds.output_tokens, bounds.cache_write_1h) = (units[4] + units[5], true);
        let meters = [UncachedInput, CacheRead, CacheWrite, CacheWrite1h, Output, Reasoning];
        let used: Vec<_> = meters.into_iter().zip(units).collect();
        prop_assert!(settle(&entry, &bounds, served, &used).total <= hold(&entry, &bounds).unwrap().hold_for_any_split().unwrap());
    }
}
