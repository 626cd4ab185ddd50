//! Waits for a task within its call, where the client is of an earlier version, or the call is metered and says so by `task`.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_mcp_protocol::json::{Message, RawObject, code, raw};
use only1mcp_mcp_protocol::modern::{CAPABILITIES, TASKS};
use serde_json::json;
use tokio::time::{Duration, sleep, timeout};

use super::ModernLink;
use super::link::CallContext;
use crate::error::UpstreamError;
use crate::exchange::unless_done;
use crate::retry::Retry;

/// The least, usual and longest time between two looks at a task.
const POLL_MS: (u64, u64, u64) = (50, 1_000, 30_000);
/// After this time a poll is taken for lost, and sent again.
const POLL_WITHIN: Duration = Duration::from_secs(60);

impl ModernLink {
    pub(crate) async fn call(
        self: &Arc<Self>,
        mut params: RawObject,
        to: &CallContext<'_>,
    ) -> Result<Message, UpstreamError> {
        let waits = !self.has_modern_client || params.source("task").is_some();
        params.remove("task");
        let mut answer = self.with_input("tools/call", params.clone(), to).await?;
        if !waits {
            return Ok(answer);
        }
        let with_tasks = |mut params: RawObject| {
            params.set_meta(
                CAPABILITIES,
                self.capabilities.clone().with("extensions", raw(&json!({TASKS: {}}))).to_raw(),
            );
            params
        };
        let error =
            answer.object.object("error").filter(|error| error.sorted("code") == code::MISSING_CAPABILITY);
        if error.is_some_and(|error| error.sorted("data").to_string().contains(TASKS)) {
            answer = self.with_input("tools/call", with_tasks(params), to).await?;
        }
        let task = answer.object.inner("result").filter(|result| result.sorted("resultType") == "task");
        let Some(id) = task.and_then(|task| task.get("taskId")) else { return Ok(answer) };
        to.send_state.started();
        let named = with_tasks(RawObject::default().with("taskId", id.to_owned()));
        let (link, call, cancelled) = (self.clone(), to.send_state.clone(), named.clone());
        let done = unless_done(&self.link_context.tasks, async move {
            link.ask_within(call, "tasks/cancel", cancelled).await
        });
        self.wait_for_task(named, to).await.inspect(|_| done.send(()).unwrap_or_default())
    }

    /// Responses name their questions, so an update is as safe to repeat as a poll.
    async fn ask_about_task(
        &self,
        method: &str,
        params: &RawObject,
        to: &CallContext<'_>,
    ) -> Result<RawObject, UpstreamError> {
        let attempt = || async {
            let asking = self.ask_within(to.send_state.clone(), method, params.clone());
            timeout(POLL_WITHIN, asking)
                .await
                .unwrap_or(Err(UpstreamError::TimedOut))
                .map_err(UpstreamError::of_poll)
        };
        Retry::for_work(&self.link_context.config).run(&self.link_context.closed, attempt).await
    }

    async fn wait_for_task(&self, named: RawObject, to: &CallContext<'_>) -> Result<Message, UpstreamError> {
        let mut answered = BTreeSet::<String>::new();
        loop {
            let task = self.ask_about_task("tasks/get", &named, to).await?;
            match (task.text("status").unwrap_or_default().as_str(), task.get("result"), task.get("error")) {
                ("completed", Some(result), _) => return Ok(Message::with_result(result.to_owned())),
                ("failed", _, Some(error)) => {
                    let mut answer = Message::with_result(raw(&()));
                    answer.object.remove("result");
                    answer.object.set("error", error.to_owned());
                    return Ok(answer);
                }
                ("working" | "input_required", ..) => {}
                _ => {
                    return Err(UpstreamError::Refused {
                        code: code::CANCELLED,
                        message: "its task has ended without a result".to_owned(),
                    });
                }
            }
            // A task may show a question for a while after its answer.
            let mut questions = task.object("inputRequests").unwrap_or_default();
            let shown = questions.names().map(str::to_owned).collect();
            std::mem::replace(&mut answered, shown).iter().for_each(|name| questions.remove(name));
            if questions.names().next().is_some() {
                let responses = self.ask_all(&questions, to).await?;
                let update = named.clone().with("inputResponses", responses.to_raw());
                self.ask_about_task("tasks/update", &update, to).await?;
            }
            let (least, usual, longest) = POLL_MS;
            sleep(Duration::from_millis(
                task.sorted("pollIntervalMs").as_u64().unwrap_or(usual).clamp(least, longest),
            ))
            .await;
        }
    }
}
