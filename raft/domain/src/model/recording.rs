//! Rules that have the content of calls recorded. The content itself is never in the state or the log: a call's
//! admission only says what is to be recorded, so that a missing recording can be told from one that was never due.

use crate::ids::{PrincipalId, RecordId, RoleId, TenantId};
use crate::limits;
use crate::model::Glob;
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
}
