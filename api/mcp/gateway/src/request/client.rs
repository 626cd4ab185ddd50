//! What the client of a call can do about waiting. It is looked at only when a call is parked.

use std::sync::Arc;

use only1mcp_domain::ids::RecordId;
use only1mcp_mcp_protocol::json::RawObject;
use only1mcp_mcp_protocol::modern::TASKS;
use only1mcp_mcp_protocol::{ClientCapabilities, Envelope, Method};
use only1mcp_pipeline::ArgumentChanges;

use super::Round;
use super::call::GatewayCall;

#[derive(Clone)]
pub(crate) enum Client {
    /// With the questions that can reach it.
    Session(ClientCapabilities),
    /// With what it brings back from the last round, if it has been asked to wait.
    Sessionless(Arc<Envelope>, Option<Round>),
    /// The gateway itself runs the call of the task that waited for this approval.
    Task(RecordId, Option<Arc<ArgumentChanges>>),
}

/// How a client is asked to wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WaitMode {
    Task,
    Page,
    Form,
    Error,
}

impl Client {
    pub(crate) fn round(&self) -> Option<&Round> {
        match self {
            Self::Sessionless(_, round) => round.as_ref(),
            Self::Session(_) | Self::Task(..) => None,
        }
    }

    pub(crate) fn is_task(&self) -> bool {
        matches!(self, Self::Task(..))
    }

    /// Returns how rules changed the arguments of a task before it waited.
    pub(crate) fn earlier_changes(&self) -> Option<&ArgumentChanges> {
        match self {
            Self::Task(_, changes) => changes.as_deref(),
            Self::Session(_) | Self::Sessionless(..) => None,
        }
    }
}

impl GatewayCall {
    /// A task comes first, because it outlasts connections and nodes.
    pub(crate) fn wait_mode(&self, has_page: bool) -> WaitMode {
        let (stated, takes_task) = match &self.client {
            Client::Session(capabilities) => (
                RawObject::of(&capabilities.stated()).unwrap_or_default(),
                self.target.params.object("task").is_some(),
            ),
            Client::Sessionless(envelope, _) => {
                let stated = RawObject::parse(envelope.capabilities.as_str()).unwrap_or_default();
                let has_tasks = stated.object("extensions").is_some_and(|all| all.object(TASKS).is_some());
                (stated, has_tasks)
            }
            Client::Task(..) => return WaitMode::Error,
        };
        if takes_task && self.target.method == Method::CallTool {
            return WaitMode::Task;
        }
        let Some(modes) = stated.object("elicitation") else { return WaitMode::Error };
        match (modes.source("url").is_some(), modes.source("form").is_some()) {
            (true, _) if has_page => WaitMode::Page,
            (true, false) => WaitMode::Error,
            // A client that names no mode has forms.
            (false, _) | (true, true) => WaitMode::Form,
        }
    }
}
