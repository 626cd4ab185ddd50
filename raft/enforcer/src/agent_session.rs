//! Adds the agent session to the caller of a record.

use only1mcp_cluster::{CallFacts, CallerInfo};
use only1mcp_domain::activity::Caller;
use only1mcp_domain::agent_session;

use crate::enforcer::Enforcer;

impl Enforcer {
    /// The session is in its stored form from here on, so neither the journal nor a cost record has its free text.
    pub(crate) fn caller_in_session(&self, facts: &CallFacts<'_>) -> Caller {
        let CallerInfo { identity, tenant, agent_session: id, .. } = &*facts.caller;
        let mut caller = facts.caller.to_record();
        if agent_session::is_valid(id) {
            caller.agent_session =
                self.parts.personal.stored_session((&identity.tenant, &identity.principal), tenant, id);
        }
        caller
    }
}
