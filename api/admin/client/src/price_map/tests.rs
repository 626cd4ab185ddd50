//! Tests of price maps as they are published: forms of names, prices that are not understood, and equal prices.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::price::{Currency, PriceSubject};
use only1mcp_domain::time::TimestampMs;

use super::file::*;

const SAMPLE: &str = r#"{
    "notes": { "mode": "one of those below", "litellm_provider": "any", "input_cost_per_token": 0 },
    "big-1": {
        "mode": "chat", "litellm_provider": "maker", "max_tokens": 4096, "supports_vision": true,
        "input_cost_per_token": 2.50e-06,
        "input_cost_per_token_above_200k_tokens": 5e-06,
        "cache_read_input_token_cost": 0.00000012345678901234567,
        "cache_creation_input_token_cost": 3.125e-6,
        "output_cost_per_token": 1e-05,
        "output_cost_per_reasoning_token": null,
        "input_cost_per_image": 0.001
    },
    "thinker": { "litellm_provider": "maker", "output_cost_per_reasoning_token": 6e-5, "input_cost_per_request": 0.005 },
    "vector": { "mode": "embedding", "litellm_provider": "maker", "input_cost_per_token": 2e-8, "output_cost_per_token": 0.0 },
    "local": { "mode": "chat", "litellm_provider": "own", "input_cost_per_token": 0.0, "output_cost_per_token": 0 },
    "painter": { "mode": "image_generation", "litellm_provider": "maker", "input_cost_per_pixel": 1e-8 },
    "nobody": { "mode": "chat", "input_cost_per_token": 1e-6 },
    "texted": { "mode": "chat", "litellm_provider": "maker", "input_cost_per_token": "1e-6" },
    "paying": { "mode": "chat", "litellm_provider": "maker", "input_cost_per_token": -1e-6 },
    "finest": { "mode": "chat", "litellm_provider": "maker", "input_cost_per_token": 1e-31 },
    "absurd": { "mode": "chat", "litellm_provider": "maker", "input_cost_per_token": 1e10 },
    "twice": { "litellm_provider": "maker", "input_cost_per_token": 1e-6, "input_cost_per_token": 1e-9 },
    "a b": { "litellm_provider": "maker", "input_cost_per_token": 1e-6 },
    "list": [1, 2],
    "big-1": { "mode": "chat", "litellm_provider": "maker", "input_cost_per_token": 1e-12 }
}"#;

fn sample() -> PriceMap {
    parse(SAMPLE, &TenantId::new("acme").unwrap(), TimestampMs(7)).unwrap()
}

#[test]
fn prices_are_read_exactly_as_written() {
    let map = sample();
    let ids: Vec<_> = map.entries.iter().map(|one| one.entry.id.as_str()).collect();
    assert_eq!(ids, ["maker/big-1", "maker/thinker", "maker/vector"]);
    let lines = |n: usize| -> Vec<_> {
        map.entries[n].entry.lines.iter().map(|line| (line.meter.code(), line.price.to_string())).collect()
    };
    let expected = [
        ("uncached_input", "0.0000025"),
        ("cache_read", "0.00000012345678901234567"),
        ("cache_write", "0.000003125"),
        ("output", "0.00001"),
        ("reasoning", "0.00001"),
    ];
    assert_eq!(lines(0), expected.map(|(meter, price)| (meter, price.to_owned())));
    let expected = [("reasoning", "0.00006"), ("call", "0.005")];
    assert_eq!(lines(1), expected.map(|(meter, price)| (meter, price.to_owned())));
    for entry in map.entries.iter().map(|one| &one.entry) {
        assert!(entry.lines.iter().all(|line| (line.unit, line.tier_from) == (1, 0)));
        assert_eq!((entry.currency, entry.valid_from), (Currency::USD, TimestampMs(7)));
    }
    let subject = PriceSubject::Model { provider: "maker".to_owned(), model: "vector".to_owned() };
    assert_eq!(map.entries[2].entry.subject, subject);
}

