//! The cost record that `apply` writes. INVARIANT: P1 (the records of an account add up to what is posted on it)

use crate::cost::Cost;
use crate::ids::{AuditIndex, CallId, NodeId, TenantId};
use crate::ledger::{AccountKey, ForfeitReason};
use crate::model::Measure;
use crate::money::{Overflow, PicoUsd};
use crate::time::TimestampMs;

/// Why an amount was posted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum CostKind {
    Call,
    /// It was lent to a node that restarted with an incomplete journal.
    UnattributedRestart,
    NodeRemoved,
    ForceClosed,
    /// Changes what an earlier record posted.
    Correction,
}

impl CostKind {
    pub const ALL: [Self; 5] =
        [Self::Call, Self::UnattributedRestart, Self::NodeRemoved, Self::ForceClosed, Self::Correction];

    pub fn text(self) -> &'static str {
        match self {
            Self::Call => "call",
            Self::UnattributedRestart => ForfeitReason::UnattributedRestart.text(),
            Self::NodeRemoved => ForfeitReason::NodeRemoved.text(),
            Self::ForceClosed => ForfeitReason::ForceClosed.text(),
            Self::Correction => "correction",
        }
    }

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.text() == text)
    }
}

impl From<ForfeitReason> for CostKind {
    fn from(reason: ForfeitReason) -> Self {
        match reason {
            ForfeitReason::UnattributedRestart => Self::UnattributedRestart,
            ForfeitReason::NodeRemoved => Self::NodeRemoved,
            ForfeitReason::ForceClosed => Self::ForceClosed,
        }
    }
}

/// The place of a cost record among those of its tenant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CostPosition {
    pub at: TimestampMs,
    pub index: AuditIndex,
    pub part: u32,
}

impl CostPosition {
    pub fn of(record: &CostRecord) -> Self {
        Self { at: record.log_time, index: record.audit_index, part: record.part }
    }

    /// Returns the next possible place.
    pub fn following(self) -> Self {
        match self.part.checked_add(1) {
            Some(part) => Self { part, ..self },
            None => Self { index: AuditIndex(self.index.0.saturating_add(1)), part: 0, ..self },
        }
    }
}

/// The amount that was posted on one account; negative in a correction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CostCharge {
    pub account: AccountKey,
    /// `None` if the limit was deleted when the amount was posted.
    pub measure: Option<Measure>,
    /// Units: those of the measure.
    pub amount: i128,
}

/// A cost record. The records of a tenant are ordered by time, and kept until their retention ends.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CostRecord {
    /// The tenant that pays.
    pub tenant: TenantId,
    /// The log time of the entry that posted it. It ascends with `audit_index`.
    pub log_time: TimestampMs,
    /// The event that caused it: a call's completion, a node's restart, or an operator's command.
    pub audit_index: AuditIndex,
    /// The number of the record among several of one event, from 0.
    pub part: u32,
    pub kind: CostKind,
    pub node: NodeId,
    pub call: Option<CallId>,
    /// By the clock of the node that ran the call.
    pub observed_at: TimestampMs,
    /// The cost with its lines, for calls that had a price.
    pub cost: Option<Box<Cost>>,
    /// The amounts that were posted on accounts of money and tokens.
    pub charges: Vec<CostCharge>,
    /// The record that is corrected.
    pub corrects: Option<CostPosition>,
    /// What a correction changes. Without it, a correction refunds its charges.
    pub adjustment: Option<Box<super::Adjustment>>,
}

impl CostRecord {
    /// Returns what a call cost, or what a correction refunds, as a negative amount. For a record without a call it is the
    /// largest charge, because each account was charged for the same calls.
    pub fn amount(&self) -> Result<PicoUsd, Overflow> {
        let charges = || self.usd_charges().map(|charge| charge.amount);
        let amount = match self.kind {
            CostKind::Call => return self.cost.as_ref().map_or(Ok(PicoUsd::ZERO), |cost| cost.total()),
            CostKind::Correction => {
                self.adjustment.as_ref().map(|of| of.amount.0).or_else(|| charges().min())
            }
            CostKind::UnattributedRestart | CostKind::NodeRemoved | CostKind::ForceClosed => charges().max(),
        };
        Ok(PicoUsd(amount.unwrap_or_default()))
    }

    /// Returns the record's charges that are in USD.
    pub fn usd_charges(&self) -> impl Iterator<Item = &CostCharge> {
        self.charges.iter().filter(|charge| charge.measure == Some(Measure::Cost))
    }
}
