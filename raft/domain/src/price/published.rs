//! What providers publish for all models of a family, for prices that lack it and have no imported counterpart.
//!
//! Source: the pricing pages of Anthropic, OpenAI and Vertex AI, as LiteLLM 1.117's price map lists them for each model.

use crate::money::Exact;
use crate::price::Meter::{CacheRead, CacheWrite, CacheWrite1h, Container, Search};
use crate::price::names::family_name;
use crate::price::{Meter, ModelPricing};

/// What a number is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Term<'a> {
    /// Tokens as a multiple of the input rate; other units in USD.
    Rate(Meter),
    /// A factor on all tokens, like the next.
    Tier(&'a str),
    Geography(&'a str),
}

use Term::{Geography, Rate, Tier};

const CLAUDE: &str = "anthropic azure_ai bedrock bedrock_converse bedrock_mantle vertex_ai";
const GPT: &str = "openai azure";
const ANTHROPIC_CACHE: &[(Term<'_>, u32)] =
    &[(Rate(CacheRead), 100), (Rate(CacheWrite), 1_250), (Rate(CacheWrite1h), 2_000)];

/// Providers, models, and their terms in thousandths. A final `*` matches any rest of a name. The first row with a term
/// applies, so exceptions come before their rule.
type Row = (&'static str, &'static str, &'static [(Term<'static>, u32)]);

const ROWS: &[Row] = &[
    (CLAUDE, "claude-fable-5-1* claude-mythos-5-1*", &[(Rate(CacheRead), 25)]),
    (CLAUDE, "claude-opus-5-5* claude-sonnet-5-5*", &[(Rate(CacheRead), 50)]),
    (CLAUDE, "claude-*", ANTHROPIC_CACHE),
    ("anthropic", "*", ANTHROPIC_CACHE),
    ("anthropic", "*", &[(Rate(Search), 10), (Geography("us"), 1_100)]),
    (
        "vertex_ai",
        "claude-3* claude-sonnet-4 claude-opus-4 claude-opus-4-1",
        &[(Geography("regional"), 1_000)],
    ),
    ("vertex_ai", "claude-*", &[(Geography("regional"), 1_100)]),
    ("gemini vertex_ai", "gemini-2.5-* gemini-3-* gemini-3.1-*", &[(Rate(CacheRead), 100)]),
    (GPT, "gpt-4o* o1 o3-mini", &[(Rate(CacheRead), 500), (Rate(CacheWrite), 1_000)]),
    (GPT, "gpt-4.1* o3 o4-mini", &[(Rate(CacheRead), 250), (Rate(CacheWrite), 1_000)]),
    (GPT, "gpt-6.1-sol", &[(Rate(CacheRead), 50), (Rate(CacheWrite), 1_250)]),
    (GPT, "gpt-5.6* gpt-6-*", &[(Rate(CacheRead), 100), (Rate(CacheWrite), 1_250)]),
    (
        GPT,
        "gpt-5 gpt-5-* gpt-5.1* gpt-5.2* gpt-5.3* gpt-5.4* gpt-5.5*",
        &[(Rate(CacheRead), 100), (Rate(CacheWrite), 1_000)],
    ),
    ("openai", "gpt-5* gpt-6* o3* o4*", &[(Rate(Search), 10)]),
    // Regional processing has a surcharge for the models released since March 2026.
    (
        "openai",
        "gpt-3* gpt-4* gpt-5 gpt-5-* gpt-5.1* gpt-5.2* gpt-5.3* gpt-audio* o1* o3* o4* text-embedding-*",
        &[(Geography("us"), 1_000), (Geography("eu"), 1_000)],
    ),
    (
        "openai",
        "*",
        &[(Geography("us"), 1_100), (Geography("eu"), 1_100), (Tier("flex"), 500), (Rate(Container), 30)],
    ),
];

impl ModelPricing<'_> {
    /// Returns what the model's provider publishes.
    pub(super) fn published(&self, term: Term<'_>) -> Option<Exact> {
        let name = family_name(self.model);
        let is_named = |pattern: &str| {
            pattern.strip_suffix('*').map_or(name == pattern, |start| name.starts_with(start))
        };
        ROWS.iter().find_map(|(providers, models, terms)| {
            let (_, number) = terms.iter().find(|(listed, _)| *listed == term)?;
            let applies = providers.split(' ').any(|provider| provider == self.provider)
                && models.split(' ').any(is_named);
            applies.then(|| thousandths(*number))
        })
    }
}

/// Returns what stands in for a meter's unknown rate: the highest one that is published for any model.
pub(super) fn meter_bound(meter: Meter) -> Option<Exact> {
    match meter {
        CacheWrite => Some(thousandths(1_250)),
        CacheWrite1h => Some(thousandths(2_000)),
        Search => Some(thousandths(50)),
        // Requests cannot ask for audio or images, so these have no more than the rate of text to hold.
        _ => meter.text_meter().map(|_| Exact::ONE),
    }
}

/// Returns the same for the factor of a tier or a speed; `None` for the standard service.
pub(super) fn service_bound(name: &str) -> Option<Exact> {
    match name {
        "" | "default" | "standard" | "standard_only" | "on_demand" => None,
        // Discounted or prepaid.
        "flex" | "batch" | "scale" | "reserved" => Some(Exact::ONE),
        "priority" => Some(thousandths(2_500)),
        _ => Some(thousandths(6_000)),
    }
}

/// Whether a tier or a speed may cost more than the standard service.
pub fn is_premium(name: &str) -> bool {
    service_bound(name).is_some_and(|factor| factor > Exact::ONE)
}

fn thousandths(number: u32) -> Exact {
    Exact::from_parts(number.into(), 3).unwrap_or_default()
}
