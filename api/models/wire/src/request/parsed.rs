//! A request that has been read and accepted.

use std::collections::VecDeque;

use bytes::Bytes;

use super::Prefix;
use super::input::InputSize;
use super::rewrite::Slots;
use crate::usage::BYTES_PER_TOKEN;
use crate::{Dialect, Endpoint, SentItemId, Tier, ToolCalls};

/// For the chat template and its default system prompt.
const TEMPLATE_TOKENS_MAX: u64 = 256;
/// For the instructions that providers add to a request with tools.
const TOOL_PROMPT_TOKENS_MAX: u64 = 1_024;
/// For a tool whose definition the provider supplies, such as `computer`.
const BUILT_IN_TOOL_TOKENS_MAX: u64 = 8_192;
/// Providers scale images down, so size does not matter. Some small OpenAI models count many cheap tokens for one.
const OPENAI_IMAGE_TOKENS_MAX: u64 = 50_000;
const ANTHROPIC_IMAGE_TOKENS_MAX: u64 = 8_192;
/// The estimate for an image or a document.
const MEDIA_TOKENS_TYPICAL: u64 = 1_500;
/// Charged for a document or an encrypted summary if usage is missing.
const OPAQUE_ITEM_TOKENS: u64 = 16_384;
/// The same for stored input of unknown size.
const STORED_RESPONSE_TOKENS: u64 = 131_072;
const DENSE_BYTES_MIN: usize = 4 << 10;
const RESPONSES_OUTPUT_TOKENS_MIN: u64 = 16;
const THINKING_TOKENS_MIN: u64 = 1_024;

/// What the gateway decides on, and the body that it was read from.
#[derive(Clone)]
pub struct ModelRequest {
    pub endpoint: Endpoint,
    /// The caller's text, which may name nothing.
    pub model: String,
    pub stream: bool,
    /// False only for a chat stream without `include_usage`.
    pub wants_usage: bool,
    /// Units: tokens for each choice, reasoning included.
    pub output_limit: Option<u64>,
    pub choices: u64,
    pub thinking_budget: Option<u64>,
    pub tier: Tier,
    pub cache_write: CacheWrite,
    /// The types of the tools that the provider would run, sorted and without versions.
    pub provider_tools: Vec<String>,
    pub searches: Searches,
    /// The memory of the largest container that a tool may start; 0 if none can.
    pub container_gb: u64,
    pub tool_calls: Option<ToolCalls>,
    pub previous_response_id: Option<String>,
    /// The ids of items and containers. The provider gets them without their tags.
    pub item_ids: Vec<SentItemId>,
    /// Whether the provider may keep items or a container that a later request can refer to.
    pub stores: bool,
    /// The field that turns on a mode whose usage has no bound.
    pub unbounded_mode: Option<&'static str>,
    /// The top-level fields whose effect on usage is unknown.
    pub unknown_fields: Vec<String>,
    pub(super) body: Bytes,
    pub(super) turns: VecDeque<(usize, InputSize)>,
    /// A prefix, and the tokens that the provider has counted for it.
    pub(super) counted: Option<(Prefix, u64)>,
    pub(super) size: InputSize,
    pub(super) slots: Box<Slots>,
}

/// The most expensive cache write that a request can cause.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum CacheWrite {
    None,
    /// The default lifetime.
    Short,
    /// One hour.
    Long,
}

/// How many web searches a request can cause.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Searches {
    None,
    AtMost(u64),
    /// Any number, until a rewrite sets a limit.
    Unlimited,
}

impl ModelRequest {
    pub fn body(&self) -> &Bytes {
        &self.body
    }

    /// Bounds and estimates the input by the `tokens` that the provider has counted for one of [`Self::prefixes`].
    pub fn set_counted(&mut self, prefix: Prefix, tokens: u64) {
        self.counted = Some((prefix, tokens));
    }

    /// Returns the tokens that are counted, and the text and other size of the rest.
    fn parts(&self) -> (u64, u64, &InputSize) {
        match &self.counted {
            Some((prefix, tokens)) => (*tokens, prefix.rest_text_bytes, &prefix.rest),
            None => (0, self.text_bytes(), &self.size),
        }
    }

