//! Validation and event descriptions of recording rules, and what they ask of a call.

use std::cell::OnceCell;

use crate::apply::call_conditions::known_roles;
use crate::apply::holdings::Holdings;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, description, ensure, list, one_of};
use crate::ids::{PrincipalId, RecordId, RoleId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{CallPart, KindGroup, KindInfo, Permission, RecordingPlan, RecordingRule, ReplayImpact};
use crate::state::State;
use crate::time::TimestampMs;

impl Kind for RecordingRule {
    const INFO: KindInfo = KindInfo::new("recording_rule", "recording rule")
        .summary("Records the arguments and results of some tools' calls.")
        .listed(KindGroup::Access, 120)
        .columns("tools only retention description")
        .main("id tools description only retention")
        .on_delete("Existing recordings are kept until they expire.")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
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

impl State {
    /// Returns what is recorded of a call of `item` in `tenant`; `None` if nothing is. Each part gets the longest
    /// retention and the largest size of the rules that record it. Operators hold no role of the tenant, so a rule's
    /// roles do not exempt them.
    pub fn recording_plan(
        &self,
        tenant: &TenantId,
        (caller_tenant, principal): (&TenantId, &PrincipalId),
        item: &str,
        now: impl Fn() -> TimestampMs,
    ) -> Option<RecordingPlan> {
        if self.plain.recording_rules.is_empty() {
            return None;
        }
        let held = OnceCell::new();
        let is_member = |role: &RoleId| {
            held.get_or_init(|| Holdings::roles(self, tenant, principal, now())).contains(role)
        };
        let mut found: Option<(RecordingPlan, TimestampMs)> = None;
        for rule in of_tenant(&self.plain.recording_rules, tenant).filter(|rule| rule.covers(item)) {
            if rule.roles.is_empty() || caller_tenant != tenant || rule.roles.iter().any(is_member) {
                let (plan, at) = found.get_or_insert_with(|| (RecordingPlan::default(), now()));
                plan.arguments = rule.extend(plan.arguments, CallPart::Arguments, *at);
                plan.result = rule.extend(plan.result, CallPart::Result, *at);
            }
        }
        found.map(|(plan, _)| plan)
    }
}
