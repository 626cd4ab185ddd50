//! What a model's price does not state follows from the imported price, or from its provider, or is unpriced.

use std::sync::Arc;

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::cost::{Cost, PricedLine, RequestParts};
use only1mcp_domain::limits::{FEATURE_LEVEL_DEFAULTS, RELEASE_36};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter::*;
use only1mcp_domain::price::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::tenant_id;
use crate::price_variants::{bounds, factor, lines, mode, variant};
use crate::prices::price;

const NOW: TimestampMs = TimestampMs(u64::MAX);

fn set(name: &str, prices: &[(Meter, u64)]) -> PriceEntry {
    let (provider, model) = name.split_once('/').unwrap();
    let subject = PriceSubject::Model { provider: provider.into(), model: model.into() };
    PriceEntry { subject, lines: lines(prices), ..price("acme", "set", "*", Call, "1") }
}

fn two_lines(name: &str) -> PriceEntry {
    set(name, &[(UncachedInput, 20), (Output, 100)])
}

fn imported(name: &str, prices: &[(Meter, u64)], variants: Vec<PriceVariant>) -> PriceEntry {
    PriceEntry { imported: true, variants, ..set(name, prices) }
}

fn book(entries: &[PriceEntry]) -> PriceBook {
    let mut book = PriceBook::default();
    entries.iter().for_each(|entry| book.add_price(Arc::new(entry.clone())));
    book
}

/// Returns the total, followed by the unpriced meters.
fn described(quote: &Quote) -> String {
    let costed = quote.cost(&quote.bounds()).unwrap();
    costed.unpriced.iter().fold(costed.total.to_string(), |text, meter| format!("{text} {meter}"))
}

/// Prices a request that was held for everything but the service that it is `served` at.
fn charge(book: &PriceBook, name: &str, [requested, served]: [&str; 2], used: &[(Meter, u64)]) -> String {
    let ((provider, model), used) = (name.split_once('/').unwrap(), Amounts::from_iter(used.iter().copied()));
    let (tenant, used_before) = (&tenant_id("acme"), &Amounts::default().into());
    let of = ModelPricing { tenant, provider, model, used_before, at: NOW };
    let bounds = ModelBounds { cache_write_1h: true, searches: 1, ..bounds(1_000, requested) };
    let mut held = book.model_hold(&of, &bounds, true).unwrap();
    let all = used.with(UncachedInput, used.get(UncachedInput).unwrap_or(0));
    let mut quote = book.model_settlement(&of, &held, &all, &bounds.service, &mode(served)).quote;
    quote.lines.retain(|line| used.get(line.meter).is_some());
    held.lines.retain(|line| !line.is_priced());
    assert_eq!(held.lines, [], "release 0.36 stores held quotes without the mark of a bound");
    described(&quote)
}

#[test]
fn published_ratios_complete_a_price_and_bounds_stand_in_for_the_rest() {
    for (name, service, meter, expected) in [
        ("anthropic/big", "", CacheRead, "2"),
        ("anthropic/big", "", CacheWrite, "25"),
        ("anthropic/big", "//us", CacheWrite1h, "44"),
        ("anthropic/big", "", Search, "0.01"),
        ("anthropic/claude-opus-5-5", "", CacheRead, "1"),
        ("bedrock/eu.anthropic.claude-sonnet-4-5-20250929-v1:0", "//eu-west-1", CacheRead, "2"),
        ("vertex_ai/claude-sonnet-4-5@20250929", "//regional", Output, "110"),
        ("vertex_ai/claude-sonnet-4@20250514", "//regional", Output, "100"),
        ("azure/eu/gpt-4.1-mini", "", CacheRead, "5"),
        ("openai/gpt-4o-2024-11-20", "//eu", CacheRead, "10"),
        ("openai/gpt-5.4", "//eu", CacheRead, "2.2"),
        ("openai/gpt-5.4", "flex//global", Reasoning, "50"),
        ("openai/gpt-5.4", "", Container, "0.03"),
        ("openai/big", "", CacheRead, "20 cache_read"),
        ("maker/big", "", CacheWrite, "25 cache_write"),
        ("maker/big", "", CacheWrite1h, "40 cache_write_1h"),
        ("maker/big", "", Search, "0.05 search"),
        ("maker/big", "", AudioOutput, "100 audio_output"),
        ("maker/big", "", ImageInput, "20"),
        ("maker/big", "flex", Output, "100 output"),
        ("maker/big", "priority", Output, "250 output"),
        ("maker/big", "/fast", Output, "600 output"),
    ] {
        let found = charge(&book(&[two_lines(name)]), name, [service; 2], &[(meter, 1)]);
        assert_eq!(found, expected, "{name} {service} {meter}");
    }
    let (plain, used) = (book(&[two_lines("maker/big")]), [(UncachedInput, 1), (CacheRead, 1), (Output, 1)]);
    assert_eq!(charge(&plain, "maker/big", [""; 2], &used), "140 cache_read");
    // INVARIANT: P1
    assert_eq!(charge(&plain, "maker/big", ["", "priority"], &[(Output, 1)]), "100 output");
    let free = book(&[PriceEntry { free: vec![UncachedInput, Output], ..set("maker/big", &[]) }]);
    assert_eq!(charge(&free, "maker/big", ["priority"; 2], &used), "0");
}

