//! Validation and event descriptions of tool labels.

use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, description, ensure, list};
use crate::audit::EventKind;
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{FlowLabels, Glob, KindGroup, KindInfo, Permission, ReplayImpact, ToolLabel};
use crate::state::State;

impl Kind for ToolLabel {
    const INFO: KindInfo = KindInfo::new("tool_label", "tool label")
        .summary("Which tools read untrusted content, read private data, or send outward.")
        .listed(KindGroup::Access, 60)
        .columns("labels tools except_tools exposure")
        .main("id labels tools except_tools exposure description")
        .on_delete("Keys that its tools have exposed stay exposed until that expires.")
        .impact(ReplayImpact::Scoped);
    const TITLE: &'static str = "tool label";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (limits::rules_per_tenant_max, "tool labels in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PROTECTION;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.description]),
            texts(self.tools.iter().chain(&self.except_tools).map(Glob::as_str)),
            texts(self.labels.names()),
        ])
    }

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
