//! Ends a call in the pipeline, and writes its JSON-RPC answer.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_mcp_protocol::apps::remove_hashed_domain;
use only1mcp_mcp_protocol::json::{CANCELLED, Line, RawObject, RpcError, code, notification, number, string};
use only1mcp_mcp_protocol::links::expose_each;
use only1mcp_mcp_protocol::modern::complete;
use only1mcp_mcp_protocol::older::adapt_result;
use only1mcp_mcp_protocol::{Method, fit_result};
use only1mcp_mcp_sessions::{
    ChangeNote, EndReason, SessionStore, check_error_text, expose_error, expose_result, hides_data,
};
use only1mcp_mcp_upstreams::{Connection, UpstreamError};
use only1mcp_pipeline::{Admitted, Failure, Pipeline, Released};
use serde_json::value::RawValue;
use tokio::time::Instant;
use tokio_util::task::TaskTracker;

use crate::call::answer::{McpAnswer, McpFormat};
use crate::call::receipt::add_receipt;
use crate::call::run::{End, SentTo};
use crate::call::runner::CallRunner;
use crate::catalog::SkillView;
use crate::failure::upstream_failure;
use crate::mask::keep_acceptable;
use crate::metrics::Metrics;
use crate::ports::Refused;
use crate::request::GatewayCall;

type Concluded = (Line, CallOutcome);

impl GatewayCall {
    pub(super) async fn conclude(
        &self,
        runner: &Arc<CallRunner>,
        mut admitted: Admitted<'_>,
        end: End,
        sent: &SentTo,
    ) -> Concluded {
        let CallRunner { catalog, metrics, pipeline, store, .. } = &**runner;
        let tasks = &runner.lifecycle.tasks;
        let note = ChangeNote::of(self.client.earlier_changes(), admitted.handle());
        if !sent.state.may_have_run() {
            admitted.mark_unsent();
        }
        let failure = match end {
            End::Answered { message, connection, took, .. } => {
                let format =
                    McpFormat { catalog, call: self, upstream: &connection.upstream, sent: &sent.state };
                match admitted.release(&format, message, took).await {
                    Ok(Released { answer: McpAnswer { challenge: Some(header), outcome, .. }, .. }) => {
                        let sent_at = Instant::now() - took;
                        let error =
                            catalog.answer_challenge(&self.caller, &connection.upstream, header, sent_at);
                        let error = Box::pin(error).await;
                        Failure::Error(
                            upstream_failure(&error, self.upstream(), self.session.as_deref()),
                            outcome,
                        )
                    }
                    Ok(mut released) => {
                        if released.is_masked
                            && released.answer.outcome == CallOutcome::Success
                            && self.target.method == Method::CallTool
                            && !hides_data(released.handle.masks())
                            && let Some(result) = &mut released.answer.result
                        {
                            Box::pin(keep_acceptable(catalog, self, &connection.upstream, result)).await;
                        }
                        return self.write_answer(pipeline, store, released, &connection, sent, note);
                    }
                    Err(failure) => failure,
                }
            }
            End::Failed(mut error) => {
                if let UpstreamError::Refused { message, .. } = &mut error {
                    Box::pin(check_error_text(admitted.handle(), message)).await;
                }
                let outcome = match error {
                    UpstreamError::TimedOut => CallOutcome::TimedOut,
                    _ => CallOutcome::UpstreamFailed,
                };
                admitted
                    .fail(outcome, upstream_failure(&error, self.upstream(), self.session.as_deref()))
                    .await
            }
            End::TimedOut { limit, ms } => {
                self.cancel_at_upstream(tasks, sent, Some(string("the call took too long")));
                let mut error =
                    upstream_failure(&UpstreamError::TimedOut, self.upstream(), self.session.as_deref());
                error.message += &format!(" (its {limit} is {:?})", Duration::from_millis(ms));
                if let Some(data) = error.data.as_mut().and_then(serde_json::Value::as_object_mut) {
                    data.extend([("limit".to_owned(), limit.into()), ("limit_ms".to_owned(), ms.into())]);
                }
                admitted.fail(CallOutcome::TimedOut, error).await
            }
            End::Stopped(ended) => return self.conclude_stopped(tasks, admitted, ended, sent).await,
            End::Withheld(refused) => {
                self.cancel_at_upstream(tasks, sent, None);
                admitted.stop(CallOutcome::Withheld).await;
                Failure::Refused(refused)
            }
            End::Overloaded => {
                metrics.by_name().refused_after_admission(self.caller.tenant.as_str(), Reason::Overloaded);
                let error = RpcError::reason(Reason::Overloaded);
                admitted.fail(CallOutcome::UpstreamFailed, error).await
            }
            End::NotOffered { why } => {
                // The gateway has declared the extension, so for its client it is the URI that names no skill.
                let is_of_skills = matches!(self.target.method, Method::GetSkill | Method::ReadDirectory);
                let error = RpcError::new(
                    if is_of_skills { code::INVALID_PARAMS } else { code::METHOD_NOT_FOUND },
                    why,
                );
                admitted.fail(CallOutcome::UpstreamFailed, error).await
            }
        };
        match failure {
            Failure::Error(mut error, outcome) => {
                error.message.extend(note.map(|note| format!(" {}", note.text())));
                (error.to_response(Some(&self.id.raw)).into(), outcome)
            }
            Failure::Refused(refused) => (self.refusal(metrics, &refused), CallOutcome::Withheld),
        }
    }

