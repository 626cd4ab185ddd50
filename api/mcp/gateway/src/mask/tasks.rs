//! Keeps the result of a task from passing the masks.

use only1mcp_domain::decide::{Decision, Evidence};
use only1mcp_mcp_protocol::json::RpcError;
use only1mcp_mcp_sessions::ParkedTask;

use crate::mask::answer::Masked;
use crate::ports::{CallPolicy, CallerInfo};

fn guards_answers(evidence: &Evidence) -> bool {
    !evidence.masks.is_empty() || evidence.inspection_rules.iter().any(|rule| rule.record.guards_answers())
}

/// Whether a mask applies to the caller's answers from this tool.
pub(crate) fn has_masks(policy: &dyn CallPolicy, caller: &CallerInfo, item: &str) -> bool {
    match policy.may_view(caller, item, None) {
        Decision::Allow(evidence) => !evidence.masks.is_empty(),
        Decision::Deny(_) => false,
    }
}

/// Errors: the task began before its tool was masked for the caller, who would get its result past the masks.
/// The gateway runs the call of a `parked` task itself, so its result passes the masks and inspection rules.
pub(crate) fn check_task(
    policy: &dyn CallPolicy,
    caller: &CallerInfo,
    item: &str,
    parked: Option<&ParkedTask>,
) -> Result<(), RpcError> {
    match policy.may_view(caller, item, None) {
        Decision::Allow(evidence)
            if parked.is_some_and(|task| task.is_masked || evidence.masks.is_empty()) =>
        {
            Ok(())
        }
        Decision::Allow(evidence) if !guards_answers(&evidence) => Ok(()),
        Decision::Allow(_) | Decision::Deny(_) => Masked::of_task().answer.map(drop),
    }
}
