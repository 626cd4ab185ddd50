//! Chargeback: how a tenant's statements are made, and the months that it has closed.
//!
//! The statements themselves are audit events. The state only says where they are in the chain.

use crate::ids::{AuditIndex, RecordId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;

/// The action of an event whose state after the change is a statement.
pub const STATEMENT_ACTION: &str = "statement.issue";
/// The action of an event that holds a part of a closed month's template.
pub const TEMPLATE_ACTION: &str = "statement.template";

/// The terms of the months that a tenant closes from now on. Empty texts stand for the defaults.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StatementPolicy {
    pub tenant: TenantId,
    pub id: RecordId,
    pub zone: String,
    pub currency: String,
    /// Decimal text.
    pub markup_percent: String,
    pub title: String,
    pub issuer: String,
    pub note: String,
    pub template: String,
}

/// A month whose statements are issued, or are being issued. Amounts are decimal text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClosedMonth {
    pub tenant: TenantId,
    /// As `2026-11`.
    pub id: RecordId,
    /// The statements cover the cost records that were posted in this period. The end is exclusive.
    pub starts_at_ms: u64,
    pub ends_at_ms: u64,
    pub closed_at_ms: u64,
    pub currency: String,
    pub usd_per_unit: String,
    pub markup_percent: String,
    /// The exact sum of the period's cost records.
    pub cost_usd: String,
    /// The sum of the statements' totals, in `currency`.
    pub total: String,
    pub statements: u32,
    /// From here on: set by `apply`. The exact cost of the statements that are issued so far.
    pub issued_usd: String,
    /// For each entry that issued statements, the audit index of the first one and their number.
    pub part_starts: Vec<u64>,
    pub part_sizes: Vec<u32>,
    /// The number of events with the template. They precede the first statement.
    pub template_events: u32,
    /// Later corrections of its calls are on its statements, up to this audit index. 0 before release 36.
    pub corrections_through: u64,
}

/// Issues the next statements of a month. A month with more than fit into one entry needs several.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CloseMonth {
    pub month: ClosedMonth,
    /// The number of the month's statements that earlier entries have issued.
    pub issued_before: u32,
    /// Only in the first entry. Empty: the built-in one.
    pub template: String,
    pub statements: Vec<IssuedStatement>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IssuedStatement {
    /// Units: pico-USD.
    pub cost: i128,
    /// JSON text, which `apply` does not read.
    pub content: String,
}

impl ClosedMonth {
    pub fn issued(&self) -> u32 {
        self.part_sizes.iter().fold(0, |sum, size| sum.saturating_add(*size))
    }

    pub fn is_complete(&self) -> bool {
        self.issued() == self.statements
    }

    /// Returns the audit index of the statement at `position`, from 1, and how many statements follow one another from
    /// there on. `None` if it is not issued.
    pub fn locate(&self, position: u32) -> Option<(AuditIndex, u32)> {
        let mut offset = position.checked_sub(1)?;
        for (start, size) in self.part_starts.iter().zip(&self.part_sizes) {
            if offset < *size {
                return Some((AuditIndex(start.checked_add(offset.into())?), size - offset));
            }
            offset -= size;
        }
        None
    }

    /// Whether both describe the same closing, however far each has got.
    pub fn has_terms_of(&self, other: &Self) -> bool {
        let terms = |month: &Self| Self {
            issued_usd: String::new(),
            part_starts: Vec::new(),
            part_sizes: Vec::new(),
            template_events: 0,
            ..month.clone()
        };
        terms(self) == terms(other)
    }
}

/// Returns the number of the statement at `position` of a month, as `2026-11-0001`.
pub fn statement_number(month: &str, position: u32) -> String {
    format!("{month}-{position:04}")
}

impl State {
    pub fn statement_policy<'a>(&'a self, tenant: &'a TenantId) -> Option<&'a StatementPolicy> {
        of_tenant(&self.plain.statement_policies, tenant).next()
    }

    /// Returns the tenant's closed months, the oldest first.
    pub fn closed_months<'a>(&'a self, tenant: &'a TenantId) -> impl Iterator<Item = &'a ClosedMonth> {
        of_tenant(&self.plain.closed_months, tenant)
    }

    /// Whether the month lacks statements that can still be issued. They must be, before the next month is closed.
    pub fn is_closing(&self, month: &ClosedMonth) -> bool {
        !month.is_complete() && month.starts_at_ms >= self.costs_expired_before(&month.tenant).0
    }
}

/// The most that the start and the size of one part take in a row.
const PART_BYTES: usize = 16;

impl Record for ClosedMonth {
    const INFO: KindInfo = KindInfo::new("closed_month", "closed month")
        .summary("The months whose statements have been issued.")
        .listed(KindGroup::Costs, 80)
        .columns("total currency statements closed_at")
        .read_only("Closing a month creates its record, which never changes.")
        .page("statements")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (|_| limits::CLOSED_MONTHS_PER_TENANT_MAX, "closed months in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.currency, &self.usd_per_unit]),
            texts([&self.markup_percent, &self.cost_usd, &self.total, &self.issued_usd]),
            self.part_starts.len().saturating_mul(PART_BYTES),
        ])
    }
}

impl Record for StatementPolicy {
    const INFO: KindInfo = KindInfo::new("statement_policy", "statement policy")
        .summary("The currency, markup and layout of chargeback statements.")
        .listed(KindGroup::Costs, 70)
        .columns("zone currency markup_percent")
        .main("title zone currency markup_percent issuer note")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| 1, "statement policies in one tenant");

    fn size_bytes(&self) -> usize {
        let Self { tenant, id, zone, currency, markup_percent, title, issuer, note, template } = self;
        texts([tenant.as_str(), id.as_str(), zone, currency, markup_percent, title, issuer, note, template])
    }
}
