//! The span of an attempt. It holds no content and names no person. Source: OpenTelemetry's semantic conventions for GenAI.

use only1mcp_domain::decide::ModelTarget;
use only1mcp_domain::model::ModelPreset;
use only1mcp_gateway::Span;
use only1mcp_model_wire::Endpoint;

use crate::attempt::Ended;
use crate::exchange::Exchange;

impl Exchange {
    pub(crate) fn end_span(
        &self,
        span: &Span,
        target: &ModelTarget,
        output_limit: Option<u64>,
        ended: &Ended,
    ) {
        let operation = match self.endpoint {
            Endpoint::Chat | Endpoint::Responses | Endpoint::Messages => "chat",
            Endpoint::Embeddings => "embeddings",
            Endpoint::CountTokens => "count_tokens",
        };
        let preset = target.upstream.model_provider().map(|provider| provider.preset).unwrap_or_default();
        let model = target.model.provider_id();
        let texts = [
            ("gen_ai.operation.name", operation),
            (
                "gen_ai.provider.name",
                if preset == ModelPreset::Azure { "azure.ai.openai" } else { preset.name() },
            ),
            ("gen_ai.request.model", model),
            ("only1mcp.tenant", self.caller.tenant.as_str()),
            ("only1mcp.upstream", target.upstream.id.as_str()),
            ("only1mcp.request_id", self.caller.request_id.as_str()),
        ];
        let mut numbers = Vec::from_iter(output_limit.map(|limit| ("gen_ai.request.max_tokens", limit)));
        if let Some(usage) = ended.usage.as_ref().filter(|usage| !usage.estimated) {
            numbers.extend([
                ("gen_ai.usage.input_tokens", usage.input_total()),
                ("gen_ai.usage.output_tokens", usage.output_total()),
                ("gen_ai.usage.cache_read.input_tokens", usage.cache_read),
                (
                    "gen_ai.usage.cache_creation.input_tokens",
                    usage.cache_write.saturating_add(usage.cache_write_1h),
                ),
                ("gen_ai.usage.reasoning.output_tokens", usage.reasoning),
            ]);
        }
        let name = format!("{operation} {model}");
        self.service.gateway.tracer().end_client_span(span, &name, &texts, &numbers, ended.outcome);
    }
}
