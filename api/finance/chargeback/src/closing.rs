//! Prices a month's sums, and divides its statements into log entries.
//!
//! The month's total is rounded once, then divided among the statements, and each statement's share among its lines. So
//! every amount is within one minor unit of its exact value, and all of them add up.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{CloseMonth, ClosedMonth, IssuedStatement, statement_number};
use only1mcp_domain::money::PicoUsd;
use only1mcp_totals::BasisSums;

use crate::amounts::{MinorUnit, Rates, sum};
use crate::error::ChargebackError;
use crate::statement::{Item, Line, LineKind, STATEMENT_FORMAT, Statement, StatementShare};
use crate::tally::{ItemSums, Tally};
use crate::terms::Terms;
use crate::usage::Usage;

/// More lines than this never fit into an event.
const LINES_MAX: usize = 400;

/// All statements of a month, ordered by cost center. That of unallocated costs is the last.
pub struct Closing {
    pub month: ClosedMonth,
    pub statements: Vec<IssuedStatement>,
}

/// A line before rounding.
#[derive(Clone, Default)]
struct ExactLine {
    usage: Usage,
    cost: PicoUsd,
    amount: i128,
    shares: BasisSums,
}

impl ExactLine {
    fn basis_usd(&self) -> BTreeMap<String, String> {
        let costs = || self.shares.iter().filter(|(_, share)| share.cost != PicoUsd::ZERO);
        if costs().all(|(basis, _)| basis == CostBasis::Reported) {
            return BTreeMap::new();
        }
        costs().map(|(basis, share)| (basis.code().to_owned(), share.cost.to_string())).collect()
    }
}

/// A statement before rounding.
struct ExactStatement<'a> {
    cost_center: &'a str,
    /// The costliest first.
    lines: Vec<(&'a Item, ExactLine)>,
    cost: PicoUsd,
    subtotal: i128,
    markup: i128,
    has_earlier_terms: bool,
    shares: BasisSums,
}

impl Closing {
    /// `earlier`: the tenant's closed months.
    pub fn new(tally: &Tally, terms: &Terms, earlier: &[ClosedMonth]) -> Result<Self, ChargebackError> {
        let unit = MinorUnit::of(&terms.currency);
        let centers = tally.centers.iter().filter(|(_, items)| !is_moved_away(items, terms));
        let exact = centers.map(|(center, items)| price(center, items, terms, earlier));
        let mut exact = exact.collect::<Result<Vec<_>, _>>()?;
        exact.sort_by_key(|statement| statement.cost_center.is_empty());
        let subtotals = unit.round_together(&exact.iter().map(|one| one.subtotal).collect::<Vec<_>>())?;
        let markups = unit.round_together(&exact.iter().map(|one| one.markup).collect::<Vec<_>>())?;
        let mut statements = Vec::with_capacity(exact.len());
        for ((position, one), (subtotal, markup)) in (1..).zip(&exact).zip(subtotals.iter().zip(&markups)) {
            let statement = Statement {
                format: STATEMENT_FORMAT.to_owned(),
                number: statement_number(&terms.month, position),
                cost_center: one.cost_center.to_owned(),
                terms: terms.clone(),
                lines: Vec::new(),
                has_earlier_terms: one.has_earlier_terms,
                cost_usd: one.cost.to_string(),
                subtotal: unit.text(*subtotal),
                markup: unit.text(*markup),
                total: unit.text(sum([*subtotal, *markup])?),
                shares: StatementShare::list(&one.shares),
                groups: tally.groups.get(one.cost_center).cloned().unwrap_or_default(),
            };
            statements
                .push(IssuedStatement { cost: one.cost.0, content: fit(statement, one, *subtotal, unit)? });
        }
        let month = ClosedMonth {
            tenant: TenantId::new(&terms.tenant).map_err(ChargebackError::malformed)?,
            id: RecordId::new(&terms.month).map_err(ChargebackError::malformed)?,
            starts_at_ms: terms.starts_at_ms,
            ends_at_ms: terms.ends_at_ms,
            closed_at_ms: terms.issued_at_ms,
            currency: terms.currency.clone(),
            usd_per_unit: terms.usd_per_unit.clone(),
            markup_percent: terms.markup_percent.clone(),
            cost_usd: tally.cost.to_string(),
            total: unit.text(sum(subtotals.into_iter().chain(markups))?),
            statements: u32::try_from(statements.len()).map_err(|_| ChargebackError::TooManyCostCenters)?,
            issued_usd: String::new(),
            part_starts: Vec::new(),
            part_sizes: Vec::new(),
            template_events: 0,
            corrections_through: terms.corrections_through,
        };
        Ok(Self { month, statements })
    }

