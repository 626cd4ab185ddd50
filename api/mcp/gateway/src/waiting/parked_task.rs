//! Hands out a call as a task of the gateway, and describes that task in the form of either era.

use std::sync::Arc;

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::Tags;
use only1mcp_mcp_protocol::Target;
use only1mcp_mcp_protocol::json::{Message, RawObject, number, raw, string, string_of};
use only1mcp_mcp_sessions::{ParkedTask, Task};
use only1mcp_pipeline::ArgumentChanges;
use only1mcp_text::time::rfc3339_seconds;
use serde_json::value::RawValue;
use tokio::time::Duration;

use crate::mask::has_masks;
use crate::ports::PendingApproval;
use crate::request::{GatewayCall, Sender};
use crate::waiting::messages::ApprovalMessages as _;
use crate::waiting::state::WaitingCalls;

/// How long the result of such a task is kept.
pub(crate) const KEPT: Duration = Duration::from_secs(3_600);

pub(crate) const POLL_MS: u64 = 1_000;
/// The member of `_meta` that names the approval for which a task waits.
const APPROVAL: &str = "only1mcp/approval";

pub(crate) enum TaskStatus {
    Waiting(PendingApproval),
    Running,
    /// The upstream has a question for the client.
    Asking(Arc<Message>),
    Cancelled,
    /// With the time, and the answer as JSON-RPC.
    Answered(u64, RawObject),
}

impl WaitingCalls {
    /// Returns the result that makes the call a task. `None` if its id cannot be made.
    pub(crate) fn hand_out_parked(
        &self,
        call: &GatewayCall,
        pending: &PendingApproval,
        changes: Option<ArgumentChanges>,
    ) -> Option<Box<RawValue>> {
        let (target, created_at_ms) = (&call.target, self.cluster.now_ms());
        let upstream = self.directory.upstream(&call.caller.tenant, target.upstream.as_ref()?)?;
        let parked = ParkedTask {
            name: target.requested_name.clone(),
            tags: target.tags.clone(),
            purpose: call.purpose().to_owned(),
            created_at_ms,
            ttl_ms: pending.ends_at.0.saturating_sub(created_at_ms) + KEPT.as_secs() * 1_000,
            is_masked: has_masks(&*self.policy, &call.caller, &target.item),
            changes,
            is_awaited: false,
        };
        let task = Task::parked(&target.item, &pending.id, &upstream, parked.clone());
        let shown = self.store.show_task(&call.caller, call.session.as_ref(), &task)?;
        let task = describe_task(
            &parked,
            &shown,
            &target.item,
            &TaskStatus::Waiting(pending.clone()),
            call.is_sessionless,
        );
        let mut result = if call.is_sessionless {
            task.with("resultType", string("task"))
        } else {
            RawObject::default().with("task", task.to_raw())
        };
        result.set_meta(APPROVAL, raw(&pending.data()));
        Some(result.to_raw())
    }

    /// The same for a call that awaits its upstream's task.
    pub(crate) fn hand_out_awaited(
        &self,
        sender: &Sender,
        target: &Target,
        id: &RecordId,
        own_id: &str,
    ) -> Option<Box<RawValue>> {
        let upstream = self.directory.upstream(&sender.caller.tenant, target.upstream.as_ref()?)?;
        let parked = ParkedTask {
            name: String::new(),
            tags: Tags::default(),
            purpose: String::new(),
            created_at_ms: self.cluster.now_ms(),
            ttl_ms: upstream.call_timeout_ms + KEPT.as_secs() * 1_000,
            is_masked: has_masks(&*self.policy, &sender.caller, &target.item),
            changes: None,
            is_awaited: true,
        };
        let task = Task::parked(&target.item, id, &upstream, parked.clone()).awaiting(own_id);
        let shown = self.store.show_task(&sender.caller, sender.session.as_ref(), &task)?;
        let task = describe_task(&parked, &shown, &target.item, &TaskStatus::Running, false);
        Some(RawObject::default().with("task", task.to_raw()).to_raw())
    }
}

pub(crate) fn key_of(question: &Message) -> String {
    question.request_id().and_then(|id| string_of(&id.raw)).unwrap_or_default()
}

pub(crate) fn describe_task(
    parked: &ParkedTask,
    shown: &str,
    item: &str,
    standing: &TaskStatus,
    is_modern: bool,
) -> RawObject {
    let time = |ms| string(&rfc3339_seconds(ms));
    let (ttl, poll) = if is_modern { ("ttlMs", "pollIntervalMs") } else { ("ttl", "pollInterval") };
    let mut task = RawObject::default()
        .with("taskId", string(shown))
        .with("createdAt", time(parked.created_at_ms))
        .with("lastUpdatedAt", time(parked.created_at_ms))
        .with(ttl, number(parked.ttl_ms))
        .with(poll, number(POLL_MS));
    let (status, message) = match standing {
        TaskStatus::Waiting(pending) => {
            task.set_meta(APPROVAL, raw(&pending.data()));
            ("working", pending.describe(item))
        }
        TaskStatus::Running if parked.is_awaited => ("working", format!("{item} is running")),
        TaskStatus::Running => ("working", format!("{item} is approved and running")),
        TaskStatus::Asking(question) => {
            if is_modern {
                task.set("inputRequests", question.as_input_requests(&key_of(question)).to_raw());
            }
            ("input_required", format!("{item} needs input"))
        }
        TaskStatus::Cancelled => ("cancelled", format!("{item} was cancelled by its caller")),
        TaskStatus::Answered(at_ms, answer) => {
            task.set("lastUpdatedAt", time(*at_ms));
            let (result, error) = (answer.object("result"), answer.object("error"));
            for (name, value) in [("result", &result), ("error", &error)] {
                value.iter().filter(|_| is_modern).for_each(|value| task.set(name, value.to_raw()));
            }
            match result {
                // Up to 2025-11-25 the error of a tool fails its task.
                Some(result) if !is_modern && result.is_true("isError") => {
                    ("failed", format!("{item} returned an error"))
                }
                Some(_) => ("completed", format!("{item} has run")),
                None => ("failed", error.and_then(|error| error.text("message")).unwrap_or_default()),
            }
        }
    };
    task.with("status", string(status)).with("statusMessage", string(&message))
}
