//! Adds the agent session to the caller of a record.

use only1mcp_domain::activity::Caller;
use only1mcp_domain::{agent_session, limits};

use crate::call::CallFacts;
use crate::enforcer::Enforcer;

impl Enforcer {
    /// The session is in its stored form from here on, so neither the journal nor a cost record has its free text.
    pub(crate) fn caller_in_session(&self, facts: &CallFacts) -> Caller {
        let CallFacts { tenant, caller_tenant, principal, agent_session: id, .. } = facts;
        let mut caller = facts.caller();
        if agent_session::is_valid(id)
            && self.view().state.feature_level() >= limits::FEATURE_LEVEL_AGENT_SESSIONS
        {
            caller.agent_session = self.parts.personal.stored_session((caller_tenant, principal), tenant, id);
        }
        caller
    }
}
