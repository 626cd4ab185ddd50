//! Converts what requests and answers say into the ledger's terms.

use only1mcp_domain::price::{Amounts, Meter, ServiceMode};
use only1mcp_model_wire::{CacheWrite, ModelRequest, Searches, Tier, TokenUsage};
use only1mcp_pipeline::ports::{ModelDemand, ReportedUsage, ToolLoop};

/// `stored_tokens`: an upper bound of the stored response that the request continues, if one is known.
pub(crate) fn demand(request: &ModelRequest, stored_tokens: Option<u64>) -> ModelDemand {
    if let Some(stored_tokens) = stored_tokens {
        let mut alone = request.clone();
        alone.previous_response_id = None;
        let alone = demand(&alone, None);
        return ModelDemand {
            input_tokens_max: alone.input_tokens_max.saturating_add(stored_tokens),
            ..alone
        };
    }
    ModelDemand {
        // Admission applies the context window.
        input_tokens_max: request.input_tokens_max(0),
        input_tokens_estimate: request.input_tokens_estimate(),
        provider_adds_input: request.provider_adds_input(),
        output_limit: request.output_limit,
        output_limit_min: request.output_limit_min(),
        choices: if request.endpoint.generates() { request.choices } else { 0 },
        searches: match request.searches {
            Searches::None => Some(0),
            Searches::AtMost(searches) => Some(searches),
            Searches::Unlimited => None,
        },
        cache_write: request.cache_write != CacheWrite::None,
        cache_write_1h: request.cache_write == CacheWrite::Long,
        service: service(&request.tier),
        provider_tools: request.provider_tools.clone(),
        is_free: request.endpoint.counts(),
        tool_loop: request.tool_calls.map(|tools| ToolLoop {
            limits: tools.limits,
            calls: tools.calls,
            extra_iterations: tools.extra_iterations,
            iterations_max: tools.iterations_max,
            result_tokens_max: tools.result_tokens_max,
        }),
        compacts: request.compacts(),
    }
}

pub(crate) fn reported(usage: &TokenUsage) -> ReportedUsage {
    let mut used = input_only(usage);
    used.amounts.set(Meter::Output, usage.output);
    used.amounts.set(Meter::Reasoning, usage.reasoning);
    used.amounts.set(Meter::Search, usage.searches);
    used
}

/// For an answer that was generated but not read. Its output and searches cost what was held.
pub(crate) fn input_only(usage: &TokenUsage) -> ReportedUsage {
    let amounts = Amounts::default()
        .with(Meter::Call, u64::from(!usage.is_rejected))
        .with(Meter::UncachedInput, usage.uncached_input)
        .with(Meter::CacheRead, usage.cache_read)
        .with(Meter::CacheWrite, usage.cache_write)
        .with(Meter::CacheWrite1h, usage.cache_write_1h);
    ReportedUsage {
        amounts,
        model: usage.model.clone(),
        estimated: usage.estimated,
        service: Some(Box::new(service(&usage.tier))),
        iterations: usage.iterations.iter().map(|one| reported(one).amounts).collect(),
    }
}

fn service(tier: &Tier) -> ServiceMode {
    ServiceMode::new(tier.service_tier.as_deref(), tier.speed.as_deref(), tier.inference_geo.as_deref())
}
