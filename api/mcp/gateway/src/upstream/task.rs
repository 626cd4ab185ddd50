//! Waits for a task of 2025-11-25 within its call: for a client that knows no such tasks, or to check the result.

use std::sync::Arc;

use tokio::time::timeout;
use tokio_util::task::TaskTracker;

use crate::json::{RawObject, SendState, code, string_of};
use crate::upstream::http::NOTIFY_WITHIN;
use crate::upstream::session_check::error_code;
use crate::upstream::{Connection, Exchange, Retry};

/// Runs `cancel` if the returned sender is dropped unused.
pub(super) fn unless_done(
    tasks: &TaskTracker,
    cancel: impl Future<Output: Send> + Send + 'static,
) -> tokio::sync::oneshot::Sender<()> {
    let (done, awaited) = tokio::sync::oneshot::channel();
    tasks.spawn(async move {
        if awaited.await.is_err() {
            let _ = timeout(NOTIFY_WITHIN, cancel).await;
        }
    });
    done
}

impl Exchange {
    /// If the answer is a task, runs `on_task` with its id and waits for the task's result.
    pub(crate) fn through_task<F: Future<Output = ()> + Send>(
        mut self,
        connection: Arc<Connection>,
        tasks: TaskTracker,
        state: SendState,
        on_task: impl FnOnce(String) -> F + Send + 'static,
    ) -> Self {
        Self::of(|to| async move {
            let answer = self.relay_until_answer(&to).await?;
            let task = answer.object.inner("result").and_then(|result| result.object("task"));
            let Some(id) = task.as_ref().and_then(|task| task.get("taskId")) else { return Ok(answer) };
            state.started();
            let named = RawObject::default().with("taskId", id.to_owned());
            let done = unless_done(&tasks, {
                let (connection, named, state) = (connection.clone(), named.clone(), state.clone());
                async move { connection.request("tasks/cancel", &named, state).await.answer().await }
            });
            on_task(string_of(id).unwrap_or_default()).await;
            let attempt = || async {
                connection.request("tasks/result", &named, state.clone()).await.relay_until_answer(&to).await
            };
            let get_result = || Retry::for_work(&connection.config).run(&connection.closed, &attempt);
            let mut result = get_result().await;
            // An internal error is the task's own if it comes again.
            if result.as_ref().is_ok_and(|answer| error_code(answer) == Some(code::UPSTREAM)) {
                result = get_result().await;
            }
            result.inspect(|_| done.send(()).unwrap_or_default())
        })
    }
}
