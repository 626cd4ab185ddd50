//! The stored form of a statement: JSON text in an audit event. Fields are never removed or renamed.

use std::collections::BTreeMap;

use only1mcp_domain::audit::{AuditEvent, EventOutcome};
use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::model::STATEMENT_ACTION;
use only1mcp_domain::money::PicoUsd;
use only1mcp_totals::{BasisSums, Share};
use serde::{Deserialize, Serialize};

use crate::error::ChargebackError;
use crate::groups::StatementGroup;
use crate::terms::Terms;
use crate::usage::Usage;

/// Names the fields and the layout of the documents.
pub const STATEMENT_FORMAT: &str = "only1mcp-statement-1";

/// What one cost center is charged for one month. It names no person. Amounts are decimal text.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Statement {
    pub format: String,
    /// As `2026-11-0001`.
    pub number: String,
    /// Empty for unallocated costs.
    pub cost_center: String,
    pub terms: Terms,
    pub lines: Vec<Line>,
    /// Whether a correction is credited at another markup or exchange rate than those of `terms`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_earlier_terms: bool,
    /// The exact sum of its cost records.
    pub cost_usd: String,
    /// From here on: in the currency. The sum of the lines.
    pub subtotal: String,
    pub markup: String,
    pub total: String,
    /// The parts of `cost_usd`, if the terms show them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shares: Vec<StatementShare>,
    /// The costliest first. Empty if no caller was in a group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<StatementGroup>,
}

/// The part of a statement's cost that has one basis.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StatementShare {
    pub basis: String,
    pub calls: u64,
    pub cost_usd: String,
}

impl StatementShare {
    pub(crate) fn list(sums: &BasisSums) -> Vec<Self> {
        let of = |(basis, share): (CostBasis, Share)| Self {
            basis: basis.code().to_owned(),
            calls: share.calls(),
            cost_usd: share.cost.to_string(),
        };
        sums.iter().map(of).collect()
    }
}

/// Adds up the shares of several statements.
pub fn sum_shares<'a>(
    statements: impl IntoIterator<Item = &'a Statement>,
) -> Result<Vec<StatementShare>, ChargebackError> {
    let mut sums = BasisSums::default();
    for share in statements.into_iter().flat_map(|statement| &statement.shares) {
        let basis =
            CostBasis::parse(&share.basis).ok_or_else(|| ChargebackError::malformed("a basis is unknown"))?;
        let cost = PicoUsd::parse(&share.cost_usd).map_err(ChargebackError::malformed)?;
        sums.add(&BasisSums::only(basis, Share { cost, added: share.calls, withdrawn: 0 }))?;
    }
    Ok(StatementShare::list(&sums))
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LineKind {
    #[default]
    Usage,
    /// Posted without a call. The service is the kind of the cost records.
    Unattributed,
    Correction,
}

/// What a line is for. Lines are listed in this order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Item {
    #[serde(skip_serializing_if = "is_default")]
    pub kind: LineKind,
    /// Whether it stands for all items of its kind that have no line of their own.
    #[serde(skip_serializing_if = "is_default")]
    pub is_rest: bool,
    /// The month of the records that it corrects.
    #[serde(skip_serializing_if = "is_default")]
    pub corrects: String,
    #[serde(skip_serializing_if = "is_default")]
    pub project: String,
    /// The upstream.
    #[serde(skip_serializing_if = "is_default")]
    pub service: String,
    /// `PROVIDER/MODEL`.
    #[serde(skip_serializing_if = "is_default")]
    pub model: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Line {
    #[serde(flatten)]
    pub item: Item,
    #[serde(flatten)]
    pub usage: Usage,
    pub cost_usd: String,
    /// In the currency, before markup.
    pub amount: String,
    /// The parts of `cost_usd` by basis, if the terms show them. Empty if all of it is reported.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub basis_usd: BTreeMap<String, String>,
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Item {
    pub(crate) fn rest(kind: LineKind) -> Self {
        Self { kind, is_rest: true, ..Self::default() }
    }
}

impl Statement {
    pub fn parse(text: &str) -> Result<Self, ChargebackError> {
        let statement: Self = serde_json::from_str(text).map_err(ChargebackError::malformed)?;
        if statement.format == STATEMENT_FORMAT {
            return Ok(statement);
        }
        Err(ChargebackError::malformed(format!("its format {:?} needs a newer version", statement.format)))
    }

    /// Returns the text of the statement that the event issued, if it issued one.
    pub fn text_in(event: &AuditEvent) -> Option<&str> {
        let is_issue = event.action == STATEMENT_ACTION && event.outcome == EventOutcome::Success;
        event.after_state.as_deref().filter(|_| is_issue)
    }

    /// Whether nothing on it had a price, so that it has no total.
    pub fn is_unpriced(&self) -> bool {
        self.lines.iter().all(|line| line.usage.is_unpriced())
    }

    pub fn unpriced_calls(&self) -> u64 {
        self.lines.iter().fold(0, |sum, line| sum.saturating_add(line.usage.unpriced_calls))
    }

    /// Returns JSON text without control characters, which an event may not hold.
    pub(crate) fn to_text(&self) -> Result<String, ChargebackError> {
        let json = serde_json::to_string(self).map_err(ChargebackError::malformed)?;
        let mut text = String::with_capacity(json.len());
        for c in json.chars() {
            match c.is_control() {
                true => text.push_str(&format!("\\u{:04x}", u32::from(c))),
                false => text.push(c),
            }
        }
        Ok(text)
    }
}
