//! Waits for a task of 2025-11-25 within its call: for a client that knows no such tasks, or to check the result.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_mcp_protocol::json::{RawObject, SendState, code, string_of};
use parking_lot::Mutex;
use tokio_util::task::TaskTracker;

use crate::connection::state::Connection;
use crate::error::UpstreamError;
use crate::exchange::{Exchange, error_code, unless_done};
use crate::retry::Retry;

const UNIQUE_ID_BYTES_MIN: usize = 16;

/// Opens a new session for a task whose own is lost.
pub type Reconnect =
    Box<dyn Fn() -> BoxFuture<'static, Result<Arc<Connection>, UpstreamError>> + Send + Sync>;

/// Whether a task may be asked for in another session. After a restart, a short id may name the task of somebody else.
pub fn outlives_session(task_id: &str) -> bool {
    task_id.len() >= UNIQUE_ID_BYTES_MIN
}

impl Exchange {
    /// If the answer is a task, runs `on_task` with its id and waits for the task's result.
    pub(crate) fn through_task<F: Future<Output = ()> + Send>(
        mut self,
        (first, reconnect): (Arc<Connection>, Reconnect),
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
            let (id, current) = (string_of(id).unwrap_or_default(), Arc::new(Mutex::new(first.clone())));
            let done = unless_done(&tasks, {
                let (current, named, state) = (current.clone(), named.clone(), state.clone());
                async move {
                    let connection = current.lock().clone();
                    connection.request("tasks/cancel", &named, state).await.answer().await
                }
            });
            let may_move = outlives_session(&id) && first.instance.is_none();
            on_task(id).await;
            let attempt = || async {
                let mut connection = current.lock().clone();
                if may_move && connection.is_lost() {
                    connection = reconnect().await?;
                    *current.lock() = connection.clone();
                }
                let mut result = connection.request("tasks/result", &named, state.clone()).await;
                match result.relay_until_answer(&to).await {
                    Err(lost @ UpstreamError::SessionLost { .. }) if !may_move => Err(lost),
                    answer => answer.map_err(UpstreamError::of_poll),
                }
            };
            let get_result = || Retry::for_work(&first.config).run(&first.closed, &attempt);
            let mut result = get_result().await;
            // An internal error is the task's own if it comes again.
            if result.as_ref().is_ok_and(|answer| error_code(answer) == Some(code::UPSTREAM)) {
                result = get_result().await;
            }
            result.inspect(|_| done.send(()).unwrap_or_default())
        })
    }
}
