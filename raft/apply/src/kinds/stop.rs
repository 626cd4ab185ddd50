//! The record kind of stops. `stops.rs` writes them, and an administrator lifts one by deleting it.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, Stop};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, invalid};

impl Kind for Stop {
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    /// Lifting one can give any role.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_DEFAULTS;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).optional("principal", self.principal.as_ref());
        object.optional("role", self.role.as_ref()).text("created_by", &self.created_by).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is not written by hand: revoke a grant, or disable a record"))
    }
}
