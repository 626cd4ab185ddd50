//! A parked call as a task of either era. Its id names its approval, so it needs no node: while it waits the cluster's records
//! say how it stands, and afterwards `results.rs`.

use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::Tags;
use only1mcp_pipeline::ArgumentChanges;
use only1mcp_text::time::rfc3339_seconds;
use serde::{Deserialize, Serialize};
use serde_json::json;
use serde_json::value::RawValue;
use tokio::time::sleep;

use super::messages::{ApprovalMessages as _, ended};
use super::results::{KEPT, Stage};
use super::wait::{LOOK_EVERY, WAITING_MAX};
use super::{PendingApproval, Verdict};
use crate::call::{GatewayCall, Target};
use crate::delivery::Origin;
use crate::dispatch::{Dispatcher, Sender};
use crate::json::{Message, RawObject, RpcError, code, number, raw, string, string_of};
use crate::mask::has_masks;
use crate::pool::server_request_number;
use crate::protocol::forwarded::RELATED;
use crate::protocol::modern::ALL_QUESTIONS;
use crate::tasks::{Task, TaskRequest, unknown_task};

const POLL_MS: u64 = 1_000;
/// The member of `_meta` that names the approval for which a task waits.
const APPROVAL: &str = "only1mcp/approval";

/// What the id of such a task holds beside its item and its first approval.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ParkedTask {
    /// The tool as its client named it.
    pub(super) name: String,
    pub(super) tags: Tags,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) purpose: String,
    created_at_ms: u64,
    ttl_ms: u64,
    /// Whether a mask applied when the task began. Without one, its result may have been kept unmasked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_masked: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) changes: Option<ArgumentChanges>,
    /// Its call needed no approval, and runs from the start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_awaited: bool,
}

enum TaskStatus {
    Waiting(PendingApproval),
    Running,
    /// The upstream has a question for the client.
    Asking(Arc<Message>),
    Cancelled,
    /// With the time, and the answer as JSON-RPC.
    Answered(u64, RawObject),
}

/// One request about such a task.
struct TaskQuery<'a> {
    request: &'a TaskRequest,
    shown: &'a str,
    item: &'a str,
    task: &'a ParkedTask,
    approval: RecordId,
}

