//! Finds the size of what a request continues, from the settlement of an earlier call.

use only1mcp_domain::activity::PromptSize;
use only1mcp_domain::ids::{CallId, PromptId};
use tokio::time::{Duration, Instant, timeout_at};

use crate::enforcer::Enforcer;

/// A client can continue a response before its settlement is applied here.
const SETTLEMENT_WAIT: Duration = Duration::from_millis(500);

impl Enforcer {
    /// Returns the input that a provider has recently counted for a prompt, through any node.
    pub fn prompt_size(&self, prompt: PromptId) -> Option<PromptSize> {
        self.parts.cluster.prompt_size(prompt)
    }

    /// Returns the reported input and output of a recent model call of any node.
    pub async fn call_tokens(&self, call: CallId) -> Option<u64> {
        let (mut applied, until) = (self.parts.cluster.applied(), Instant::now() + SETTLEMENT_WAIT);
        loop {
            if let Some(tokens) = self.parts.cluster.call_tokens(call) {
                return (tokens > 0).then_some(tokens);
            }
            timeout_at(until, applied.changed()).await.ok()?.ok()?;
        }
    }
}
