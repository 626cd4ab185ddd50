//! The inspection of a message that names no call, such as a server's log before its first one.

use std::sync::Arc;

use only1mcp_domain::decide::ActiveRule;
use only1mcp_domain::model::Place;
use parking_lot::Mutex;

use super::arguments::exemptions;
use super::checkers::CallCheckers;
use super::examine::CallInspection;
use super::scanners::compiled;
use crate::ports::CallerInfo;
use crate::{CallHandle, Pipeline};

impl Pipeline {
    /// Returns an inspection with those `rules` that none of the `running` calls has. `item` is the name that checkers
    /// get. `None` if the rules could not be compiled.
    pub async fn inspection_outside(
        &self,
        running: &[CallHandle],
        caller: &CallerInfo,
        item: &str,
        mut rules: Vec<Arc<ActiveRule>>,
    ) -> Option<CallInspection> {
        rules.retain(|rule| {
            let mut applied =
                running.iter().filter_map(CallHandle::inspection).flat_map(CallInspection::rules);
            rule.record.inspects(Place::Progress) && !applied.any(|one| one.id == rule.record.id)
        });
        let scanners = compiled(self, caller, &rules).await?;
        Some(CallInspection {
            tenant: caller.tenant.clone(),
            checkers: CallCheckers::new(self, caller, item, &scanners),
            scanners,
            exemptions: exemptions(self, &rules, None),
            cache: self.search_cache.clone(),
            schema: Ok(None),
            report: Arc::default(),
            changed: None,
            protected: None,
            memory: None,
            answer_findings: Mutex::default(),
            host: self.host.clone(),
        })
    }
}
