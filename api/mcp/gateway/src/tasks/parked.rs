//! A parked call as a task of either era. Its id names its approval, so it needs no node: while it waits the cluster's records
//! say how it stands, and afterwards `results.rs`.

use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::RecordId;
use only1mcp_mcp_protocol::forwarded::RELATED;
use only1mcp_mcp_protocol::json::{Message, RawObject, RpcError, code, raw};
use only1mcp_mcp_protocol::modern::ALL_QUESTIONS;
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_sessions::{ParkedTask, Task, server_request_number};
use only1mcp_pipeline::Origin;
use only1mcp_pipeline::ports::Verdict;
use serde_json::json;
use tokio::time::sleep;

use super::results::Stage;
use super::state::TaskHandler;
use crate::tasks::TaskRequest;
use crate::tasks::requests::unknown_task;
use crate::waiting::{
    ApprovalMessages as _, LOOK_EVERY, POLL_MS, TaskStatus, WAITING_MAX, describe_task, ended, key_of,
};

/// One request about such a task.
struct TaskQuery<'a> {
    request: &'a TaskRequest,
    shown: &'a str,
    item: &'a str,
    task: &'a ParkedTask,
    approval: RecordId,
}

impl TaskHandler {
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
            "tasks/get" => {
                describe_task(task, shown, item, &self.status_of_task(&about, true).await?, is_modern)
            }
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
        let pending = self.waiting.pending_task(&sender.caller, id);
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
        let (place, mut asked) = (self.waiting.waiters.enter(&about.request.sender.caller.tenant), None);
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
                () = sleep(if is_known { LOOK_EVERY } else { ms(POLL_MS) }) => {}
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
        Ok(describe_task(about.task, about.shown, about.item, &TaskStatus::Cancelled, false))
    }

    /// Passes the client's input on to the upstream that has asked for it.
    fn update_parked(&self, about: &TaskQuery<'_>) -> RawObject {
        let TaskRequest { sender, params, .. } = about.request;
        if let Some((session, question, _)) = self.results.question(&sender.caller.tenant, &about.approval)
            && let Some((id, all)) = question.request_id().zip(params.object("inputResponses"))
            && let Some(input) =
                if question.method() == ALL_QUESTIONS { Some(all) } else { all.object(&key_of(&question)) }
        {
            self.pool.forward_client_answer(&session, id, Message::with_result(input.to_raw()).object);
        }
        RawObject::default()
    }
}
