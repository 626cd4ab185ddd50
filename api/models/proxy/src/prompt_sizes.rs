//! Finds the longest beginning of a conversation that its provider has counted, for the same principal and model.
//! INVARIANT: P1, P7

use only1mcp_domain::activity::PromptSize;
use only1mcp_domain::decide::ModelTarget;
use only1mcp_domain::hash::sha256;
use only1mcp_domain::ids::PromptId;
use only1mcp_domain::time::TimestampMs;
use only1mcp_model_wire::{ModelRequest, Prefix, TokenUsage};

use crate::exchange::Exchange;
use crate::response_ids::binding;

const PURPOSE: &str = "only1mcp prompt size 1";
/// The shortest time for which providers keep a cached prompt.
const CACHE_MS: u64 = 300_000;

/// The prompt of one attempt.
#[derive(Clone, Copy)]
pub(crate) struct Prompt {
    id: PromptId,
    /// What inspection has removed. A later request may be sent with it.
    masked_bytes: u64,
    /// The beginning that the provider is expected to read from its cache.
    pub(crate) cached_tokens: u64,
    sent_at: TimestampMs,
}

impl Prompt {
    pub(crate) fn masked_by(self, masked_bytes: u64) -> Self {
        Self { masked_bytes, ..self }
    }

    /// Returns what later requests may rely on.
    pub(crate) fn size(self, usage: &TokenUsage) -> Option<PromptSize> {
        let tokens = usage.input_total().saturating_add(self.masked_bytes);
        let cached_until = self.sent_at.plus_ms(if usage.cache_read > 0 { CACHE_MS } else { 0 });
        (!usage.estimated && usage.input_total() > 0).then_some(PromptSize {
            id: self.id,
            tokens,
            cached_until,
        })
    }
}

impl Exchange {
    /// Tells `request` what is counted of it. Returns `None` if its own count would be of no use.
    pub(crate) fn find_counted_prefix(
        &self,
        target: &ModelTarget,
        request: &mut ModelRequest,
    ) -> Option<Prompt> {
        let (gateway, whole) = (&self.service.gateway, self.prefixes.first()?);
        // Beta features change how a provider renders a conversation.
        let betas = self.caller.headers.iter().filter(|(name, _)| name.as_str().contains("beta"));
        let (owner, model) = (binding(gateway, &self.caller, target), target.model.provider_id());
        let scope = format!("{owner}\n{model}\n{}\n{:?}", self.api(), Vec::from_iter(betas));
        let key = gateway.mac(PURPOSE, &scope)?.to_be_bytes();
        let id = |prefix: &Prefix| {
            PromptId(sha256(&[&key, &prefix.digest]).0.first_chunk().copied().unwrap_or_default())
        };
        let counted = |prefix: &Prefix| Some((*prefix, self.service.directory.prompt_size(id(prefix))?));
        let (sent_at, mut cached_tokens) = (TimestampMs(gateway.cluster().now_ms()), 0);
        if let Some((prefix, size)) = self.prefixes.iter().find_map(counted) {
            request.set_counted(prefix, size.tokens);
            cached_tokens = if sent_at < size.cached_until { size.tokens } else { 0 };
        }
        Some(Prompt { id: id(whole), masked_bytes: 0, cached_tokens, sent_at })
    }
}
