//! Rules that have the content of calls recorded. The content itself is never in the state or the log: a call's
//! admission only says what is to be recorded, so that a missing recording can be told from one that was never due.

use std::cell::OnceCell;

use crate::ids::{PrincipalId, RecordId, RoleId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{Glob, KindGroup, KindInfo, ReplayImpact};
use crate::query::holdings::Holdings;
use crate::records::references::{Reference, observed, to_roles};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;
use crate::time::TimestampMs;

/// What a completion lists as taken out if a stream was withheld after its start had left. That start is recorded.
pub const REST_OF_STREAM: &str = "rest_of_stream";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordingRule {
    pub tenant: TenantId,
    pub id: RecordId,
    pub tools: Glob,
    pub except_tools: Vec<Glob>,
    /// The roles whose members' calls are recorded, regardless of grant conditions. Empty: everybody.
    pub roles: Vec<RoleId>,
    /// The name of the one [`CallPart`] that is recorded. Empty: both.
    pub only: String,
    /// 0 for the default, as `bytes_max`.
    pub retention_ms: u64,
    pub bytes_max: u32,
    pub description: String,
}

/// A part of a call that can be recorded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CallPart {
    Arguments,
    /// The upstream's result or error.
    Result,
}

impl CallPart {
    pub const ALL: [Self; 2] = [Self::Arguments, Self::Result];

    /// The name in rules, in the API and in stored recordings.
    pub fn name(self) -> &'static str {
        match self {
            Self::Arguments => "arguments",
            Self::Result => "result",
        }
    }

    /// The detail of an admission's event that says until when this part is kept.
    pub fn detail(self) -> &'static str {
        match self {
            Self::Arguments => "arguments_recorded_until_ms",
            Self::Result => "result_recorded_until_ms",
        }
    }
}

/// How one part of a call is recorded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PartPlan {
    /// In log time.
    pub expires_at: TimestampMs,
    pub bytes_max: u32,
}

/// What is recorded of one call. It is fixed at admission, so a later change of the rules deletes nothing.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RecordingPlan {
    pub arguments: Option<PartPlan>,
    pub result: Option<PartPlan>,
}

impl RecordingPlan {
    pub fn of(&self, part: CallPart) -> Option<PartPlan> {
        match part {
            CallPart::Arguments => self.arguments,
            CallPart::Result => self.result,
        }
    }
}

impl RecordingRule {
    pub fn covers(&self, item: &str) -> bool {
        self.tools.restricts(item) && !self.except_tools.iter().any(|except| except.allows(item))
    }

    /// Returns `plan`, extended to what this rule asks for `part`.
    pub(crate) fn extend(
        &self,
        plan: Option<PartPlan>,
        part: CallPart,
        now: TimestampMs,
    ) -> Option<PartPlan> {
        if !self.only.is_empty() && self.only != part.name() {
            return plan;
        }
        let retention_ms =
            if self.retention_ms == 0 { limits::RECORDING_RETENTION_MS_DEFAULT } else { self.retention_ms };
        let bytes_max = if self.bytes_max == 0 { limits::RECORDING_BYTES_DEFAULT } else { self.bytes_max };
        let own = PartPlan { expires_at: now.plus_ms(retention_ms), bytes_max };
        let plan = plan.unwrap_or(own);
        Some(PartPlan {
            expires_at: plan.expires_at.max(own.expires_at),
            bytes_max: plan.bytes_max.max(own.bytes_max),
        })
    }
}

impl State {
    /// Whether a caller's recording that expires at `expires_at` is still kept. A legal hold keeps it beyond that.
    pub fn keeps_recording(&self, caller: &(TenantId, PrincipalId), expires_at: TimestampMs) -> bool {
        self.keeps_recording_at(self.log_time, caller, expires_at)
    }

    /// Whether the recording must stay on disk. After an unconfirmed jump that is longer than it can be read.
    pub fn stores_recording(&self, caller: &(TenantId, PrincipalId), expires_at: TimestampMs) -> bool {
        self.keeps_recording_at(self.horizon(), caller, expires_at)
    }

    fn keeps_recording_at(
        &self,
        now: TimestampMs,
        caller: &(TenantId, PrincipalId),
        expires_at: TimestampMs,
    ) -> bool {
        (now < expires_at && self.purge_of(&caller.0).is_none())
            || self.subjects.get(caller).is_some_and(|subject| !subject.hold.is_empty())
    }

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

impl Record for RecordingRule {
    const INFO: KindInfo = KindInfo::new("recording_rule", "recording rule")
        .summary("Records the arguments and results of some tools' calls.")
        .listed(KindGroup::Access, 120)
        .columns("tools only retention description")
        .main("id tools description only retention")
        .on_delete("Existing recordings are kept until they expire.")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::RECORDS_PER_TENANT_MAX, "recording rules in one tenant");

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

    fn references(&self) -> Vec<Reference> {
        observed(to_roles(&self.tenant, &self.roles))
    }
}
