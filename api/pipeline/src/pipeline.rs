//! What all calls of a node share.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::decide::{Decision, Evidence, Hints};

use crate::inspection::{CheckerExchange, CheckerRunner, InspectionMemory, RecentMasking};
use crate::ports::{CallPolicy, CallerInfo, CheckerTransport, Host};

/// The entry point for calls, lists and later reads.
pub struct Pipeline {
    pub(crate) policy: Arc<dyn CallPolicy>,
    pub(crate) host: Arc<dyn Host>,
    pub(crate) checkers: Arc<dyn CheckerRunner>,
    pub(crate) seal_timeout: Duration,
    pub(crate) recent_masking: RecentMasking,
    pub(crate) memory: InspectionMemory,
    pub(crate) search_cache: Arc<only1mcp_inspection::SearchCache>,
}

impl Pipeline {
    /// `seal_timeout`: how long an answer waits for each of its records to be committed.
    pub fn new(
        policy: Arc<dyn CallPolicy>,
        host: Arc<dyn Host>,
        checkers: impl CheckerTransport,
        seal_timeout: Duration,
    ) -> Self {
        Self {
            policy,
            host,
            checkers: Arc::new(CheckerExchange::new(checkers)),
            seal_timeout,
            recent_masking: RecentMasking::default(),
            memory: InspectionMemory::default(),
            search_cache: Arc::default(),
        }
    }

    /// Decides whether a list may show the item to the caller. Nothing is held or recorded.
    pub fn may_list(&self, caller: &CallerInfo, item: &str, hints: Hints) -> Option<Evidence> {
        match self.policy.may_view(caller, item, Some(hints)) {
            Decision::Allow(evidence) => Some(evidence),
            Decision::Deny(_) => None,
        }
    }
}