#[test]
fn everything_left_out_is_reported() {
    let skipped: Vec<String> = sample().skipped.iter().map(Skipped::to_string).collect();
    let expected = [
        r#"notes: is not priced by tokens (mode "one of those below")"#,
        "big-1, output_cost_per_reasoning_token: is null, which is not a price: skipped",
        "big-1, input_cost_per_image: is a price for usage that is not metered: skipped",
        "vector, output_cost_per_token: is zero: declare the meter free by hand if it is",
        "local, input_cost_per_token: is zero: declare the meter free by hand if it is",
        "local, output_cost_per_token: is zero: declare the meter free by hand if it is",
        "local: has no supported price",
        r#"painter: is not priced by tokens (mode "image_generation")"#,
        "nobody: names no provider",
        "texted, input_cost_per_token: is not a number",
        "paying, input_cost_per_token: is negative",
        "finest, input_cost_per_token: has more than 30 digits after the decimal point",
        "absurd: is not a valid entry: lines[0].price: is more than 1000000000",
        "twice, input_cost_per_token: appears twice in the model",
        "a b: is not a valid id: price id contains ' '; allowed are letters, digits and, not first, any of -_.@:+/",
        "list: is not a JSON object",
        "big-1: appears earlier in the file with the same provider",
    ];
    assert_eq!(skipped, expected);
}

#[test]
fn text_that_is_not_a_map_is_an_error() {
    for text in ["", "[]", "{", "7", r#"{"a": NaN}"#, r#"{"a": {"input_cost_per_token": .5}}"#] {
        assert!(parse(text, &TenantId::system(), TimestampMs(0)).is_err(), "{text}");
    }
    assert!(parse("{}", &TenantId::system(), TimestampMs(0)).unwrap().entries.is_empty());
}

fn parsed(text: &str) -> PriceMap {
    parse(text, &TenantId::system(), TimestampMs(0)).unwrap()
}

#[test]
fn ids_are_names_that_meterings_use() {
    let map = parsed(
        r#"{
            "azure_ai/grok-x": { "litellm_provider": "azure_ai", "input_cost_per_token": 1e-6 },
            "openrouter/maker/big": { "litellm_provider": "openrouter", "input_cost_per_token": 1e-6 },
            "perplexity/perplexity/sonar": { "litellm_provider": "perplexity", "input_cost_per_token": 1e-6 },
            "bedrock/us-east-1/maker.big-v1:0": { "litellm_provider": "bedrock", "input_cost_per_token": 1e-6 },
            "us.maker.big-v1:0": { "litellm_provider": "bedrock_converse", "input_cost_per_token": 1e-6 },
            "vertex_ai/big@20260101": { "litellm_provider": "vertex_ai-maker_models", "input_cost_per_token": 1e-6 },
            "gpt-x": { "litellm_provider": "openai", "input_cost_per_token": 1e-6 },
            "gpt-latest": { "alias_of": "gpt-x" },
            "gpt-lost": { "alias_of": "gpt-w" }
        }"#,
    );
    let ids: Vec<_> = map.entries.iter().map(|one| one.entry.id.as_str()).collect();
    let expected = [
        "azure_ai/grok-x",
        "openrouter/maker/big",
        "perplexity/perplexity/sonar",
        "bedrock/us-east-1/maker.big-v1:0",
        "bedrock_converse/us.maker.big-v1:0",
        "vertex_ai/big@20260101",
        "openai/gpt-x",
        "openai/gpt-latest",
    ];
    assert_eq!(ids, expected);
    let subject = PriceSubject::Model { provider: "azure_ai".to_owned(), model: "grok-x".to_owned() };
    assert_eq!(map.entries[0].entry.subject, subject);
    let skipped: Vec<String> = map.skipped.iter().map(Skipped::to_string).collect();
    assert_eq!(skipped, ["gpt-lost: is an alias of gpt-w, which the file does not have"]);
}