    pub(super) fn upstream(&self) -> &str {
        self.target.upstream.as_ref().map_or("", |upstream| upstream.as_str())
    }

    fn write_answer(
        &self,
        pipeline: &Pipeline,
        store: &Arc<SessionStore>,
        released: Released<McpAnswer>,
        connection: &Connection,
        sent: &SentTo,
        note: Option<ChangeNote>,
    ) -> Concluded {
        let Released { answer: McpAnswer { object, result, outcome, task, .. }, receipt, handle, .. } =
            released;
        let mut object = object.with("id", self.id.raw.clone());
        let Some(mut result) = result else {
            if self.caller.sees_prefixes() {
                expose_error(&connection.upstream.id, &self.target, &mut object);
            }
            if let Some(note) = note {
                note.add_to_error(&mut object);
            }
            return (object.to_line(), outcome);
        };
        let skills = SkillView { pipeline, caller: &self.caller, upstream: &connection.upstream.id };
        if let Err(error) = skills.show_result(self.target.method, &mut result) {
            return (error.to_response(Some(&self.id.raw)).into(), outcome);
        }
        fit_result(&mut result);
        if self.caller.sees_prefixes() {
            store.remember_links(&self.caller, &connection.upstream.id, &result);
            store.remember_subscription(&self.caller, &self.target);
            expose_result(&connection.upstream.id, &self.target, &mut result);
        }
        adapt_result(self.version, &mut result);
        if self.target.method == Method::ReadResource {
            expose_each(&mut result, "contents", remove_hashed_domain);
        }
        if let Some(note) = note.filter(|_| task.is_none()) {
            note.add_to_result(self.target.method, &mut result);
        }
        if let Some(task) = task
            && let Err(error) =
                self.hand_out_task(pipeline, store, &handle, (connection, &sent.state), task, &mut result)
        {
            return (
                upstream_failure(&error, self.upstream(), None).to_response(Some(&self.id.raw)).into(),
                outcome,
            );
        }
        if self.is_sessionless {
            complete(self.target.method.name(), &mut result);
        }
        add_receipt(&mut result, &receipt);
        let mut line = object.to_line_with("result", &result);
        line.is_sessionless_result =
            self.is_sessionless && object.names().count() == 3 && object.source("jsonrpc") == Some("\"2.0\"");
        (line, outcome)
    }

    async fn conclude_stopped(
        &self,
        tasks: &TaskTracker,
        admitted: Admitted<'_>,
        ended: EndReason,
        sent: &SentTo,
    ) -> Concluded {
        let error = ended.error();
        let (outcome, reason) = match ended {
            EndReason::ByClient { reason } => (CallOutcome::Cancelled, reason),
            EndReason::SessionClosed | EndReason::Shutdown => (CallOutcome::Cancelled, None),
            EndReason::AuthorityLost => (CallOutcome::Withheld, None),
        };
        self.cancel_at_upstream(tasks, sent, reason);
        admitted.stop(outcome).await;
        (error.to_response(Some(&self.id.raw)).into(), outcome)
    }

    fn refusal(&self, metrics: &Metrics, refused: &Refused) -> Line {
        metrics.refused();
        metrics.by_name().refused_after_admission(self.caller.tenant.as_str(), refused.reason);
        RpcError::refused(refused).to_response(Some(&self.id.raw)).into()
    }

    /// Notifies the upstream in the background that the request was cancelled.
    fn cancel_at_upstream(&self, tasks: &TaskTracker, sent: &SentTo, reason: Option<Box<RawValue>>) {
        let sent = sent.request.lock().take();
        let Some((connection, id)) = sent else { return };
        let params = RawObject::default().with("requestId", number(id));
        let params = match reason {
            Some(reason) => params.with("reason", reason),
            None => params,
        };
        tasks.spawn(async move {
            let _ = connection.send_for_call(&notification(CANCELLED, Some(params.to_raw()))).await;
        });
    }
}
