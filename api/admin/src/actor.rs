//! The caller as the actor of a write that can give rights.

use only1mcp_domain::command::Actor;
use only1mcp_domain::limits;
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

    /// The same, as far as the feature level lets an entry carry it.
    pub(crate) fn actor_of_entry(&self, call: &AdminCall, view: &View) -> Actor {
        let is_supported = view.state.feature_level() >= limits::FEATURE_LEVEL_AUTHORITY;
        if is_supported { self.actor_in_context(call, view) } else { call.actor() }
    }
}
