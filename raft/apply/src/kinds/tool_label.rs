//! Validation and event descriptions of tool labels.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::limits;
use only1mcp_domain::model::{FlowLabels, Glob, Permission, ToolLabel};
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description, ensure, list};

impl Kind for ToolLabel {
    const TITLE: &'static str = "tool label";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::release_24::PROTECTION;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .texts("tools", self.tools.iter().map(Glob::as_str))
            .some_texts("except_tools", self.except_tools.iter().map(Glob::as_str))
            .texts("labels", self.labels.names())
            .optional_number("exposure_ms", Some(self.exposure_ms).filter(|ms| *ms > 0))
            .text("description", &self.description)
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        ensure(!self.tools.is_empty(), "tools", "is empty: give patterns such as web__*")?;
        list("tools", self.tools.len())?;
        list("except_tools", self.except_tools.len())?;
        ensure(!self.labels.is_empty(), "labels", "is empty: give untrusted, private or outward")?;
        ensure(self.exposure_ms <= limits::EXPOSURE_MS_MAX, "exposure_ms", "is more than 30 days")?;
        let exposes = self.labels.meet(FlowLabels::SOURCES);
        ensure(exposes || self.exposure_ms == 0, "exposure_ms", "needs the label untrusted or private")?;
        description(&self.description)
    }
}
