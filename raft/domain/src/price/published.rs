//! What providers publish for all models of a family, for prices that lack it and have no imported counterpart.
//!
//! Source: the pricing pages of Anthropic, OpenAI, Vertex AI and xAI, as LiteLLM 1.117's price map lists them for each model.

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

/// The surcharge on all tokens of a request that has more input tokens than `above`.
#[derive(Clone, Copy)]
pub(super) struct LongContext {
    pub above: u64,
    /// In thousandths, like `output`.
    input: u32,
    output: u32,
    /// The model is not listed, so the usual surcharge of its family stands in.
    pub is_assumed: bool,
}

impl LongContext {
    const fn listed(above: u64, input: u32, output: u32) -> Option<Self> {
        Some(Self { above, input, output, is_assumed: false })
    }

    const fn assumed(above: u64, input: u32, output: u32) -> Option<Self> {
        Some(Self { above, input, output, is_assumed: true })
    }

    pub(super) fn factor(self, meter: Meter) -> Exact {
        thousandths(if meter.is_input() { self.input } else { self.output })
    }
}

const GPT_HOSTS: &str = "openai azure azure_ai bedrock bedrock_converse bedrock_mantle";
const GEMINI: &str = "gemini vertex_ai";
const GROK: &str = "xai azure_ai vertex_ai";

/// Providers and models as in [`Row`]. The first row that names a model applies.
const LONG_CONTEXTS: &[(&str, &str, Option<LongContext>)] = &[
    (GPT_HOSTS, "gpt-3* gpt-4* gpt-5 gpt-5-* gpt-5.1* gpt-5.2* gpt-5.3* gpt-5.4-mini* gpt-5.4-nano*", None),
    (GPT_HOSTS, "gpt-audio* gpt-chat* gpt-oss*", None),
    (
        GPT_HOSTS,
        "gpt-5.4* gpt-5.5* gpt-5.6* gpt-6-* gpt-6.1-* gpt-daybreak-* daybreak-*",
        LongContext::listed(272_000, 2_000, 1_500),
    ),
    (GPT_HOSTS, "gpt-*", LongContext::assumed(272_000, 2_000, 1_500)),
    (CLAUDE, "claude-haiku-5-5*", LongContext::listed(100_000, 5_000, 5_000)),
    (
        CLAUDE,
        "claude-sonnet-4 claude-sonnet-4-0 claude-sonnet-4-5",
        LongContext::listed(200_000, 2_000, 1_500),
    ),
    (CLAUDE, "claude-3* claude-haiku-4* claude-sonnet-4-6* claude-sonnet-5* claude-opus-4*", None),
    (CLAUDE, "claude-opus-5* claude-fable-5* claude-mythos-5* claude-mythos-preview", None),
    (CLAUDE, "claude-haiku-*", LongContext::assumed(100_000, 5_000, 5_000)),
    (CLAUDE, "claude-*", LongContext::assumed(200_000, 2_000, 1_500)),
    (
        GEMINI,
        "gemini-2.5-pro* gemini-2.5-computer-use* gemini-3-pro* gemini-3.1-pro* gemini-pro",
        LongContext::listed(200_000, 2_000, 1_500),
    ),
    (GEMINI, "gemini-2* gemini-3-flash* gemini-3.1-flash* gemini-flash* gemini-embedding*", None),
    (GEMINI, "gemini-3.5-flash* gemini-3.6-flash* gemini-3.7-flash* gemini-3.8-flash*", None),
    (GEMINI, "gemini-4-argon* gemini-4-hydrogen* gemini-omni-* gemini-robotics-*", None),
    (GEMINI, "gemini-*", LongContext::assumed(200_000, 2_000, 1_500)),
    (
        GROK,
        "grok-4.20* grok-4.3* grok-4.5* grok-4.6* grok-4.7* grok-build*",
        LongContext::listed(200_000, 2_000, 2_000),
    ),
    ("xai", "grok-code-fast*", LongContext::listed(200_000, 2_000, 2_000)),
    ("azure_ai vertex_ai", "grok-3* grok-4 grok-4-* grok-4.1-* grok-code-fast*", None),
    (GROK, "grok-*", LongContext::assumed(200_000, 2_000, 2_000)),
    ("vertex_ai", "muse-ember-1.0", LongContext::listed(200_000, 3_000, 3_000)),
];

impl ModelPricing<'_> {
    fn is_among(&self, providers: &str, models: &str) -> bool {
        if providers.split(' ').all(|provider| provider != self.provider) {
            return false;
        }
        let name = family_name(self.model.trim_start_matches("us-gov."));
        let is_named = |pattern: &str| {
            pattern.strip_suffix('*').map_or(name == pattern, |start| name.starts_with(start))
        };
        models.split(' ').any(is_named)
    }

    pub(super) fn published_long_context(&self) -> Option<LongContext> {
        LONG_CONTEXTS.iter().find(|(providers, models, _)| self.is_among(providers, models))?.2
    }

    /// Returns what the model's provider publishes.
    pub(super) fn published(&self, term: Term<'_>) -> Option<Exact> {
        ROWS.iter().find_map(|(providers, models, terms)| {
            let (_, number) = terms.iter().find(|(listed, _)| *listed == term)?;
            self.is_among(providers, models).then(|| thousandths(*number))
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
