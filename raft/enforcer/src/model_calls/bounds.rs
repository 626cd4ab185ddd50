//! The most that a request can use, by its own limits and those of its model.

use only1mcp_cluster::{ModelDemand, ToolLoop};
use only1mcp_domain::limits::MODEL_TOKENS_MAX;
use only1mcp_domain::model::ModelProvider;
use only1mcp_domain::price::{ModelBounds, TokenLimits};

/// An answer that is cut off earlier is not worth its input.
const USEFUL_OUTPUT_TOKENS: u64 = 256;
/// The holds of other calls never lower an output limit below this. Reasoning alone can take most of it.
pub(super) const SHARED_OUTPUT_TOKENS: u64 = 32_768;
/// Stands in for the output of a model whose limits are both unknown. It is above what providers offer.
const UNKNOWN_OUTPUT_TOKENS: u64 = 400_000;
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
    /// The limit that applies if the request is sent unchanged; `u64::MAX` if there is none.
    pub(super) output_unchanged: u64,
    /// The highest limit that the provider is likely to accept in place of that one.
    pub(super) output_lowered_max: u64,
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
        output_cap: u64,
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
        let models_own = output_max.or(context).unwrap_or(UNKNOWN_OUTPUT_TOKENS);
        // A self-hosted server does not know the maximum that was declared for it. INVARIANT: P1
        let is_enforced = output_max.is_none() || !provider.preset.is_self_hosted();
        let room = room_beside_prompt(demand, window).min(models_own);
        let output = match (demand.output_limit, known(provider.default_output_tokens)) {
            (Some(requested), _) => requested.min(output_max.unwrap_or(window)),
            (None, Some(configured)) => configured.min(room),
            (None, None) if is_enforced => models_own,
            (None, None) => room,
        };
        let output = output.min(output_cap);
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
                container_gb: demand.container_gb,
                cache_write: demand.cache_write,
                cache_write_1h: demand.cache_write_1h,
                service,
            },
            is_input_bounded: context.is_some() || !fills_window,
            output,
            output_min: demand.output_limit_min.max(USEFUL_OUTPUT_TOKENS).min(output),
            output_unchanged: demand.output_limit.unwrap_or(if is_enforced { models_own } else { u64::MAX }),
            output_lowered_max: demand.output_limit.unwrap_or(room),
        }
    }
}

/// Some servers reject an output limit that does not fit the window beside the prompt, whose estimate may be too low.
fn room_beside_prompt(demand: &ModelDemand, window: u64) -> u64 {
    let certain = if demand.provider_adds_input { 0 } else { window.saturating_sub(demand.input_tokens_max) };
    certain.max(window.saturating_sub(demand.input_tokens_estimate) / 2).max(USEFUL_OUTPUT_TOKENS)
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
