//! Implements the gateway's port for the cluster-wide part of MCP sessions.

use futures_util::future::BoxFuture;
use only1mcp_cluster::CallFacts;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::command::{Command, Entry, Via};
use only1mcp_domain::decide::{Action, Context, Reason, Request};
use only1mcp_domain::ids::{CommandId, Digest, McpSessionId};
use only1mcp_domain::limits;
use only1mcp_domain::model::Permission;
use only1mcp_domain::standing::{CallerId, check_tenant};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::SystemZones;
use only1mcp_gateway::ports::{CallerInfo, Identity, Refused, SessionControl, SessionPermit};
use tokio::time::Instant;

use super::{GatewayPort, PROPOSAL_DEADLINE, actor};

impl SessionControl for GatewayPort {
    fn check_session(&self, caller: &CallerInfo) -> Result<(), Refused> {
        let refuse =
            |reason| self.enforcer.refuse(&CallFacts::of(caller), ItemKind::Tool, "session", reason, None);
        self.evaluate_session(caller).map_err(refuse)
    }

    /// A session stays open while its principal, key and tenant are valid. Each call in it is decided on its own.
    fn evaluate_session(&self, caller: &CallerInfo) -> Result<(), Reason> {
        let view = self.enforcer.view();
        let identity = &caller.identity;
        let Identity { tenant, principal, key, .. } = identity;
        view.policy.check_caller(CallerId { tenant, principal, key: key.as_ref() }, view.now())?;
        if *tenant != caller.tenant && !tenant.is_system() {
            return Err(Reason::CrossTenant);
        }
        check_tenant(view.policy.is_active(&caller.tenant))?;
        self.enforcer.serves(&caller.tenant)
    }

    fn check_network(&self, caller: &CallerInfo) -> Result<(), Refused> {
        let (view, Identity { tenant, principal, .. }) = (self.enforcer.view(), &caller.identity);
        let context = Context {
            now: view.now(),
            ip: caller.ip,
            mfa: true,
            project: caller.project.as_ref(),
            server: None,
            zones: &SystemZones,
            call: Default::default(),
        };
        let action = Action::Administer(&Permission::GlobalRead);
        let question = Request { tenant, caller_tenant: tenant, principal, key: None, action, context };
        match view.policy.may_ask(&question, &[]) {
            Err(reason @ Reason::IpNotAllowed) => {
                Err(self.enforcer.refuse(&CallFacts::of(caller), ItemKind::Tool, "session", reason, None))
            }
            _ => Ok(()),
        }
    }

    fn is_session_closed(&self, session: &McpSessionId) -> bool {
        self.enforcer.view().state.closed_sessions.contains_key(session)
    }

    fn close_session(&self, caller: CallerInfo, session: McpSessionId) -> BoxFuture<'_, Result<(), Refused>> {
        Box::pin(async move {
            let now = self.enforcer.now();
            let mut entry = Entry {
                actor: actor(&caller, Via::ApiKey),
                command_id: Some(CommandId(session.0)),
                request_digest: Digest([2; 32]),
                observed_at: now,
                command: Command::CloseMcpSession {
                    tenant: caller.identity.tenant.clone(),
                    session,
                    expires_at: TimestampMs(now.0.saturating_add(limits::TOMBSTONE_AGE_MS)),
                },
                signature: None,
                origin: None,
            };
            let deadline = Instant::now() + PROPOSAL_DEADLINE;
            if self.personal.seal_entry(&mut entry).await.is_err() {
                (entry.actor.ip, entry.actor.user_agent) = (None, String::new());
            }
            match self.cluster.propose(entry, deadline).await {
                Ok(Ok(_)) => Ok(()),
                Ok(Err(_)) | Err(_) => {
                    let reason = Reason::AuditUnavailable;
                    Err(self.enforcer.refuse(
                        &CallFacts::of(&caller),
                        ItemKind::Tool,
                        "session",
                        reason,
                        None,
                    ))
                }
            }
        })
    }

    fn acquire_session_permit<'a>(
        &'a self,
        caller: &'a CallerInfo,
    ) -> BoxFuture<'a, Result<SessionPermit, Refused>> {
        Box::pin(async move {
            let permit = self.enforcer.acquire_session_permit(&CallFacts::of(caller)).await?;
            let permit: SessionPermit = Box::new(permit);
            Ok(permit)
        })
    }

    fn session_opened(
        &self,
        caller: &CallerInfo,
        client_name: &str,
        client_version: &str,
        protocol_version: &str,
    ) {
        self.enforcer.session_opened(&CallFacts::of(caller), client_name, client_version, protocol_version);
    }

    fn session_key(&self) -> Option<[u8; 32]> {
        self.enforcer.view().state.cluster.as_ref().map(|cluster| cluster.session_key.0)
    }
}