#[test]
fn negotiated_price_scales_the_imported_one() {
    let name = "openai/gpt-5.4";
    let variants = vec![
        variant(500, "", &[(UncachedInput, 60), (CacheRead, 12), (Output, 300)]),
        variant(0, "priority", &[(UncachedInput, 90), (Output, 400)]),
        factor("//eu", "1.2"),
    ];
    let rates = [(UncachedInput, 30), (CacheRead, 6), (Output, 200), (ImageOutput, 2_000), (Search, 7)];
    let list = imported(name, &rates, variants);
    let both = book(&[two_lines(name), list.clone()]);
    for (service, used, expected) in [
        ("", (CacheRead, 1), "4"),
        ("", (CacheRead, 501), "4008"),
        ("", (CacheWrite, 1), "20"),
        ("", (ImageOutput, 1), "1000"),
        ("", (Search, 1), "7"),
        ("priority", (UncachedInput, 1), "60"),
        ("priority//eu", (Reasoning, 1), "240"),
        ("//us", (Output, 1), "100"),
    ] {
        assert_eq!(charge(&both, name, ["", service], &[used]), expected, "{service} {used:?}");
    }
    let own = PriceEntry { variants: vec![factor("//eu", "1")], ..two_lines(name) };
    assert_eq!(charge(&book(&[own, list]), name, ["priority//eu"; 2], &[(Output, 1)]), "200");
}

fn recorded(name: &str, service: &str, used: &[(Meter, u64)], parts: RequestParts) -> Cost {
    let (provider, model) = name.split_once('/').unwrap();
    let line = |&(meter, units): &(Meter, u64)| {
        PricedLine::of(&QuoteLine { meter, bound: None, rate: None }, units, PicoUsd::ZERO)
    };
    Cost {
        kind: ItemKind::Model,
        provider: provider.into(),
        model: model.into(),
        lines: used.iter().map(line).collect(),
        service: mode(service),
        composite: !parts.provider_tools.is_empty(),
        parts,
        ..crate::prices::cost(0, 0)
    }
}

fn repriced(entries: &[PriceEntry], cost: &Cost) -> String {
    described(&book(entries).quote_recorded(&tenant_id("acme"), cost, &Default::default(), NOW).unwrap().0)
}

#[test]
fn record_is_priced_later_by_its_region_iterations_and_tools() {
    let of_output = |name, price| imported(name, &[(Output, price)], Vec::new());
    let regions = [of_output("bedrock/m", 1), of_output("bedrock/eu-north-1/m", 2)];
    for (service, expected) in [("//eu-north-1", "2"), ("//us-east-1", "1"), ("", "1")] {
        assert_eq!(
            repriced(&regions, &recorded("bedrock/m", service, &[(Output, 1)], RequestParts::default())),
            expected
        );
    }

    let long =
        PriceEntry { variants: vec![variant(100, "", &[(UncachedInput, 40)])], ..two_lines("maker/m") };
    let iterations = [60, 101].map(|units| Amounts::default().with(UncachedInput, units)).to_vec();
    let parts = RequestParts { iterations, ..RequestParts::default() };
    assert_eq!(repriced(&[long], &recorded("maker/m", "", &[(UncachedInput, 161)], parts)), "5240");

    let parts = RequestParts { provider_tools: vec!["code_interpreter".into()], ..RequestParts::default() };
    let cost = recorded("maker/m", "", &[(Output, 1), (Call, 1), (Container, 4)], parts);
    let by_request = price("acme", "fee", &format!("{}__tool.*", cost.upstream), Call, "5");
    let by_container = imported("maker/container", &[(Container, 3)], Vec::new());
    assert_eq!(repriced(&[two_lines("maker/m")], &cost), "100 call container");
    assert_eq!(repriced(&[two_lines("maker/m"), by_container.clone()], &cost), "112");
    assert_eq!(repriced(&[two_lines("maker/m"), by_container, by_request], &cost), "105");
}

