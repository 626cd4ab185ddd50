//! The port for the cluster-wide part of MCP sessions.

use futures_util::future::BoxFuture;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::McpSessionId;
use only1mcp_pipeline::ports::{CallerInfo, Refused};

/// The permit of an open session under its tenant's limit on sessions. Dropping it returns the permit.
pub type SessionPermit = Box<dyn Send + Sync>;

/// Authorizes, limits, records and closes MCP sessions across the cluster.
pub trait SessionControl: Send + Sync + 'static {
    /// Checks whether the caller may open or continue MCP sessions in `caller.tenant`. Records a refusal.
    fn check_session(&self, caller: &CallerInfo) -> Result<(), Refused>;

    /// Decides like [`Self::check_session`], but records nothing, because there is no request.
    fn evaluate_session(&self, caller: &CallerInfo) -> Result<(), Reason>;

    /// Checks that the caller is in its tenant's networks, before there is a call to decide. Records a refusal.
    fn check_network(&self, caller: &CallerInfo) -> Result<(), Refused>;

    /// Whether the session was closed on any node of the cluster.
    fn is_session_closed(&self, session: &McpSessionId) -> bool;

    /// Closes a session on all nodes by replicating its tombstone.
    fn close_session(&self, caller: CallerInfo, session: McpSessionId) -> BoxFuture<'_, Result<(), Refused>>;

    /// Takes a permit for one more session in `caller.tenant`, and waits for one as calls do.
    /// Errors: the tenant has as many open sessions over all nodes as it may.
    fn acquire_session_permit<'a>(
        &'a self,
        caller: &'a CallerInfo,
    ) -> BoxFuture<'a, Result<SessionPermit, Refused>>;

    /// Records that a session was opened (a login).
    fn session_opened(
        &self,
        caller: &CallerInfo,
        client_name: &str,
        client_version: &str,
        protocol_version: &str,
    );

    /// Returns the AEAD key of session tokens, which all nodes share.
    fn session_key(&self) -> Option<[u8; 32]>;
}
