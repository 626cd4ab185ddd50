//! The types that enforcement exchanges about a call: receipts, refusals, usage, and recalled allowances.

use std::collections::BTreeMap;

use only1mcp_domain::activity::PromptSize;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{AuditIndex, CallId, DecisionId, Digest, NodeId, Revision};
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::model::{Measure, PeriodKind, SealMode};
use only1mcp_domain::price::{Amounts, Meter, ServiceMode};
use only1mcp_domain::time::TimestampMs;

/// Proof that a call was recorded, which travels with its answer in `_meta["only1mcp/receipt"]`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Receipt {
    pub call: CallId,
    pub node: NodeId,
    /// The cluster's epoch. A receipt of an earlier epoch may name an event that a restore has lost.
    pub epoch: u64,
    pub revision: Revision,
    pub mode: SealMode,
    /// Audit index and event hash; `None` while the record is only in this node's journal, where the receipt says
    /// `pending`.
    pub audit: Option<(AuditIndex, Digest)>,
}

impl Receipt {
    /// Appends the receipt as a JSON object. No value in it needs an escape, so no serializer is involved.
    pub fn push_json(&self, json: &mut String) {
        let mode = match self.mode {
            SealMode::Journaled => "journaled",
            SealMode::Sealed => "sealed",
            SealMode::BeforeDispatch => "before_dispatch",
            SealMode::Completion => "completion",
        };
        let mut digits = itoa::Buffer::new();
        json.extend([r#"{"call":""#, &self.call.to_hex(), r#"","node":"#, digits.format(self.node.0)]);
        json.extend([r#","epoch":"#, digits.format(self.epoch)]);
        json.extend([r#","revision":"#, digits.format(self.revision.0), r#","mode":""#, mode]);
        match self.audit {
            Some((index, hash)) => {
                json.extend([r#"","audit_index":"#, digits.format(index.0)]);
                json.extend([r#","event_hash":""#, &hash.to_hex(), r#"","state":"sealed"}"#]);
            }
            None => json.push_str(r#"","state":"pending"}"#),
        }
    }
}

/// A refusal that is already recorded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Refused {
    pub reason: Reason,
    pub decision: DecisionId,
    pub revision: Revision,
    /// One sentence for the caller: the cause and the remedy. Contains no secrets or internals.
    pub message: String,
    /// The exhausted limit, and when its next period begins.
    pub limit: Option<(AccountKey, TimestampMs)>,
}

impl Refused {
    /// Returns when to retry, if the exhausted limit is one per minute.
    pub fn rate_limit_ends_at(&self) -> Option<TimestampMs> {
        let (account, end) = self.limit.as_ref().filter(|_| self.reason == Reason::BudgetExceeded)?;
        (end.since_ms(account.start) <= PeriodKind::Minute.ms_max()).then_some(*end)
    }
}

/// What a call used, as far as that is known. An unknown amount costs what was held for it.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ReportedUsage {
    pub amounts: Amounts,
    /// The model that served the call, according to its answer.
    pub model: Option<String>,
    /// Whether token counts were derived from incomplete or contradictory numbers.
    pub estimated: bool,
    /// The service tier that a model provider reported.
    pub service: Option<Box<ServiceMode>>,
    /// The parts of `amounts`, if a model provider reported several iterations.
    pub iterations: Vec<Amounts>,
    /// Set if a model provider has counted a prompt that a later request may continue.
    pub prompt: Option<PromptSize>,
}

impl ReportedUsage {
    /// Returns the usage of a call that was not sent, or was rejected.
    pub fn nothing() -> Self {
        let amounts = Meter::ALL.into_iter().fold(Amounts::default(), |all, meter| all.with(meter, 0));
        Self { amounts, ..Self::default() }
    }
}

/// One member's answer to a recall.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeRecall {
    pub node: NodeId,
    /// `None` if the node was not reached, or did not answer in time.
    pub recalled: Option<Recalled>,
}

/// The allowances that a node returned on an operator's recall, once that is applied.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Recalled {
    /// Units: those of the measure.
    pub amounts: BTreeMap<Measure, i128>,
    pub accounts: u64,
    /// The node holds more allowances than one recall returns.
    pub more: bool,
}