/// Prices a request with 10 output tokens, and checks that its hold is the same. INVARIANT: P1
fn with_input(entries: &[PriceEntry], name: &str, input: u64) -> String {
    let (book, (provider, model)) = (book(entries), name.split_once('/').unwrap());
    let (tenant, used_before) = (&tenant_id("acme"), &Amounts::default().into());
    let of = ModelPricing { tenant, provider, model, used_before, at: NOW };
    let bounds = bounds(input, "default//global");
    let held = book.model_hold(&of, &bounds, true).unwrap();
    let used = Amounts::default().with(UncachedInput, input).with(Output, 10);
    let quote = book.model_settlement(&of, &held, &used, &bounds.service, &mode("")).quote;
    assert_eq!(held.hold().unwrap().to_string(), quote.cost(&used).unwrap().total.to_string(), "{name}");
    described(&quote)
}

#[test]
fn long_context_has_its_published_surcharge() {
    for (name, input, expected) in [
        ("openai/gpt-5.4", 272_000, "5441000"),
        ("openai/gpt-5.4", 272_001, "10881540"),
        ("azure/eu/gpt-5.5-2026-04-23", 300_000, "12001500"),
        ("anthropic/claude-haiku-5-5", 100_001, "10005100"),
        ("bedrock/us.anthropic.claude-sonnet-4-5-20250929-v1:0", 200_001, "8001540"),
        ("bedrock/us-gov.anthropic.claude-haiku-5-5", 100_001, "10005100"),
        ("vertex_ai/gemini-2.5-pro", 200_001, "8001540"),
        ("gemini/gemini-pro-latest", 200_001, "8001540"),
        ("xai/grok-4.6", 200_001, "8002040"),
        ("openai/gpt-99", 300_000, "12001500 uncached_input output"),
        ("openai/gpt-4.1", 300_000, "6001000"),
        ("openai/gpt-5.4-mini", 300_000, "6001000"),
        ("anthropic/claude-opus-4-6", 300_000, "6001000"),
        ("gemini/gemini-2.5-flash", 300_000, "6001000"),
        ("maker/gpt-5.4", 300_000, "6001000"),
    ] {
        assert_eq!(with_input(&[two_lines(name)], name, input), expected, "{name} {input}");
    }
    let name = "openai/gpt-5.4";
    let flat = imported(name, &[(UncachedInput, 30), (Output, 200)], Vec::new());
    assert_eq!(with_input(&[two_lines(name), flat], name, 300_000), "6001000");
    let own = PriceEntry { variants: vec![variant(1_000, "", &[(UncachedInput, 30)])], ..two_lines(name) };
    assert_eq!(with_input(&[own], name, 300_000), "9001000");

    let cached = recorded(name, "", &[(CacheRead, 300_000)], RequestParts::default());
    assert_eq!(repriced(&[two_lines(name)], &cached), "1200000");
    let iterations = [200_000, 300_000].map(|units| Amounts::default().with(UncachedInput, units)).to_vec();
    let parts = RequestParts { iterations, ..RequestParts::default() };
    let twice = recorded(name, "", &[(UncachedInput, 500_000)], parts);
    assert_eq!(repriced(&[two_lines(name)], &twice), "16000000");
}

#[test]
fn undated_price_covers_only_releases_that_are_listed_at_the_same_rates() {
    let (dear, same) = ("openai/gpt-4o-2024-05-13", "openai/gpt-4o-2024-08-06");
    let mut entries = vec![
        two_lines("openai/gpt-4o"),
        imported("openai/gpt-4o", &[(UncachedInput, 25), (Output, 100)], Vec::new()),
        imported(same, &[(UncachedInput, 25), (Output, 100)], Vec::new()),
        imported(dear, &[(UncachedInput, 50), (Output, 150)], Vec::new()),
    ];
    for (name, expected) in [(dear, "1550"), (same, "1020"), ("openai/gpt-4o-2024-11-20", "1020")] {
        assert_eq!(with_input(&entries, name, 1), expected, "{name}");
    }
    entries.push(set(dear, &[(UncachedInput, 40), (Output, 120)]));
    assert_eq!(with_input(&entries, dear, 1), "1240");
}

#[test]
fn media_meters_need_level_37() {
    let variants = vec![variant(1, "", &[(AudioInput, 1)])];
    for price in [set("maker/m", &[(Container, 1)]), PriceEntry { variants, ..two_lines("maker/m") }] {
        let price = Box::new(PriceEntry { tenant: tenant_id("system"), ..price });
        let command = Command::Record(RecordCommand::PutPrice { price, if_revision: None });
        crate::logins::at_level(RELEASE_36).refused(command.clone());
        crate::logins::at_level(FEATURE_LEVEL_DEFAULTS).must(command);
    }
}
