//! The labels of outcomes, and the counters of model calls.

use std::time::Duration;

use only1mcp_domain::activity::CallOutcome;

/// Every outcome, with its name in metrics and spans.
pub const OUTCOMES: [(CallOutcome, &str); 8] = [
    (CallOutcome::Success, "success"),
    (CallOutcome::ToolError, "tool_error"),
    (CallOutcome::UpstreamError, "upstream_error"),
    (CallOutcome::UpstreamFailed, "upstream_failed"),
    (CallOutcome::TimedOut, "timed_out"),
    (CallOutcome::Cancelled, "cancelled"),
    (CallOutcome::Withheld, "withheld"),
    (CallOutcome::Unknown, "unknown"),
];

pub(crate) fn outcome_name(outcome: CallOutcome) -> &'static str {
    OUTCOMES.iter().find(|(known, _)| *known == outcome).map_or("unknown", |(_, name)| name)
}

/// They are disjoint.
pub const TOKEN_TYPES: [&str; 5] = ["uncached_input", "cache_read", "cache_write", "output", "reasoning"];
/// Upper bounds; the last bucket has none.
pub const FIRST_TOKEN_BUCKETS_MS: [u64; 10] =
    [50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000, 120_000];

/// What one call adds.
#[derive(Default)]
pub struct ModelUsage {
    /// In the order of [`TOKEN_TYPES`].
    pub tokens: [u64; TOKEN_TYPES.len()],
    /// `None` unless output was streamed.
    pub first_token: Option<Duration>,
}

/// The totals of one model.
#[derive(Clone, Debug, Default)]
pub struct ModelCalls {
    pub tokens: [u64; TOKEN_TYPES.len()],
    /// Not cumulative.
    pub first_token_buckets: [u64; FIRST_TOKEN_BUCKETS_MS.len() + 1],
    pub first_token_sum_us: u64,
}

impl ModelCalls {
    pub fn add(&mut self, usage: &ModelUsage) {
        for (total, tokens) in self.tokens.iter_mut().zip(usage.tokens) {
            *total = total.saturating_add(tokens);
        }
        let Some(took) = usage.first_token else { return };
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let bucket = FIRST_TOKEN_BUCKETS_MS.partition_point(|max| max * 1_000 < us);
        if let Some(count) = self.first_token_buckets.get_mut(bucket) {
            *count += 1;
        }
        self.first_token_sum_us = self.first_token_sum_us.saturating_add(us);
    }
}
