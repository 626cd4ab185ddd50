//! Converts what requests and answers say into the ledger's terms.

use std::sync::atomic::Ordering;

use only1mcp_domain::price::{Amounts, Meter, ServiceMode, is_premium};
use only1mcp_model_wire::{CacheWrite, ModelRequest, Searches, Tier, TokenUsage, UsageReader};
use only1mcp_pipeline::ports::{ModelDemand, ReportedUsage, ToolLoop};

use crate::attempt::Attempt;
use crate::pace::Pace;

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
        container_gb: request.container_gb,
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
        unbounded_mode: request.unbounded_mode,
        unknown_fields: request.unknown_fields.clone(),
    }
}

fn reported(usage: &TokenUsage) -> ReportedUsage {
    let amounts = without_input(usage)
        .with(Meter::UncachedInput, usage.uncached_input)
        .with(Meter::CacheRead, usage.cache_read)
        .with(Meter::CacheWrite, usage.cache_write)
        .with(Meter::CacheWrite1h, usage.cache_write_1h)
        .moved(Meter::UncachedInput, Meter::AudioInput, usage.media.audio_input)
        .moved(Meter::UncachedInput, Meter::ImageInput, usage.media.image_input);
    ReportedUsage {
        amounts,
        model: usage.model.clone(),
        estimated: usage.estimated,
        service: Some(Box::new(service(&usage.tier))),
        iterations: usage.iterations.iter().map(|one| reported(one).amounts).collect(),
        prompt: None,
    }
}

fn without_input(usage: &TokenUsage) -> Amounts {
    Amounts::default()
        .with(Meter::Call, u64::from(!usage.is_rejected))
        .with(Meter::Output, usage.output)
        .with(Meter::Reasoning, usage.reasoning)
        .with(Meter::Search, usage.searches)
        .with(Meter::Container, usage.container_gb)
        .moved(Meter::Output, Meter::AudioOutput, usage.media.audio_output)
        .moved(Meter::Output, Meter::ImageOutput, usage.media.image_output)
}

impl Attempt<'_> {
    pub(crate) fn reported(&self, usage: &TokenUsage) -> ReportedUsage {
        if let Some(tier) = usage
            .tier
            .service_tier
            .as_ref()
            .filter(|_| !self.names_tier && is_premium(&service(&usage.tier).tier))
        {
            self.circuit.default_tier.get_or_init(|| tier.clone());
        }
        let mut reported = reported(usage);
        if let Some((service, geography)) = reported.service.as_mut().zip(self.provider.model_geography()) {
            geography.clone_into(&mut service.geography);
        }
        reported
    }

    /// Returns what to charge for an answer that has ended by itself.
    pub(crate) fn used(&self, usage: &TokenUsage) -> ReportedUsage {
        let prompt = self.prompt.and_then(|prompt| prompt.size(usage, self.repeated_permille.is_some()));
        ReportedUsage { prompt, ..self.reported(usage) }
    }

    /// Returns what to charge for an answer that may not be complete. `generated` estimates its output.
    /// INVARIANT: P1
    pub(crate) fn used_if_cut(&self, reader: &UsageReader, generated: u64) -> ReportedUsage {
        let mut usage = reader.usage();
        if !usage.estimated {
            return self.used(&usage);
        }
        usage.output += generated.min(self.output_max).saturating_sub(usage.output_total());
        if !reader.knows_input() {
            // The bytes say nothing about what the provider adds.
            let permille = self.repeated_permille.filter(|_| !self.has_opaque_input).unwrap_or(0);
            let repeated = usage.input_total().saturating_mul(permille) / 1_000;
            let expected = self.prompt.map_or(0, |prompt| prompt.cached_tokens).max(repeated);
            let cached = expected.saturating_sub(usage.cache_read).min(usage.uncached_input);
            (usage.uncached_input, usage.cache_read) =
                (usage.uncached_input - cached, usage.cache_read + cached);
        }
        // Otherwise a client that leaves could have a large document read for the price of a typical one.
        let is_unknown = self.has_opaque_input && !reader.knows_input();
        if is_unknown && reader.has_output() && self.exchange.client_gone.is_cancelled() {
            return ReportedUsage { amounts: without_input(&usage), ..self.reported(&usage) };
        }
        self.reported(&usage)
    }

    /// Returns what to charge while no answer is relayed. `is_streamed`: its output would have been seen.
    pub(crate) fn used_unanswered(&self, reader: &UsageReader, is_streamed: bool) -> ReportedUsage {
        if !self.is_sent.load(Ordering::Relaxed) {
            ReportedUsage::nothing()
        } else if is_streamed {
            self.used_if_cut(reader, self.streamed_output(&Pace::since(self.started)))
        } else {
            self.used_if_cut(reader, Pace::unseen(self.started.elapsed()))
        }
    }

    /// Waits for a step before the answer is relayed.
    pub(crate) fn metered<T>(
        &self,
        reader: &UsageReader,
        step: impl Future<Output = T>,
    ) -> impl Future<Output = T> {
        self.checkpoints.during(step, reader, move || self.used_unanswered(reader, self.is_stream))
    }
}

fn service(tier: &Tier) -> ServiceMode {
    ServiceMode::new(tier.service_tier.as_deref(), tier.speed.as_deref(), tier.inference_geo.as_deref())
}
