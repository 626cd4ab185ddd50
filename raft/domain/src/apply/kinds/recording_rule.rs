//! Validation and event descriptions of recording rules.

use crate::apply::call_conditions::known_roles;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, description, ensure, list, one_of};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{CallPart, Permission, RecordingRule};
use crate::state::State;

impl Kind for RecordingRule {
    const NAME: &'static str = "recording_rule";
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (|_| limits::RECORDS_PER_TENANT_MAX, "recording rules in one tenant");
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
            texts([
                self.tenant.as_str(),
                self.id.as_str(),
                self.tools.as_str(),
                &self.only,
                &self.description,
            ]),
            texts(&self.except_tools),
            texts(&self.roles),
        ])
    }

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
