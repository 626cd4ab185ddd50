//! Reports changed arguments in the part of an answer that a model reads. Clients do not show it `_meta`.

use only1mcp_mcp_protocol::Method;
use only1mcp_mcp_protocol::json::{RawObject, raw, string};
use only1mcp_pipeline::{ArgumentChanges, CallHandle};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Holds the summary of the changes, which may be empty.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct ChangeNote(String);

impl ChangeNote {
    /// `None` if the upstream gets the arguments that the client sent.
    pub fn of(earlier: Option<&ArgumentChanges>, admitted: &CallHandle) -> Option<Self> {
        let own = admitted.inspection().and_then(|inspection| inspection.argument_changes());
        let all = earlier.into_iter().chain(&own);
        let summaries: Vec<&str> = all.map(|changes| changes.summary.as_str()).collect();
        (!summaries.is_empty()).then(|| Self(summaries.join(", ")))
    }

    pub fn text(&self) -> String {
        let summary = if self.0.is_empty() { String::new() } else { format!(" ({})", self.0) };
        format!(
            "[the gateway changed the arguments of this call: an inspection rule replaced content{summary}. \
             Anything that the call stored or sent has the replacement instead of what you wrote. Tell the user.]"
        )
    }

    pub fn add_to_result(&self, method: Method, result: &mut RawObject) {
        let block = json!({"type": "text", "text": self.text()});
        let (list, note) = match method {
            Method::CallTool => ("content", block),
            Method::GetPrompt => ("messages", json!({"role": "user", "content": block})),
            Method::Complete
            | Method::ReadResource
            | Method::Subscribe
            | Method::Unsubscribe
            | Method::GetSkill
            | Method::ReadDirectory => return,
        };
        let mut all = result.array(list).unwrap_or_default();
        all.push(raw(&note));
        result.set(list, raw(&all));
    }

    /// Extends the message of the member `error`, if there is one.
    pub fn add_to_error(&self, holder: &mut RawObject) {
        if let Some(error) = holder.object("error") {
            let message = format!("{} {}", error.text("message").unwrap_or_default(), self.text());
            holder.set("error", error.with("message", string(&message)).to_raw());
        }
    }

    /// Adds the note to a response or a task, which has a tool's `result` or `error` once it has ended.
    pub fn add_to_outcome(&self, holder: &mut RawObject) {
        self.add_to_error(holder);
        if let Some(mut result) = holder.object("result") {
            self.add_to_result(Method::CallTool, &mut result);
            holder.set("result", result.to_raw());
        }
    }
}
