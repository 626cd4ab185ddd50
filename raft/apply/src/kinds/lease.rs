//! The record kind of leases. `people/lease.rs` writes them.

use only1mcp_domain::limits;
use only1mcp_domain::model::{Lease, Permission};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::people::lease;
use crate::records::Kind;
use crate::validate::{Check, invalid};

impl Kind for Lease {
    /// Deleting a lease lifts a suspension.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_DEFAULTS;
    const GIVES_AUTHORITY: bool = true;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("principal", &self.principal).text("provider", &self.provider);
        object.text("status", self.status.name()).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is renewed by logins, and can only be deleted"))
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        lease::take_back(change, self, report)
    }
}
