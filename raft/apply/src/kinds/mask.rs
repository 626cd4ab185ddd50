//! Validation and event descriptions of masks.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Mask, Permission};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::call_conditions::{known_roles, pointer};
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description, ensure, list_of};

impl Kind for Mask {
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::RELEASE_17;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("tools", self.tools.as_str())
            .texts("roles", &self.roles)
            .texts("except_roles", &self.except_roles)
            .texts("remove", &self.remove)
            .texts("mask", &self.mask)
            .texts("rows", &self.rows)
            .number("rows_max", self.rows_max)
            .number("bytes_max", self.bytes_max)
            .flag("check_schema", self.check_schema)
            .text("description", &self.description)
            .bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        known_roles(state, &self.tenant, "roles", &self.roles)?;
        known_roles(state, &self.tenant, "except_roles", &self.except_roles)?;
        for (field, pointers) in [("remove", &self.remove), ("mask", &self.mask), ("rows", &self.rows)] {
            list_of(field, pointers.len(), limits::MASK_POINTERS_MAX)?;
            pointers.iter().try_for_each(|one| pointer(field, one))?;
        }
        ensure(self.rows.is_empty() || self.rows_max > 0, "rows", "needs rows_max")?;
        let caps = self.rows_max > 0 || self.bytes_max > 0;
        let does_something = !self.remove.is_empty() || !self.mask.is_empty() || caps || self.check_schema;
        ensure(
            does_something,
            Self::NAME,
            "does nothing: give remove, mask, rows_max, bytes_max or check_schema",
        )?;
        description(&self.description)
    }
}
