//! Gives the client its id of a task that the upstream has created.

use only1mcp_mcp_protocol::Method;
use only1mcp_mcp_protocol::json::{RawObject, SendState, string};
use only1mcp_mcp_sessions::{ChangeNote, SessionStore, Task};
use only1mcp_mcp_upstreams::{Connection, UpstreamError};
use only1mcp_pipeline::{CallHandle, Pipeline};

use crate::request::GatewayCall;

/// The largest arguments that an id holds.
const ARGUMENTS_BYTES_MAX: usize = 512;

impl GatewayCall {
    /// Returns the upstream's id if the result is a task.
    pub(super) fn created_task(&self, result: &RawObject) -> Option<String> {
        match self.target.method {
            Method::CallTool if self.is_sessionless => {
                result.text("taskId").filter(|_| result.sorted("resultType") == "task")
            }
            Method::CallTool => {
                self.target.params.source("task").and_then(|_| result.object("task")?.text("taskId"))
            }
            _ => None,
        }
    }

    /// Puts the client's id into the result that has created a task.
    pub(super) fn hand_out_task(
        &self,
        pipeline: &Pipeline,
        store: &SessionStore,
        admitted: &CallHandle,
        (connection, sent): (&Connection, &SendState),
        id: String,
        result: &mut RawObject,
    ) -> Result<(), UpstreamError> {
        let mut task = Task::of_upstream(&self.target.item, id, connection, sent);
        task.note = ChangeNote::of(self.client.earlier_changes(), admitted);
        let hints = self.sink.origins().passed_by(&task.item).input.hints;
        // A long id of the upstream leaves no space for arguments.
        let shown = [ARGUMENTS_BYTES_MAX, 0].into_iter().find_map(|bytes_max| {
            task.input = Some(pipeline.input_of(&self.as_received(), admitted, hints, bytes_max));
            if bytes_max == 0 {
                task.note = task.note.take().map(|_| ChangeNote::default());
            }
            store.show_task(&self.caller, self.session.as_ref(), &task)
        });
        let shown = shown.ok_or(UpstreamError::Protocol { why: "the id of its task is too long" })?;
        connection.keep_session(true);
        match result.object("task").filter(|_| !self.is_sessionless) {
            Some(inner) => result.set("task", inner.with("taskId", string(&shown)).to_raw()),
            None => result.set("taskId", string(&shown)),
        }
        Ok(())
    }
}
