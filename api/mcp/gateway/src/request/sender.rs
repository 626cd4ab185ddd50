//! The sender of a message, and the reply that it gets.

use std::sync::Arc;

use bytes::Bytes;
use http::StatusCode;
use only1mcp_domain::ids::McpSessionId;
use only1mcp_mcp_protocol::Version;
use only1mcp_mcp_protocol::json::RpcError;
use only1mcp_mcp_sessions::{EventReader, Session};

use crate::ports::CallerInfo;
use crate::request::client::Client;
use crate::request::running::Running;

/// The caller of a message and its session.
#[derive(Clone)]
pub(crate) struct Sender {
    pub(crate) caller: Arc<CallerInfo>,
    pub(crate) id: McpSessionId,
    /// Present if this node is the session's home and holds the session.
    pub(crate) session: Option<Arc<Session>>,
    /// The node is leaving, and no other takes its calls.
    pub(crate) is_leaving: bool,
    /// The client speaks 2026-07-28.
    pub(crate) is_sessionless: bool,
    /// The version to which lists and results are adapted.
    pub(crate) version: Version,
    pub(crate) client: Client,
}

pub(crate) enum Reply {
    /// There is no answer.
    Accepted,
    Now(Bytes),
    /// The answer of a running call, which writes it to this stream. If the reader is dropped early, the call may stop
    /// waiting for admission.
    Later(EventReader, Running),
    /// The message was refused. A message without an id is refused with an HTTP status.
    Refused(StatusCode, RpcError),
}
