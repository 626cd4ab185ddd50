//! The span and the metrics of an attempt. They hold no content and name no person.
//! Source: OpenTelemetry's semantic conventions for GenAI.

use std::sync::OnceLock;

use only1mcp_domain::agent_session::is_uuid;
use only1mcp_domain::decide::ModelTarget;
use only1mcp_domain::model::ModelPreset;
use only1mcp_model_wire::{AnswerSummary, Endpoint, SseEvent, TokenUsage, UsageReader};
use only1mcp_services::{Attributes, ModelUsage, Span, SpanKind};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::attempt::Ended;
use crate::exchange::Exchange;

/// Collects what the span and the metrics need of an answer, besides its usage.
pub(crate) struct Observer {
    pub(crate) span: Option<Span>,
    /// Read only for a span.
    summary: Mutex<AnswerSummary>,
    first_token_at: OnceLock<Instant>,
}

impl Observer {
    pub(crate) fn new(span: Option<Span>) -> Self {
        Self { span, summary: Mutex::default(), first_token_at: OnceLock::new() }
    }

    /// Whether further events would change nothing.
    pub(crate) fn is_idle(&self) -> bool {
        self.span.is_none() && self.first_token_at.get().is_some()
    }

    /// `reader` has read the event.
    pub(crate) fn event(&self, event: &SseEvent, reader: &UsageReader) {
        if self.is_idle() {
            return;
        }
        if reader.has_output() {
            self.first_token_at.get_or_init(Instant::now);
        }
        self.read(&event.data());
    }

    pub(crate) fn read(&self, json: &[u8]) {
        if self.span.is_some() {
            self.summary.lock().read(json);
        }
    }

    pub(crate) fn metrics(&self, started: Instant, usage: Option<&TokenUsage>) -> ModelUsage {
        let tokens = usage.map(|usage| {
            let cache_write = usage.cache_write.saturating_add(usage.cache_write_1h);
            [usage.uncached_input, usage.cache_read, cache_write, usage.output, usage.reasoning]
        });
        let first_token = self.first_token_at.get().map(|at| at.duration_since(started));
        ModelUsage { tokens: tokens.unwrap_or_default(), first_token }
    }
}

impl Exchange {
    pub(crate) fn end_span(
        &self,
        observer: Observer,
        target: &ModelTarget,
        output_limit: Option<u64>,
        ended: &Ended,
    ) {
        let Some(span) = &observer.span else { return };
        let summary = observer.summary.into_inner();
        let operation = match self.endpoint {
            Endpoint::Chat | Endpoint::Responses | Endpoint::Messages => "chat",
            Endpoint::Embeddings => "embeddings",
            Endpoint::CountTokens | Endpoint::InputTokens => "count_tokens",
        };
        let preset = target.upstream.model_provider().map(|provider| provider.preset).unwrap_or_default();
        let provider = match preset {
            ModelPreset::Azure => "azure.ai.openai",
            ModelPreset::Foundry => "azure.ai.inference",
            ModelPreset::Bedrock | ModelPreset::BedrockMantle => "aws.bedrock",
            ModelPreset::Vertex => "gcp.vertex_ai",
            _ => preset.name(),
        };
        let model = target.model.provider_id();
        let mut attributes = Attributes::default()
            .text("gen_ai.operation.name", operation)
            .text("gen_ai.provider.name", provider)
            .text("gen_ai.request.model", model)
            .text("only1mcp.tenant", self.caller.tenant.as_str())
            .text("only1mcp.upstream", target.upstream.id.as_str())
            .text("only1mcp.request_id", self.caller.request_id.as_str())
            .text("gen_ai.response.model", ended.usage.as_ref().and_then(|usage| usage.model.as_deref()))
            .text("gen_ai.response.id", summary.id.as_deref())
            // Any other text of the caller could name a person.
            .text("gen_ai.conversation.id", Some(self.caller.agent_session.as_str()).filter(|id| is_uuid(id)))
            .number("gen_ai.request.max_tokens", output_limit)
            .list("gen_ai.response.finish_reasons", &summary.finish_reasons);
        if let Some(usage) = ended.usage.as_ref().filter(|usage| !usage.estimated) {
            let cache_write = usage.cache_write.saturating_add(usage.cache_write_1h);
            attributes = attributes
                .number("gen_ai.usage.input_tokens", usage.input_total())
                .number("gen_ai.usage.output_tokens", usage.output_total())
                .number("gen_ai.usage.cache_read.input_tokens", usage.cache_read)
                .number("gen_ai.usage.cache_creation.input_tokens", cache_write)
                .number("gen_ai.usage.reasoning.output_tokens", usage.reasoning);
        }
        let name = format!("{operation} {model}");
        self.service.gateway.tracer().end(span, &name, SpanKind::Client, attributes, ended.outcome);
    }
}
