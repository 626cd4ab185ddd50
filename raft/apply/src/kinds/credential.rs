//! The record kind of credentials. `people/proof.rs` writes them.

use only1mcp_domain::limits;
use only1mcp_domain::model::{Credential, Permission};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, invalid};

impl Kind for Credential {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_17::PEOPLE;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).texts("methods", &self.methods);
        object.flag("invited", !self.invitation.is_empty()).bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        self.check_unused(state)
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(
            Self::NAME,
            "is changed by its person, or by `ctl principal invite`, `unlock` and `reset`",
        ))
    }
}
