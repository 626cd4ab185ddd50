//! The most that a request can use, by its own limits and those of its model.

use std::ops::RangeInclusive;

use only1mcp_cluster::{ModelDemand, ToolLoop};
use only1mcp_domain::limits::MODEL_TOKENS_MAX;
use only1mcp_domain::model::ModelProvider;
use only1mcp_domain::price::{ModelBounds, TokenLimits};

/// An answer that is cut off earlier is not worth its input.
const USEFUL_OUTPUT_TOKENS: u64 = 256;
/// The output limit if neither the request nor the model has one. Providers reject a limit above the model's own.
const UNKNOWN_OUTPUT_TOKENS: u64 = 4_096;
/// The output limit of a request without one. OpenAI counts the larger of limit and prompt against the account's tokens
/// per minute, so only a long prompt gets more than the least.
const ADDED_OUTPUT_TOKENS: RangeInclusive<u64> = 16_384..=32_768;
const DEFAULT_TOOL_CALLS: u64 = 10;
const TOOL_CALLS_MAX: u64 = 1_000;
/// What the results of the provider's tools typically add to a request.
const TOOL_RESULT_TOKENS_TYPICAL: u64 = 16_384;

/// Returns the limit on the provider's tool calls if budgets are ample; `None` if the request cannot state one.
pub(super) fn tool_calls_wanted(demand: &ModelDemand) -> Option<u64> {
    let tools = demand.tool_loop.filter(|tools| tools.limits > 0)?;
    Some(tools.calls.unwrap_or(DEFAULT_TOOL_CALLS).min(TOOL_CALLS_MAX))
}

pub(super) struct RequestBounds {
    pub(super) usage: ModelBounds,
    /// False if the provider adds input and the context window is unknown.
    pub(super) is_input_bounded: bool,
    /// Units: tokens for each choice, as in the next two fields.
    pub(super) output: u64,
    pub(super) output_min: u64,
    /// The limit that applies if the request is sent unchanged; `u64::MAX` if that is unknown.
    pub(super) output_unchanged: u64,
    /// How often the output limit can be used up: by each choice, and by each summary.
    pub(super) outputs: u64,
    pub(super) tool_calls: Option<u64>,
    /// A generous estimate of the input, if its bound covers several iterations.
    pub(super) input_expected: Option<u64>,
    /// The bound of the input, if an estimate of what the provider adds can exceed it.
    pub(super) estimated_input_max: Option<u64>,
}

impl RequestBounds {
    pub(super) fn of(
        demand: &ModelDemand,
        provider: &ModelProvider,
        model: TokenLimits,
        tool_calls: Option<u64>,
    ) -> Self {
        let known = |tokens: u64| (tokens > 0).then_some(tokens);
        let (context, output_max) = (known(model.context), known(model.output));
        let first_input = match context {
            // A batch of embeddings may exceed the window. So may a prompt, if the window is declared too small.
            Some(context) if demand.choices == 0 || demand.input_tokens_estimate > context => {
                demand.input_tokens_max.max(demand.input_tokens_estimate)
            }
            Some(context) if demand.provider_adds_input => context,
            Some(context) => demand.input_tokens_max.min(context),
            None => demand.input_tokens_max,
        };
        let window = context.unwrap_or(MODEL_TOKENS_MAX);
        let output = match demand.output_limit {
            Some(requested) => requested.min(output_max.unwrap_or(window)),
            None => added_output(demand, known(provider.default_output_tokens), output_max, window),
        };
        let output = output.max(demand.output_limit_min).min(demand.output_limit.unwrap_or(u64::MAX));
        let (tools, calls) = (demand.tool_loop.unwrap_or_default(), tool_calls.unwrap_or(DEFAULT_TOOL_CALLS));
        let grown = |added: u64| {
            first_input.saturating_add(output).saturating_add(added).min(window.max(first_input))
        };
        let (mut input_tokens, mut iterations) = (first_input, 1_u64);
        for added in results_by_iteration(tools, calls) {
            input_tokens = input_tokens.saturating_add(grown(added.or(context).unwrap_or(0)));
            iterations += 1;
        }
        // Each iteration may write a summary instead. The next one reads it, with what the provider has kept.
        let summaries = if demand.compacts { iterations } else { 0 };
        input_tokens = input_tokens.saturating_add(summaries.saturating_mul(grown(0)));
        let outputs = demand.choices.saturating_add(summaries);
        let fills_window =
            demand.provider_adds_input || (iterations > 1 && tools.result_tokens_max.is_none());
        let expected = demand.input_tokens_max.saturating_add(TOOL_RESULT_TOKENS_TYPICAL);
        let caps_estimate = context.is_some_and(|context| input_tokens >= context)
            || (demand.tool_loop.is_some() && !fills_window);
        let mut service = demand.service.clone();
        if service.tier.is_empty() {
            service.tier.clone_from(&provider.default_service_tier);
        }
        Self {
            estimated_input_max: caps_estimate.then_some(input_tokens),
            outputs,
            tool_calls,
            input_expected: (demand.compacts || demand.tool_loop.is_some()).then_some(expected),
            usage: ModelBounds {
                input_tokens,
                output_tokens: output.saturating_mul(outputs),
                searches: demand.searches.unwrap_or(calls).min(calls),
                cache_write: demand.cache_write,
                cache_write_1h: demand.cache_write_1h,
                service,
            },
            is_input_bounded: context.is_some() || !fills_window,
            output,
            output_min: demand.output_limit_min.max(USEFUL_OUTPUT_TOKENS).min(output),
            output_unchanged: demand.output_limit.or(output_max).unwrap_or(u64::MAX),
        }
    }
}

/// Returns the output limit for a request that has none.
fn added_output(demand: &ModelDemand, configured: Option<u64>, output_max: Option<u64>, window: u64) -> u64 {
    let by_prompt =
        demand.input_tokens_estimate.clamp(*ADDED_OUTPUT_TOKENS.start(), *ADDED_OUTPUT_TOKENS.end());
    let wanted = configured.unwrap_or(output_max.map_or(UNKNOWN_OUTPUT_TOKENS, |_| by_prompt));
    // Some servers reject a limit that does not fit the window beside the prompt. The estimate may be too low.
    let certain = if demand.provider_adds_input { 0 } else { window.saturating_sub(demand.input_tokens_max) };
    let room = certain.max(window.saturating_sub(demand.input_tokens_estimate) / 2);
    wanted.min(room.max(USEFUL_OUTPUT_TOKENS)).min(output_max.unwrap_or(window))
}

/// Returns the most that tool results have added in each iteration but the first; `None` if they can fill the window.
fn results_by_iteration(tools: ToolLoop, limit: u64) -> impl Iterator<Item = Option<u64>> {
    let calls = limit.saturating_mul(tools.limits);
    let iterations =
        calls.saturating_add(tools.extra_iterations).min(tools.iterations_max.unwrap_or(u64::MAX));
    // Each later iteration needs a call of its own, except for the extra ones.
    (0..iterations).map(move |later| {
        let results = calls.saturating_sub(later.saturating_sub(tools.extra_iterations));
        Some(results.saturating_mul(tools.result_tokens_max?))
    })
}
