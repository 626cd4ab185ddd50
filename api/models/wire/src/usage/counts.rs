//! Turns each API's `usage` object into disjoint counts.

use crate::json::Value;
use crate::{Dialect, Endpoint, Tier};

/// Further iterations are priced as the last of these.
const ITERATIONS_KEPT: usize = 32;

/// What a call used. No token is in two counts, apart from `media`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TokenUsage {
    pub uncached_input: u64,
    pub cache_read: u64,
    /// Writes with the default lifetime.
    pub cache_write: u64,
    pub cache_write_1h: u64,
    pub output: u64,
    pub reasoning: u64,
    pub searches: u64,
    /// The memory of a container that the provider started.
    pub container_gb: u64,
    pub media: MediaTokens,
    /// As served.
    pub tier: Tier,
    /// The model that the answer names.
    pub model: Option<String>,
    /// The provider's final counts did not arrive.
    pub estimated: bool,
    /// An error or an unbilled refusal took the place of the answer.
    pub is_rejected: bool,
    /// The parts of these counts, if the provider lists them.
    pub iterations: Vec<TokenUsage>,
}

/// The parts of the uncached input and of the output that are not text, as the provider states them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct MediaTokens {
    pub audio_input: u64,
    pub image_input: u64,
    pub audio_output: u64,
    pub image_output: u64,
}

impl TokenUsage {
    pub fn input_total(&self) -> u64 {
        [self.cache_read, self.cache_write, self.cache_write_1h]
            .into_iter()
            .fold(self.uncached_input, u64::saturating_add)
    }

    pub fn output_total(&self) -> u64 {
        self.output.saturating_add(self.reasoning)
    }
}

/// The counts as the provider states them. An explicit zero differs from an absent count.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    pub input: Option<u64>,
    pub output: Option<u64>,
    pub searches: Option<u64>,
    reasoning: Option<u64>,
    cache_read: Option<u64>,
    /// Of every lifetime.
    cache_write: Option<u64>,
    cache_write_1h: Option<u64>,
    media: Option<MediaTokens>,
}

impl Counts {
    pub fn read(endpoint: Endpoint, usage: Value<'_>) -> Self {
        let [input, input_details, output, output_details] = match endpoint {
            Endpoint::Chat | Endpoint::Embeddings => {
                ["prompt_tokens", "prompt_tokens_details", "completion_tokens", "completion_tokens_details"]
            }
            Endpoint::Responses | Endpoint::InputTokens => {
                ["input_tokens", "input_tokens_details", "output_tokens", "output_tokens_details"]
            }
            Endpoint::Messages | Endpoint::CountTokens => {
                // The top-level counts omit compaction.
                let iterations =
                    usage.get("iterations").into_iter().flat_map(Value::items).map(Self::anthropic);
                let sum = iterations.fold(Self::default(), |sum, next| sum.merge(next, u64::saturating_add));
                return Self::anthropic(usage).replaced_by(sum);
            }
        };
        let uncached = |details: &str, name: &str| {
            let cached = usage.count(&[details, "cached_tokens_details", name]).unwrap_or(0);
            usage.count(&[details, name]).unwrap_or(0).saturating_sub(cached)
        };
        let media = MediaTokens {
            audio_input: uncached(input_details, "audio_tokens"),
            image_input: uncached(input_details, "image_tokens"),
            audio_output: uncached(output_details, "audio_tokens"),
            image_output: uncached(output_details, "image_tokens"),
        };
        let counts = Self {
            media: Some(media).filter(|media| *media != MediaTokens::default()),
            input: usage.count(&[input]),
            output: usage.count(&[output]),
            reasoning: usage.count(&[output_details, "reasoning_tokens"]),
            cache_read: usage.count(&[input_details, "cached_tokens"]),
            cache_write: usage.count(&[input_details, "cache_write_tokens"]),
            ..Self::default()
        };
        if endpoint == Endpoint::Embeddings {
            return Self {
                input: counts.input.or(usage.count(&["total_tokens"])),
                output: Some(0),
                ..counts
            };
        }
        counts.with_total(usage.count(&["total_tokens"]))
    }

    pub fn iterations(endpoint: Endpoint, usage: Value<'_>) -> Option<Vec<TokenUsage>> {
        let listed = (endpoint == Endpoint::Messages).then(|| usage.get("iterations"))??.items();
        let read = |one| Self::anthropic(one).disjoint(Dialect::Anthropic);
        Some(listed.take(ITERATIONS_KEPT).map(read).collect())
    }

    /// Some providers count reasoning in the total, but not in the output.
    fn with_total(self, total: Option<u64>) -> Self {
        let generated = total.zip(self.input).map_or(0, |(total, input)| total.saturating_sub(input));
        match generated.saturating_sub(self.output.unwrap_or(0)) {
            0 => self,
            omitted => Self { output: Some(generated), reasoning: self.reasoning.max(Some(omitted)), ..self },
        }
    }

    fn anthropic(usage: Value<'_>) -> Self {
        let short = usage.count(&["cache_creation", "ephemeral_5m_input_tokens"]);
        let long = usage.count(&["cache_creation", "ephemeral_1h_input_tokens"]);
        Self {
            input: usage.count(&["input_tokens"]),
            output: usage.count(&["output_tokens"]),
            searches: usage.count(&["server_tool_use", "web_search_requests"]),
            reasoning: usage.count(&["output_tokens_details", "thinking_tokens"]),
            cache_read: usage.count(&["cache_read_input_tokens"]),
            cache_write: usage
                .count(&["cache_creation_input_tokens"])
                .or(short.into_iter().chain(long).reduce(u64::saturating_add)),
            cache_write_1h: long,
            media: None,
        }
    }

    /// Reports are cumulative, and a later one may lower a count. A sum or a maximum would count tokens twice.
    pub fn replaced_by(self, later: Self) -> Self {
        self.merge(later, |_, later| later)
    }

    fn merge(self, other: Self, both: fn(u64, u64) -> u64) -> Self {
        let merge = |first: Option<u64>, second: Option<u64>| first.into_iter().chain(second).reduce(both);
        Self {
            input: merge(self.input, other.input),
            output: merge(self.output, other.output),
            searches: merge(self.searches, other.searches),
            reasoning: merge(self.reasoning, other.reasoning),
            cache_read: merge(self.cache_read, other.cache_read),
            cache_write: merge(self.cache_write, other.cache_write),
            cache_write_1h: merge(self.cache_write_1h, other.cache_write_1h),
            media: other.media.or(self.media),
        }
    }

    pub fn disjoint(self, dialect: Dialect) -> TokenUsage {
        let [input, output, cache_read, cache_write] =
            [self.input, self.output, self.cache_read, self.cache_write].map(Option::unwrap_or_default);
        let cache_write_1h = self.cache_write_1h.unwrap_or(0).min(cache_write);
        let reasoning = self.reasoning.unwrap_or(0);
        TokenUsage {
            uncached_input: match dialect {
                Dialect::OpenAi => input.saturating_sub(cache_read).saturating_sub(cache_write),
                Dialect::Anthropic => input,
            },
            cache_read,
            cache_write: cache_write - cache_write_1h,
            cache_write_1h,
            output: output.saturating_sub(reasoning),
            reasoning,
            searches: self.searches.unwrap_or(0),
            media: self.media.unwrap_or_default(),
            ..TokenUsage::default()
        }
    }
}