#[test]
fn name_with_provider_wins_over_plain_name() {
    let map = parsed(
        r#"{
            "chat": { "litellm_provider": "deep", "input_cost_per_token": 1e-6 },
            "deep/chat": { "litellm_provider": "deep", "input_cost_per_token": 2e-6 },
            "deep/coder": { "litellm_provider": "deep", "input_cost_per_token": 3e-6 },
            "coder": { "litellm_provider": "deep", "input_cost_per_token": 4e-6 },
            "deep/same": { "litellm_provider": "deep", "input_cost_per_token": 5e-6 },
            "same": { "litellm_provider": "deep", "input_cost_per_token": 5e-6 }
        }"#,
    );
    let prices: Vec<_> = map.entries.iter().map(|one| one.entry.lines[0].price.to_string()).collect();
    assert_eq!(prices, ["0.000002", "0.000003", "0.000005"]);
    let skipped: Vec<String> = map.skipped.iter().map(Skipped::to_string).collect();
    let expected = [
        "chat: has another price under deep/chat, which is used instead",
        "coder: has another price under deep/coder, which is used instead",
    ];
    assert_eq!(skipped, expected);
}

/// Returns the lines of a model with these fields, and what was left out.
fn of_model(fields: &str) -> (Vec<String>, Vec<String>) {
    let map = parsed(&format!(r#"{{"m": {{"litellm_provider": "p", {fields}}}}}"#));
    let lines = map.entries.iter().flat_map(|one| &one.entry.lines);
    let lines = lines.map(|line| format!("{} {}", line.meter, line.price)).collect();
    (lines, map.skipped.iter().map(Skipped::to_string).collect())
}

#[test]
fn reasoning_costs_as_much_as_output_by_default() {
    let (lines, skipped) = of_model(r#""output_cost_per_token": 2"#);
    assert_eq!((lines, skipped), (vec!["output 2".to_owned(), "reasoning 2".to_owned()], vec![]));
    let (lines, _) = of_model(r#""output_cost_per_reasoning_token": 3, "output_cost_per_token": 2"#);
    assert_eq!(lines, ["reasoning 3", "output 2"]);
    let (lines, skipped) = of_model(r#""output_cost_per_token": 2, "output_cost_per_reasoning_token": 0"#);
    assert_eq!(lines, ["output 2"]);
    assert_eq!(
        skipped,
        ["m, output_cost_per_reasoning_token: is zero: declare the meter free by hand if it is"]
    );
}

#[test]
fn variable_prices_are_skipped_unless_all_are_equal() {
    let flat = r#""input_cost_per_token": 1, "output_cost_per_token": 2"#;
    let all = ["uncached_input 1", "output 2", "reasoning 2"];
    for (more, left_out) in [
        (r#""input_cost_per_token_priority": 0"#, "input_cost_per_token_priority: is zero"),
        (
            r#""tiered_pricing": [{"range": [0, 5], "input_cost_per_token": 1}, {"input_cost_per_token": 2}]"#,
            "tiered_pricing: depends on the context size",
        ),
        (r#""tiered_pricing": "soon""#, "tiered_pricing: depends on the context size"),
        (
            r#""off_peak_pricing": {"hours_utc": "16:30-00:30", "input_cost_per_token": 0.5}"#,
            "off_peak_pricing: depends on the time of day",
        ),
        (
            r#""off_peak_pricing": {"hours_utc": "16:30-00:30", "discount": 0.5}"#,
            "off_peak_pricing: depends on the time of day",
        ),
        (r#""eu_uplift_multiplier": 1.1"#, "eu_uplift_multiplier: multiplies the price"),
        (r#""input_cost_per_token_batches": 3"#, "input_cost_per_token_batches: is a price for usage"),
        (r#""cache_read_input_token_cost": null"#, "cache_read_input_token_cost: is null"),
    ] {
        let (lines, skipped) = of_model(&format!("{flat}, {more}"));
        assert_eq!(lines, all, "{more}");
        assert!(skipped.len() == 1 && skipped[0].starts_with(&format!("m, {left_out}")), "{skipped:?}");
    }
    for same in [
        r#""input_cost_per_token_above_200k_tokens": 1.0"#,
        r#""tiered_pricing": [{"range": [0, 5], "input_cost_per_token": 1}, {"input_cost_per_token": 1}]"#,
        r#""off_peak_pricing": {"hours_utc": "16:30-00:30", "output_cost_per_token": 2}"#,
        r#""provider_specific_entry": {"schema": "v2"}"#,
    ] {
        assert_eq!(of_model(&format!("{flat}, {same}")), (all.map(str::to_owned).to_vec(), vec![]), "{same}");
    }
}

#[test]
fn tiers_with_equal_prices_are_imported() {
    let (lines, skipped) = of_model(
        r#""tiered_pricing": [{"range": [0, 256000.0], "input_cost_per_token": 1, "output_cost_per_token": 4}]"#,
    );
    assert_eq!(
        (lines, skipped.len()),
        (vec!["uncached_input 1".to_owned(), "output 4".into(), "reasoning 4".into()], 0)
    );
    let (lines, skipped) =
        of_model(r#""tiered_pricing": [{"input_cost_per_token": 1}, {"input_cost_per_token": 4}]"#);
    assert!(lines.is_empty());
    let expected = [
        "m, tiered_pricing: depends on the context size, but has no ascending ranges from 0: skipped",
        "m: has no supported price",
    ];
    assert_eq!(skipped, expected);
}

#[test]
fn conditional_prices_become_variants() {
    let map = parsed(
        r#"{"m": {
            "litellm_provider": "p", "max_input_tokens": 9000, "max_output_tokens": 100.0,
            "cache_creation_input_token_cost_above_1hr": 2,
            "cache_creation_input_token_cost_above_1hr_above_2k_tokens": 6,
            "output_cost_per_token_above_2k_tokens_priority": 8, "input_cost_per_token_flex": 0.5,
            "provider_specific_entry": {"us": 1.1, "fast": 3},
            "search_context_cost_per_query": {"search_context_size_low": 4, "search_context_size_high": 5},
            "tiered_pricing": [
                {"range": [0, 2000.0], "input_cost_per_token": 1}, {"range": [2000.0, 9000], "input_cost_per_token": 3}
            ]
        }}"#,
    );
    let entry = &map.entries[0].entry;
    let lines: Vec<_> = entry.lines.iter().map(|line| format!("{} {}", line.meter, line.price)).collect();
    assert_eq!(lines, ["cache_write_1h 2", "uncached_input 1", "search 5"]);
    let expected = [
        "input above 2000; uncached_input: 3 for 1; cache_write_1h: 6 for 1",
        "input above 0, service_tier flex; uncached_input: 0.5 for 1",
        "input above 2000, service_tier priority; output: 8 for 1",
        "input above 0, speed fast; factor 3",
        "input above 0, geography us; factor 1.1",
    ];
    assert_eq!(entry.variants.iter().map(ToString::to_string).collect::<Vec<_>>(), expected);
    assert_eq!((entry.token_limits.context, entry.token_limits.output), (9_000, 100));
    let reasons: Vec<_> = map.skipped.into_iter().map(|skipped| skipped.reason).collect();
    assert_eq!(reasons, [SkipReason::SearchSize]);
}

#[test]
fn regional_surcharges_and_other_media_are_imported() {
    let map = parsed(
        r#"{"m": {
            "litellm_provider": "p", "mode": "image_generation", "input_cost_per_token": 1, "output_cost_per_token": 2,
            "input_cost_per_audio_token": 3, "input_cost_per_audio_token_priority": 4, "output_cost_per_image_token": 5,
            "regional_processing_uplift_multiplier_eu": 1.1, "regional_processing_uplift_multiplier_us": 1.2
        }}"#,
    );
    let entry = &map.entries[0].entry;
    let lines: Vec<_> = entry.lines.iter().map(|line| format!("{} {}", line.meter, line.price)).collect();
    assert_eq!(lines, ["uncached_input 1", "output 2", "audio_input 3", "image_output 5", "reasoning 2"]);
    let expected = [
        "input above 0, service_tier priority; audio_input: 4 for 1",
        "input above 0, geography eu; factor 1.1",
        "input above 0, geography us; factor 1.2",
    ];
    assert_eq!(entry.variants.iter().map(ToString::to_string).collect::<Vec<_>>(), expected);
    assert_eq!(map.skipped, []);
}
