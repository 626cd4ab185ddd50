//! Approvals as records, and how they are found. Their steps are in `approvals/`.

use only1mcp_domain::limits;
use only1mcp_domain::model::{Approval, ApprovalSubject, Permission};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::kinds::exposure;
use crate::records::Kind;
use crate::validate::{Check, invalid};

impl Kind for Approval {
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::RELEASE_17;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let digest = if let ApprovalSubject::Call { digest, .. } = &self.wanted {
            Some(digest.to_string())
        } else {
            None
        };
        Object::new()
            .text("id", &self.id)
            .text("principal", &self.principal)
            .text(self.wanted.kind(), self.recorded_name())
            .optional("argument_digest", digest)
            .optional("agent", self.agent.as_ref())
            .text("rule", &self.rule)
            .text("status", self.status.name())
            .number("for_ms", self.for_ms)
            .number("ends_at_ms", self.ends_at.0)
            .optional("grant", self.grant.as_ref())
            .some_texts("exposed_by", exposure::describe_calls(&self.exposed_by))
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is asked for and decided: see `ctl approval`"))
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "ends by itself, or by `ctl approval withdraw`"))
    }
}
