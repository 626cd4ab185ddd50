//! The caller as the actor of a write that can give rights.

use only1mcp_domain::command::Actor;
use only1mcp_domain::model::Permission;

use crate::call::AdminCall;
use crate::core::Core;
use crate::ports::View;

impl Core {
    /// Returns the actor with the conditions that its request meets. INVARIANT: P10
    pub(crate) fn actor_in_context(&self, call: &AdminCall, view: &View) -> Actor {
        let context = self.question(call, view, &call.identity.tenant, &Permission::GlobalAdmin).context;
        let caller = (&call.identity.tenant, &call.identity.principal);
        Actor { conditions_met: view.state.conditions_met(caller, &context), ..call.actor() }
    }
}
