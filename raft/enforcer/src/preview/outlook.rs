//! The result of a preview.

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::RuleId;
use only1mcp_domain::ledger::{AccountKey, Limit, LimitId};
use only1mcp_domain::model::Measure;
use only1mcp_domain::time::TimestampMs;

use crate::call::NotAdmitted;

/// What a call would meet.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Outlook {
    /// What refuses it even in the best case, and with all approvals.
    pub refusal: Option<Obstacle>,
    /// Without a caller: a missing price or bound, or a failing checker, that stops only some callers.
    pub refusal_for_some: Option<Obstacle>,
    /// Without arguments: what refuses even a short one. Its detail is among the conditions.
    pub refusal_with_input: Option<Obstacle>,
    /// The rules that require an approval in any case.
    pub approvals: Vec<RuleId>,
    /// What its content, session and circumstances must meet.
    pub conditions: Vec<Note>,
    /// What applies to it, but does not refuse an ordinary call.
    pub notes: Vec<Note>,
    /// The limits that count it.
    pub limits: Vec<LimitUse>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Obstacle {
    pub reason: Reason,
    pub rule: Option<RuleId>,
    /// The limit that is exhausted, or that needs the missing price or bound.
    pub limit: Option<LimitUse>,
    /// As the caller would get it; may be empty.
    pub detail: String,
}

/// A limit in one period.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LimitUse {
    pub account: AccountKey,
    pub end: TimestampMs,
    pub limit: Limit,
    /// What is posted. Units: those of the limit's measure.
    pub used: i128,
    /// What the call takes of a hard limit at least; 0 if that is unknown.
    pub needed: i128,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Note {
    pub text: String,
    /// The rule behind it, if only those who may read rules should learn that.
    pub rule: Option<RuleId>,
}

impl Note {
    pub(super) fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), rule: None }
    }
}

impl Obstacle {
    /// `limits` are those that count the call.
    pub(super) fn new(why: NotAdmitted, limits: &[LimitUse]) -> Self {
        let is_cause = |one: &&LimitUse| match (&why.limit, one.limit.measure) {
            (Some((account, _)), _) => {
                one.account.limit == account.limit
                    && (one.account.subject.is_empty() || one.account == *account)
            }
            (None, Measure::Cost) => {
                one.limit.hard && matches!(why.reason, Reason::NoPrice | Reason::NoBound)
            }
            (None, Measure::Tokens) => one.limit.hard && why.reason == Reason::NoBound,
            (None, Measure::Calls) => false,
        };
        // Only a budget refuses a tool that has neither a price nor a metering.
        let causes = limits.iter().filter(is_cause);
        let limit = causes.min_by_key(|one| !matches!(one.account.limit, LimitId::Budget(_))).cloned();
        let rule = why.denial.and_then(|denial| denial.rule);
        Self { reason: why.reason, rule, limit, detail: why.detail.unwrap_or_default() }
    }
}
