//! A tool call whose result is known in advance. It passes the real enforcer, which decides, prices, encrypts and
//! batches it.

use std::sync::Arc;

use only1mcp_cluster::{CallFacts, Refused, ReportedUsage};
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{Digest, UpstreamId};
use only1mcp_domain::limits::CONTEXT_BYTES_PER_TOKEN;
use only1mcp_enforcer::Enforcer;

use crate::accelerated::node::deadline;

/// Attempts of a call that is refused because the machine was too slow, in real time.
const ATTEMPTS_MAX: usize = 5;

pub struct Call {
    pub facts: CallFacts<'static>,
    pub upstream: UpstreamId,
    pub item: String,
    pub argument_digest: Digest,
    pub result_digest: Digest,
    pub result_bytes: u64,
    pub outcome: CallOutcome,
    pub used: ReportedUsage,
}

impl Call {
    /// The number of concurrent calls that fit into the enforcer's queue for one tenant.
    pub const AT_ONCE: usize = 500;

    pub async fn make(&self, enforcer: &Arc<Enforcer>) -> Result<(), Refused> {
        let mut attempt = 1;
        let admitted = loop {
            let Self { facts, item, upstream, argument_digest, .. } = self;
            match enforcer.admit(facts, ItemKind::Tool, item, upstream, *argument_digest, deadline()).await {
                Err(Refused { reason: Reason::Stale | Reason::BudgetUnavailable, .. })
                    if attempt < ATTEMPTS_MAX =>
                {
                    attempt += 1;
                }
                answer => break answer?,
            }
        };
        admitted.sealed().await?;
        admitted.count_result(|| Some(self.result_bytes / CONTEXT_BYTES_PER_TOKEN));
        admitted.settle(self.outcome, self.result_digest, self.result_bytes, &self.used).await
    }
}
