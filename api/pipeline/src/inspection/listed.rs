//! Inspects an entry of a list that has the same content as the result of a call.

use std::sync::Arc;

use only1mcp_domain::decide::ActiveRule;
use only1mcp_domain::model::Place;

use super::examine::CallInspection;
use super::scanners::compiled;
use crate::Pipeline;
use crate::ports::CallerInfo;

impl Pipeline {
    /// Returns `json` as `rules` would release it in a result of `item`; `None` if they would withhold it.
    pub async fn inspect_listed(
        &self,
        caller: &CallerInfo,
        item: &str,
        rules: &[Arc<ActiveRule>],
        json: &str,
    ) -> Option<String> {
        let inspection = CallInspection::new(self, caller, item, rules, compiled(self, caller, rules).await?);
        let masked = inspection.pass(Place::Results, json, Some).await.ok()?;
        Some(masked.unwrap_or_else(|| json.to_owned()))
    }
}