    /// An upper bound of the input of the first iteration, from the rule that a token has at least one byte. If
    /// `context_tokens` is 0 (unknown), it does not cover what the provider adds.
    pub fn input_tokens_max(&self, context_tokens: u64) -> u64 {
        let image_tokens = match self.endpoint.dialect() {
            Dialect::OpenAi => OPENAI_IMAGE_TOKENS_MAX,
            Dialect::Anthropic => ANTHROPIC_IMAGE_TOKENS_MAX,
        };
        let (counted, text_bytes, size) = self.parts();
        let sent = text_bytes
            + if self.counted.is_some() { self.size.deferred_tool_bytes } else { 0 }
            + TEMPLATE_TOKENS_MAX
            + size.images * image_tokens
            + u64::from(self.size.has_tools) * TOOL_PROMPT_TOKENS_MAX
            + (size.built_in_tools + self.provider_tools.len() as u64) * BUILT_IN_TOOL_TOKENS_MAX;
        let sent = sent.saturating_add(counted);
        // Each input of an embeddings request has a context of its own.
        if context_tokens == 0 || self.endpoint == Endpoint::Embeddings {
            sent
        } else if self.provider_adds_input() {
            context_tokens
        } else {
            sent.min(context_tokens)
        }
    }

    /// Whether the body's size says nothing about the input of the first iteration.
    pub fn provider_adds_input(&self) -> bool {
        let (.., size) = self.parts();
        size.encrypted_summaries + size.documents > 0
            || self.previous_response_id.is_some()
            || self.has_references()
            || self.tool_calls.is_some_and(|tools| tools.result_tokens_max.is_none())
    }

    /// Whether the provider would load items or a container by their ids.
    pub fn has_references(&self) -> bool {
        self.item_ids.iter().any(|id| id.is_reference)
    }

    /// Whether the provider may summarize the context, in an iteration of its own.
    pub fn compacts(&self) -> bool {
        self.size.compacts && self.endpoint.generates()
    }

    /// Whether the input may include images or documents.
    pub fn may_have_media(&self) -> bool {
        self.size.images + self.size.documents > 0
            || self.has_references()
            || self.tool_calls.is_some_and(|tools| tools.result_tokens_max.is_none())
    }

    /// The likely input, without what the provider adds.
    pub fn input_tokens_estimate(&self) -> u64 {
        let (counted, text_bytes, size) = self.parts();
        counted.saturating_add(
            text_bytes.div_ceil(BYTES_PER_TOKEN) + (size.images + size.documents) * MEDIA_TOKENS_TYPICAL,
        )
    }

    /// What [`Self::input_tokens_estimate`] misses if the text is dense, as digits are. `body_tokens` estimates the body.
    pub fn dense_text_tokens(&self, body_tokens: u64) -> u64 {
        // Encoded media is dense without being text, and so is the syntax around a short prompt.
        if self.size.media_bytes > 0 || self.body.len() < DENSE_BYTES_MIN {
            return 0;
        }
        let (_, text_bytes, _) = self.parts();
        let tokens = (body_tokens.saturating_mul(text_bytes) / self.body.len() as u64).min(text_bytes);
        tokens.saturating_sub(text_bytes.div_ceil(BYTES_PER_TOKEN))
    }

    /// An estimate of what the provider adds to the first iteration.
    pub(crate) fn added_tokens_estimate(&self, stored_tokens: Option<u64>) -> u64 {
        let unknown = if self.previous_response_id.is_some() { STORED_RESPONSE_TOKENS } else { 0 };
        let (.., size) = self.parts();
        let items = size.documents + size.encrypted_summaries;
        let referenced = u64::from(self.has_references()) * STORED_RESPONSE_TOKENS;
        stored_tokens.unwrap_or(unknown).saturating_add(referenced + items * OPAQUE_ITEM_TOKENS)
    }

    /// The lowest output limit that the provider accepts for this request.
    pub fn output_limit_min(&self) -> u64 {
        match (self.thinking_budget, self.endpoint) {
            (Some(budget), _) => budget.min(THINKING_TOKENS_MIN) + 1,
            (None, Endpoint::Responses) => RESPONSES_OUTPUT_TOKENS_MIN,
            (None, _) => 1,
        }
    }

    fn text_bytes(&self) -> u64 {
        self.body.len().saturating_sub(self.size.media_bytes) as u64
    }
}

/// Leaves out the prompt.
impl std::fmt::Debug for ModelRequest {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "ModelRequest({:?}, {} bytes)", self.endpoint, self.body.len())
    }
}
