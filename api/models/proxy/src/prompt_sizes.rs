//! Finds the longest beginning of a conversation that a target has counted, for the same principal and model. That bounds
//! its input, and says which target of a pool has the conversation in its cache.
//! INVARIANT: P1, P7

use std::cmp::Reverse;

use only1mcp_domain::activity::PromptSize;
use only1mcp_domain::decide::ModelTarget;
use only1mcp_domain::hash::sha256;
use only1mcp_domain::ids::PromptId;
use only1mcp_domain::time::TimestampMs;
use only1mcp_model_wire::{CacheWrite, Dialect, ModelRequest, Prefix, TokenUsage};

use crate::exchange::Exchange;
use crate::response_ids::binding;

const PURPOSE: &str = "only1mcp prompt size 1";
/// The shortest time for which providers keep a cached prompt.
pub(crate) const CACHE_MS: u64 = 300_000;
/// The longest such time. A conversation that has paused for longer may move to another target.
const AFFINITY_MS: u64 = 3_600_000;
/// The messages that may have been added since a conversation's last request.
const AFFINITY_MESSAGES_MAX: usize = 32;

/// The prompt of one attempt.
#[derive(Clone, Copy)]
pub(crate) struct Prompt {
    id: PromptId,
    /// What inspection has removed. A later request may be sent with it.
    masked_bytes: u64,
    /// The beginning that the provider is expected to read from its cache.
    pub(crate) cached_tokens: u64,
    sent_at: TimestampMs,
    /// It stands for the agent's session, because the prompt is too small to be recorded.
    is_session: bool,
}

/// Computes the ids under which one target's counts are recorded.
struct PromptIds([u8; 16]);

impl PromptIds {
    fn of(&self, digest: &[u8]) -> PromptId {
        PromptId(sha256(&[&self.0, digest]).0.first_chunk().copied().unwrap_or_default())
    }

    fn of_session(&self, session: &str) -> Option<PromptId> {
        (!session.is_empty()).then(|| self.of(format!("session {session}").as_bytes()))
    }
}

impl Prompt {
    pub(crate) fn masked_by(self, masked_bytes: u64) -> Self {
        Self { masked_bytes, ..self }
    }

    /// Returns what later requests may rely on.
    pub(crate) fn size(self, usage: &TokenUsage, uses_cache: bool) -> Option<PromptSize> {
        let tokens = usage.input_total().saturating_add(self.masked_bytes);
        let is_cached = uses_cache || usage.input_total() > usage.uncached_input;
        let cached_until = self.sent_at.plus_ms(if is_cached && !self.is_session { CACHE_MS } else { 0 });
        (!usage.estimated && usage.input_total() > 0).then_some(PromptSize {
            id: self.id,
            tokens,
            cached_until,
        })
    }
}

/// Whether the provider caches the prompt and charges less for it, even if the answer reports neither a hit nor a write.
pub(crate) fn uses_cache(target: &ModelTarget, request: &ModelRequest) -> bool {
    let is_hosted =
        target.upstream.model_provider().is_some_and(|provider| !provider.preset.is_self_hosted());
    let is_enabled = request.endpoint.dialect() == Dialect::OpenAi || request.cache_write != CacheWrite::None;
    is_hosted && is_enabled && request.endpoint.generates()
}

impl Exchange {
    /// Remembers the prompt as sent. Returns the thousandths of the request that the target has lately had.
    pub(crate) fn repeated_permille(&self, target: &ModelTarget, request: &ModelRequest) -> u64 {
        let now_ms = self.service.gateway.cluster().now_ms();
        let blocks = self.service.sent_prompts.add(target, &self.prompt_blocks, now_ms);
        (blocks * ModelRequest::PROMPT_BLOCK_BYTES) as u64 * 1_000 / request.body().len().max(1) as u64
    }

    /// Tells `request` what is counted of it. Returns `None` if its own count would be of no use.
    pub(crate) fn find_counted_prefix(
        &self,
        target: &ModelTarget,
        request: &mut ModelRequest,
    ) -> Option<Prompt> {
        let sent_at = TimestampMs(self.service.gateway.cluster().now_ms());
        let Some(whole) = self.prefixes.first() else {
            let id =
                self.is_pooled.then(|| self.prompt_ids(target))??.of_session(&self.caller.agent_session)?;
            return Some(Prompt { id, masked_bytes: 0, cached_tokens: 0, sent_at, is_session: true });
        };
        let (ids, mut cached_tokens) = (self.prompt_ids(target)?, 0);
        let counted =
            |prefix: &Prefix| Some((*prefix, self.service.directory.prompt_size(ids.of(&prefix.digest))?));
        if let Some((prefix, size)) = self.prefixes.iter().find_map(counted) {
            request.set_counted(prefix, size.tokens);
            cached_tokens = if sent_at < size.cached_until { size.tokens } else { 0 };
        }
        Some(Prompt { id: ids.of(&whole.digest), masked_bytes: 0, cached_tokens, sent_at, is_session: false })
    }

    /// Returns how recently the target has answered this conversation, through any node. The greatest value is the latest.
    /// The whole prompt does not count, or equal requests would all go to one target.
    pub(crate) fn last_turn_at(&self, target: &ModelTarget) -> Option<impl Ord + use<>> {
        let (ids, now) = (self.prompt_ids(target)?, TimestampMs(self.service.gateway.cluster().now_ms()));
        let earlier =
            self.prefixes.iter().skip(1).take(AFFINITY_MESSAGES_MAX).map(|prefix| ids.of(&prefix.digest));
        earlier.chain(ids.of_session(&self.caller.agent_session)).enumerate().find_map(
            |(messages_since, id)| {
                let at = self.service.directory.prompt_size(id)?.cached_until;
                (now < at.plus_ms(AFFINITY_MS)).then_some((Reverse(messages_since), at))
            },
        )
    }

    fn prompt_ids(&self, target: &ModelTarget) -> Option<PromptIds> {
        let gateway = &*self.service.gateway;
        // Beta features change how a provider renders a conversation.
        let betas = self.caller.headers.iter().filter(|(name, _)| name.as_str().contains("beta"));
        let (owner, model) = (binding(gateway, &self.caller, target), target.model.provider_id());
        let scope = format!("{owner}\n{model}\n{}\n{:?}", self.api(), Vec::from_iter(betas));
        Some(PromptIds(gateway.mac(PURPOSE, &scope)?.to_be_bytes()))
    }
}