impl Dispatcher {
    /// Returns the result that makes the call a task. `None` if its id cannot be made.
    pub(super) fn hand_out_parked(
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
            is_masked: has_masks(self, &call.caller, &target.item),
            changes,
            is_awaited: false,
        };
        let task = Task::parked(&target.item, &pending.id, &upstream, parked.clone());
        let shown = self.show_task(&call.caller, call.session.as_ref(), &task)?;
        let task =
            parked.describe(&shown, &target.item, &TaskStatus::Waiting(pending.clone()), call.is_sessionless);
        let mut result = if call.is_sessionless {
            task.with("resultType", string("task"))
        } else {
            RawObject::default().with("task", task.to_raw())
        };
        result.set_meta(APPROVAL, raw(&pending.data()));
        Some(result.to_raw())
    }

    /// The same for a call that awaits its upstream's task.
    pub(super) fn hand_out_awaited(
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
            is_masked: has_masks(self, &sender.caller, &target.item),
            changes: None,
            is_awaited: true,
        };
        let task = Task::parked(&target.item, id, &upstream, parked.clone()).awaiting(own_id);
        let shown = self.show_task(&sender.caller, sender.session.as_ref(), &task)?;
        let task = parked.describe(&shown, &target.item, &TaskStatus::Running, false);
        Some(RawObject::default().with("task", task.to_raw()).to_raw())
    }

    /// Answers a request about such a task. The caller has caught up with the cluster.
    pub(crate) async fn answer_about_parked(
        self: &Arc<Self>,
        request: &TaskRequest,
        (method, shown): (&str, &str),
        (Task { item, id, .. }, task): (&Task, &ParkedTask),
    ) -> Result<RawObject, RpcError> {
        let approval = RecordId::new(id).map_err(|_| RpcError::reason(Reason::BrokenRule))?;
        let about = TaskQuery { request, shown, item, task, approval };
        let is_modern = request.sender.is_sessionless;
        let result = match method {
            "tasks/result" => return self.wait_for_result(&about).await,
            "tasks/get" => task.describe(shown, item, &self.status_of_task(&about, true).await?, is_modern),
            "tasks/cancel" => self.cancel_parked(&about).await?,
            _ => self.update_parked(&about),
        };
        Ok(Message::with_result(result.to_raw()).object)
    }

    /// With `runs`, begins the call if it is approved, and releases what it has returned. Without, the status must not
    /// reach the client.
    async fn status_of_task(
        self: &Arc<Self>,
        about: &TaskQuery<'_>,
        runs: bool,
    ) -> Result<TaskStatus, RpcError> {
        let (sender, id) = (&about.request.sender, &about.approval);
        let tenant = &sender.caller.tenant;
        // Read first: whoever has used the approval by then knows the task already.
        let pending = self.pending_task(&sender.caller, id);
        let stage = match (self.results.stage(tenant, id), &pending) {
            (None, Some(pending)) if pending.verdict == Verdict::Waiting => {
                return Ok(TaskStatus::Waiting(pending.clone()));
            }
            (None, _) => self.exchange_stage(tenant, id, None).await,
            (known, _) => known,
        };
        let failed = |error: RpcError| {
            let answer = Message::of_line(error.to_response(None).into()).map(|message| message.object);
            TaskStatus::Answered(self.cluster.now_ms(), answer.unwrap_or_default())
        };
        let release = |passed| self.release_for(about.request, Origin::of_tool(about.item, passed));
        Ok(match (stage, pending) {
            (Some(Stage::Answered { at_ms, answer, passed, is_refusal }), _) => {
                if runs && !is_refusal {
                    release(passed).await?;
                }
                TaskStatus::Answered(at_ms, RawObject::parse(answer).unwrap_or_default())
            }
            (Some(Stage::Cancelled), _) => TaskStatus::Cancelled,
            (Some(Stage::Running), _) => {
                let question = self.results.question(tenant, id).filter(|(session, question, _)| {
                    let number = question.request_id().and_then(|id| server_request_number(&id.raw));
                    session.id == sender.id && number.is_some_and(|number| session.awaits(number))
                });
                let Some((_, question, passed)) = question.filter(|_| runs) else {
                    return Ok(TaskStatus::Running);
                };
                release(passed).await?;
                TaskStatus::Asking(question)
            }
            (None, None) if about.task.is_awaited => return Err(unknown_task()),
            (None, None) => failed(ended(about.item, id)),
            (None, Some(pending)) if pending.verdict == Verdict::Refused => {
                failed(pending.refusal(about.item, None))
            }
            (None, Some(_)) => {
                if runs {
                    Box::pin(self.run_parked(sender, (about.item, about.task), id)).await?;
                }
                TaskStatus::Running
            }
        })
    }

    /// `tasks/result` of 2025-11-25 waits for the end, and carries the upstream's questions meanwhile.
    async fn wait_for_result(self: &Arc<Self>, about: &TaskQuery<'_>) -> Result<RawObject, RpcError> {
        let related = |holder: &mut RawObject| holder.set_meta(RELATED, raw(&json!({"taskId": about.shown})));
        let (place, mut asked) = (self.waiters.enter(&about.request.sender.caller.tenant), None);
        let (tenant, sink) = (&about.request.sender.caller.tenant, &about.request.sink);
        loop {
            let standing = self.status_of_task(about, true).await?;
            // Other nodes are asked no more often than a client would.
            let is_known = matches!(standing, TaskStatus::Waiting(_))
                || self.results.stage(tenant, &about.approval).is_some();
            match standing {
                TaskStatus::Answered(_, mut answer) => {
                    if let Some(mut result) = answer.object("result") {
                        result.remove("resultType");
                        related(&mut result);
                        answer.set("result", result.to_raw());
                    }
                    return Ok(answer);
                }
                TaskStatus::Cancelled => {
                    return Err(RpcError::new(code::CANCELLED, "the task was cancelled"));
                }
                TaskStatus::Asking(question)
                    if asked.as_ref().is_none_or(|last| !Arc::ptr_eq(last, &question)) =>
                {
                    let mut params = question.params().unwrap_or_default();
                    related(&mut params);
                    sink.push(question.object.to_line_with("params", &params));
                    asked = Some(question);
                }
                TaskStatus::Waiting(_) if self.lifecycle.is_draining() => {
                    return Err(RpcError::reason(Reason::Draining));
                }
                TaskStatus::Waiting(_) | TaskStatus::Running | TaskStatus::Asking(_) => {}
            }
            if place.is_none() {
                return Err(RpcError::overloaded("waiting_for_approvals", WAITING_MAX));
            }
            tokio::select! {
                () = sleep(if is_known { LOOK_EVERY } else { crate::config::ms(POLL_MS) }) => {}
                () = sink.abandoned() => return Err(RpcError::new(code::CANCELLED, "cancelled by the client")),
            }
        }
    }

    /// Withdraws the approvals, and cancels the call if it runs.
    async fn cancel_parked(self: &Arc<Self>, about: &TaskQuery<'_>) -> Result<RawObject, RpcError> {
        let (sender, id) = (&about.request.sender, &about.approval);
        let (caller, is_modern) = (&*sender.caller, sender.is_sessionless);
        if let TaskStatus::Answered(..) | TaskStatus::Cancelled = self.status_of_task(about, false).await? {
            let over = RpcError::new(code::INVALID_PARAMS, "the task has already ended");
            return if is_modern { Ok(RawObject::default()) } else { Err(over) };
        }
        if let Some(approvals) = self.policy.approvals() {
            for pending in approvals.of_call(caller, id) {
                if !approvals.withdraw(caller, &pending.id).await {
                    return Err(RpcError::reason(Reason::AuditUnavailable));
                }
            }
        }
        self.results.set(&caller.tenant, id, Stage::Cancelled);
        self.exchange_stage(&caller.tenant, id, Some(Stage::Cancelled)).await;
        if is_modern {
            return Ok(RawObject::default());
        }
        Ok(about.task.describe(about.shown, about.item, &TaskStatus::Cancelled, false))
    }

    /// Passes the client's input on to the upstream that has asked for it.
    fn update_parked(&self, about: &TaskQuery<'_>) -> RawObject {
        let TaskRequest { sender, params, .. } = about.request;
        if let Some((session, question, _)) = self.results.question(&sender.caller.tenant, &about.approval)
            && let Some((id, all)) = question.request_id().zip(params.object("inputResponses"))
            && let Some(input) =
                if question.method() == ALL_QUESTIONS { Some(all) } else { all.object(&key_of(&question)) }
        {
            self.forward_client_answer(&session, id, Message::with_result(input.to_raw()).object);
        }
        RawObject::default()
    }
}

fn key_of(question: &Message) -> String {
    question.request_id().and_then(|id| string_of(&id.raw)).unwrap_or_default()
}

impl ParkedTask {
    fn describe(&self, shown: &str, item: &str, standing: &TaskStatus, is_modern: bool) -> RawObject {
        let time = |ms| string(&rfc3339_seconds(ms));
        let (ttl, poll) = if is_modern { ("ttlMs", "pollIntervalMs") } else { ("ttl", "pollInterval") };
        let mut task = RawObject::default()
            .with("taskId", string(shown))
            .with("createdAt", time(self.created_at_ms))
            .with("lastUpdatedAt", time(self.created_at_ms))
            .with(ttl, number(self.ttl_ms))
            .with(poll, number(POLL_MS));
        let (status, message) = match standing {
            TaskStatus::Waiting(pending) => {
                task.set_meta(APPROVAL, raw(&pending.data()));
                ("working", pending.describe(item))
            }
            TaskStatus::Running if self.is_awaited => ("working", format!("{item} is running")),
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
}
