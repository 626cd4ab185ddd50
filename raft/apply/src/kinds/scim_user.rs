//! The record kind of SCIM users. `people/provision.rs` writes them.

use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, ScimUser};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, invalid};

impl Kind for ScimUser {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_17::PEOPLE;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new().text("id", &self.id).flag("active", self.active).bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        self.check_unused(state)
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "is changed at its provider"))
    }
}
