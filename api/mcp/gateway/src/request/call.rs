//! A call, with its client and the stream for its answer.

use std::sync::Arc;

use only1mcp_mcp_protocol::json::RequestId;
use only1mcp_mcp_protocol::{Target, Version};
use only1mcp_mcp_sessions::{EventLog, Flight, Session};
use only1mcp_pipeline::Call;
use tokio::sync::SetOnce;

use crate::ports::CallerInfo;
use crate::request::client::Client;

pub(crate) struct GatewayCall {
    pub(crate) caller: Arc<CallerInfo>,
    pub(crate) session: Option<Arc<Session>>,
    pub(crate) id: RequestId,
    pub(crate) target: Target,
    pub(crate) sink: Arc<EventLog>,
    pub(crate) flight: Flight,
    pub(crate) is_leaving: bool,
    /// Its client speaks 2026-07-28.
    pub(crate) is_sessionless: bool,
    /// The version to which the result is adapted.
    pub(crate) version: Version,
    pub(crate) client: Client,
    /// Gets the id of a task that the upstream has created, if the call goes on until it has the result.
    pub(crate) task_created: Option<Arc<SetOnce<String>>>,
}

impl GatewayCall {
    /// Describes the call to the pipeline.
    pub(crate) fn as_received(&self) -> Call<'_, '_> {
        let target = &self.target;
        Call {
            caller: &self.caller,
            kind: target.kind,
            item: &target.item,
            upstream: target.upstream.as_ref(),
            arguments: &target.arguments,
            argument_digest: target.argument_digest,
            tags: &target.tags,
            purpose: self.purpose(),
            model: None,
        }
    }

    /// Returns the purpose that the call states, or else its request; empty if neither does.
    pub(crate) fn purpose(&self) -> &str {
        self.target.purpose.as_deref().unwrap_or(&self.caller.purpose)
    }
}