    /// Returns the command that issues as many statements after the first `issued_before` as fit into one entry.
    pub fn command(&self, issued_before: u32, template: &str) -> CloseMonth {
        let mut bytes = 0;
        let fits = |statement: &&IssuedStatement| {
            bytes += statement.content.len();
            bytes <= limits::STATEMENT_PART_BYTES_MAX
        };
        let statements: Vec<_> =
            self.statements.iter().skip(issued_before as usize).take_while(fits).cloned().collect();
        let template = if issued_before == 0 && !statements.is_empty() { template } else { "" };
        CloseMonth { month: self.month.clone(), issued_before, template: template.to_owned(), statements }
    }
}

/// Whether all calls of a cost center were reassigned, so that it needs no statement.
fn is_moved_away(items: &BTreeMap<Item, ItemSums>, terms: &Terms) -> bool {
    let is_left = |(item, sums): (&Item, &ItemSums)| match item.kind {
        LineKind::Usage => sums.usage != Usage::default(),
        LineKind::Unattributed | LineKind::Correction => item.corrects != terms.month,
    };
    terms.corrections_through > 0
        && !items.iter().any(is_left)
        && sum(items.values().map(|sums| sums.cost.0)) == Ok(0)
}

fn price<'a>(
    cost_center: &'a str,
    items: &'a BTreeMap<Item, ItemSums>,
    terms: &Terms,
    earlier: &[ClosedMonth],
) -> Result<ExactStatement<'a>, ChargebackError> {
    let own = Rates::parse(&terms.usd_per_unit, &terms.markup_percent)?;
    let (lines, cost, subtotal, markup, has_earlier_terms, shares) = Default::default();
    let mut statement =
        ExactStatement { cost_center, lines, cost, subtotal, markup, has_earlier_terms, shares };
    for (item, ItemSums { usage, cost, shares, own: unconverted, .. }) in
        items.iter().filter(|(_, sums)| !sums.is_empty())
    {
        // A correction gives back what was charged, whatever the rates are now.
        let charged_in = earlier
            .iter()
            .find(|month| month.id.as_str() == item.corrects && month.currency == terms.currency);
        let rates =
            charged_in.map_or(Ok(own), |month| Rates::parse(&month.usd_per_unit, &month.markup_percent))?;
        let (amount, markup) = rates.apply(*cost, *unconverted)?;
        statement
            .lines
            .push((item, ExactLine { usage: usage.clone(), cost: *cost, amount, shares: *shares }));
        statement.shares.add(shares)?;
        statement.cost = statement.cost.checked_add(*cost)?;
        statement.subtotal = sum([statement.subtotal, amount])?;
        statement.markup = sum([statement.markup, markup])?;
        statement.has_earlier_terms |= rates != own;
    }
    statement.lines.sort_by_key(|(_, line)| Reverse((line.cost.0.unsigned_abs(), line.usage.calls)));
    Ok(statement)
}

/// Returns the statement's text with as many of the costliest lines as fit into an event, and the others summed up.
fn fit(
    mut statement: Statement,
    exact: &ExactStatement<'_>,
    subtotal: i128,
    unit: MinorUnit,
) -> Result<String, ChargebackError> {
    let mut kept = exact.lines.len().min(LINES_MAX);
    loop {
        let mut lines: BTreeMap<Item, ExactLine> = BTreeMap::new();
        for (rank, (item, line)) in exact.lines.iter().enumerate() {
            let item = if rank < kept && !item.is_rest { (*item).clone() } else { Item::rest(item.kind) };
            let merged = lines.entry(item).or_default();
            merged.usage.add(line.usage.clone());
            merged.shares.add(&line.shares)?;
            merged.cost = merged.cost.checked_add(line.cost)?;
            merged.amount = sum([merged.amount, line.amount])?;
        }
        let amounts =
            unit.apportion(&lines.values().map(|line| line.amount).collect::<Vec<_>>(), subtotal)?;
        let rounded = |((item, line), amount): ((Item, ExactLine), i128)| Line {
            item,
            basis_usd: line.basis_usd(),
            usage: line.usage,
            cost_usd: line.cost.to_string(),
            amount: unit.text(amount),
        };
        statement.lines = lines.into_iter().zip(amounts).map(rounded).collect();
        let text = statement.to_text()?;
        if text.len() <= limits::EVENT_STATE_BYTES_MAX || kept == 0 {
            return Ok(text);
        }
        kept = kept * limits::EVENT_STATE_BYTES_MAX / text.len();
    }
}
