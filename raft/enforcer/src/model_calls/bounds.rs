//! The most that a request can use, by its own limits and those of its model.

use only1mcp_cluster::ModelDemand;
use only1mcp_domain::limits::MODEL_TOKENS_MAX;
use only1mcp_domain::price::{ModelBounds, TokenLimits};

/// An answer that is cut off earlier is not worth its input.
const USEFUL_OUTPUT_TOKENS: u64 = 256;
/// The output limit if neither the request nor the model has one. Providers reject a limit above the model's own.
const DEFAULT_OUTPUT_TOKENS: u64 = 4_096;
const DEFAULT_SEARCHES: u64 = 10;
const SEARCHES_MAX: u64 = 1_000;

pub(super) struct RequestBounds {
    pub(super) usage: ModelBounds,
    /// False if the provider adds input and the context window is unknown.
    pub(super) is_input_bounded: bool,
    /// Units: tokens for each choice, as in the next two fields.
    pub(super) output: u64,
    pub(super) output_min: u64,
    /// The limit that applies if the request is sent unchanged; `u64::MAX` if that is unknown.
    pub(super) output_unchanged: u64,
}

impl RequestBounds {
    pub(super) fn of(demand: &ModelDemand, model: TokenLimits) -> Self {
        let known = |tokens: u64| (tokens > 0).then_some(tokens);
        let (context, output_max) = (known(model.context), known(model.output));
        let input_tokens = match context {
            // A batch of embeddings may exceed the window. So may a prompt, if the window is declared too small.
            Some(context) if demand.choices == 0 || demand.input_tokens_estimate > context => {
                demand.input_tokens_max.max(demand.input_tokens_estimate)
            }
            Some(context) if demand.provider_adds_input => context,
            Some(context) => demand.input_tokens_max.min(context),
            None => demand.input_tokens_max,
        };
        let window = context.unwrap_or(MODEL_TOKENS_MAX);
        let output = match (demand.output_limit, output_max) {
            (Some(requested), _) => requested.min(output_max.unwrap_or(window)),
            (None, Some(most)) if most < window => most,
            // Some servers reject a limit that leaves no room for the prompt.
            (None, most) => most.unwrap_or(DEFAULT_OUTPUT_TOKENS).min(window.div_ceil(4)),
        };
        let output = output.max(demand.output_limit_min).min(demand.output_limit.unwrap_or(u64::MAX));
        Self {
            usage: ModelBounds {
                input_tokens,
                output_tokens: output.saturating_mul(demand.choices),
                searches: demand.searches.unwrap_or(DEFAULT_SEARCHES).min(SEARCHES_MAX),
                cache_write: demand.cache_write,
                cache_write_1h: demand.cache_write_1h,
                service: demand.service.clone(),
            },
            is_input_bounded: context.is_some() || !demand.provider_adds_input,
            output,
            output_min: demand.output_limit_min.max(USEFUL_OUTPUT_TOKENS).min(output),
            output_unchanged: demand.output_limit.or(output_max).unwrap_or(u64::MAX),
        }
    }
}
