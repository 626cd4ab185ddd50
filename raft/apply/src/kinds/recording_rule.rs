//! Validation and event descriptions of recording rules, and what they ask of a call.

use only1mcp_domain::limits;
use only1mcp_domain::model::{CallPart, Permission, RecordingRule};
use only1mcp_domain::state::State;

use crate::call_conditions::known_roles;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description, ensure, list, one_of};

impl Kind for RecordingRule {
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::release_24::PROTECTION;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("tools", self.tools.as_str())
            .texts("except_tools", &self.except_tools)
            .texts("roles", &self.roles)
            .text("only", &self.only)
            .number("retention_ms", self.retention_ms)
            .number("bytes_max", self.bytes_max)
            .text("description", &self.description)
            .bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        list("except_tools", self.except_tools.len())?;
        known_roles(state, &self.tenant, "roles", &self.roles)?;
        one_of("only", &self.only, &CallPart::ALL.map(CallPart::name))?;
        let retentions = limits::RECORDING_RETENTION_MS_MIN..=limits::RECORDING_RETENTION_MS_MAX;
        ensure(
            self.retention_ms == 0 || retentions.contains(&self.retention_ms),
            "retention_ms",
            "is not between one minute and 3650 days",
        )?;
        ensure(self.bytes_max <= limits::RECORDING_BYTES_MAX, "bytes_max", "is more than 1048576")?;
        description(&self.description)
    }
}
