//! The permit that an open MCP session holds of its tenant's `max_connections`. INVARIANT: P1

use std::sync::Arc;

use only1mcp_cluster::{CallFacts, Refused};
use only1mcp_domain::activity::{Hold, ItemKind};

use crate::enforcer::Enforcer;

/// An open session's permit, returned when dropped. It is empty if the tenant has no such limit.
pub struct SessionPermit {
    enforcer: Arc<Enforcer>,
    permits: Vec<Hold>,
}

impl Enforcer {
    /// Takes a permit for one more session of the tenant, and waits for it as calls do. Errors: a recorded refusal.
    pub async fn acquire_session_permit(
        self: &Arc<Self>,
        facts: &CallFacts<'_>,
    ) -> Result<SessionPermit, Refused> {
        if let Err(why) = self.check_disk() {
            return Err(self.refuse_admission(facts, ItemKind::Tool, "session", why).await);
        }
        match self.hold_session(&facts.caller.tenant).await {
            Ok(permits) => Ok(SessionPermit { enforcer: self.clone(), permits }),
            Err(why) => Err(self.refuse_admission(facts, ItemKind::Tool, "session", why).await),
        }
    }
}

impl Drop for SessionPermit {
    fn drop(&mut self) {
        if self.permits.is_empty() {
            return;
        }
        let returned = self
            .enforcer
            .local_allowances
            .return_permits(|| self.enforcer.parts.cluster.state(), &self.permits);
        returned.into_iter().for_each(|record| self.enforcer.intake.submit_required(record, true));
    }
}
