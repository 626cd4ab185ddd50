//! Adds up a month's cost records by cost center and item, in bounded memory.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::cost::{CostKind, CostRecord};
use only1mcp_domain::limits;
use only1mcp_domain::model::ClosedMonth;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{
    BasisSums, Billed, CallGroup, CostHistory, Dimension, Posting, Query, Source, rest_of_days,
};

use crate::amounts::OwnCurrency;
use crate::error::ChargebackError;
use crate::groups::StatementGroup;
use crate::month::Month;
use crate::previews::{PreviewCache, PreviewKey};
use crate::statement::{Item, LineKind};
use crate::terms::Terms;
use crate::usage::{Progress, Reading, Usage, each_billed};
use crate::waiver::{AuditSource, is_waived};

#[derive(Clone, Default)]
pub(crate) struct ItemSums {
    pub(crate) usage: Usage,
    pub(crate) cost: PicoUsd,
    /// Empty unless the terms show them.
    pub(crate) shares: BasisSums,
    pub(crate) own: OwnCurrency,
    has_moves: bool,
}

impl ItemSums {
    /// Whether all its calls were reassigned.
    pub(crate) fn is_empty(&self) -> bool {
        self.has_moves && self.cost == PicoUsd::ZERO && self.usage == Usage::default()
    }
}

/// The exact sums of a month.
#[derive(Clone, Default)]
pub struct Tally {
    pub(crate) centers: BTreeMap<String, BTreeMap<Item, ItemSums>>,
    pub(crate) cost: PicoUsd,
    /// The sum of the month's records that are not on its statements.
    pub(crate) waived: PicoUsd,
    pub(crate) items: usize,
    /// By cost center. See [`Self::add_groups`].
    pub(crate) groups: BTreeMap<String, Vec<StatementGroup>>,
}

impl Tally {
    /// Reads the records of the month. `earlier`: the tenant's closed months.
    /// Errors: `LedgerMismatch` unless the sum is the one that cost reports show.
    pub async fn read<S: Source<Error: From<ChargebackError>>>(
        history: &CostHistory<'_, S>,
        audit: &impl AuditSource<Error = S::Error>,
        terms: &Terms,
        earlier: &[ClosedMonth],
        progress: Progress<'_>,
    ) -> Result<Arc<Self>, S::Error> {
        let (mut tally, (from, to)) = (Arc::new(Self::default()), terms.period());
        Self::add_period(&mut tally, history, audit, terms, (from, to, Reading::Records), earlier, progress)
            .await?;
        tally.check_total(history, terms).await?;
        Self::add_later_corrections(&mut tally, history, audit, terms, earlier).await?;
        Ok(tally)
    }

    /// Returns the same as [`Self::read`], but uses totals, and continues the month's previous preview in `cache`.
    pub async fn preview<S: Source<Error: From<ChargebackError>>>(
        history: &CostHistory<'_, S>,
        audit: &impl AuditSource<Error = S::Error>,
        terms: &Terms,
        earlier: &[ClosedMonth],
        progress: Progress<'_>,
        cache: &PreviewCache,
    ) -> Result<Arc<Self>, S::Error> {
        let (from, to) = terms.period();
        let ended = history.now().min(to).max(from);
        let key = PreviewKey::new(terms, earlier, history.expired_since(TimestampMs(0)));
        let (mut tally, at, reading) = match cache.find(&key, ended) {
            Some((tally, at, newest)) if history.is_worth_continuing(at, newest, ended) => {
                (tally, at, Reading::Continued)
            }
            _ => (Arc::default(), from, Reading::Totals),
        };
        Self::add_period(&mut tally, history, audit, terms, (at, ended, reading), earlier, progress).await?;
        let ended_sums = tally.clone();
        // More records may still be posted at the current log time, so these are not cached.
        Self::add_period(&mut tally, history, audit, terms, (ended, to, Reading::Records), earlier, progress)
            .await?;
        tally.check_total(history, terms).await?;
        cache.keep(key, ended, history.newest(), ended_sums);
        Self::add_later_corrections(&mut tally, history, audit, terms, earlier).await?;
        Ok(tally)
    }

    async fn add_later_corrections<S: Source<Error: From<ChargebackError>>>(
        tally: &mut Arc<Self>,
        history: &CostHistory<'_, S>,
        audit: &impl AuditSource<Error = S::Error>,
        terms: &Terms,
        earlier: &[ClosedMonth],
    ) -> Result<(), S::Error> {
        let (from, to) = terms.period();
        if terms.corrections_through == 0 {
            return Ok(());
        }
        let days = Box::pin(history.correction_days(from..to, to)).await?;
        for (start, end) in rest_of_days(&days, to) {
            let period = (start, end, Reading::Totals);
            Box::pin(Self::add_period(tally, history, audit, terms, period, earlier, &|_| ())).await?;
        }
        Ok(())
    }

    /// Adds the records of a part of the month. Shared sums are copied only if there are any.
    async fn add_period<S: Source<Error: From<ChargebackError>>>(
        tally: &mut Arc<Self>,
        history: &CostHistory<'_, S>,
        audit: &impl AuditSource<Error = S::Error>,
        terms: &Terms,
        period: (TimestampMs, TimestampMs, Reading),
        earlier: &[ClosedMonth],
        progress: Progress<'_>,
    ) -> Result<(), S::Error> {
        let corrected_month = |record: &CostRecord| {
            record.corrects.map_or(Ok(String::new()), |position| month_of(position.at, terms, earlier))
        };
        // These are few: each stems from a node's failure or an operator's command.
        let mut without_call = Vec::new();
        let is_later = period.0.0 >= terms.ends_at_ms;
        each_billed(history, period, progress, |billed, amount| {
            let posting = match billed {
                Billed::Calls(_) if is_later => return Ok(()),
                Billed::Calls(group) => return Arc::make_mut(tally).add_calls(group, terms),
                Billed::Record(posting) => posting,
            };
            let (record, cost) = (posting.record, posting.call());
            if !is_billed_in(posting, terms, earlier) {
                if !is_later {
                    Arc::make_mut(tally).waived = tally.waived.checked_add(amount)?;
                }
                return Ok(());
            }
            if !terms.shows_basis && record.kind != CostKind::Call && amount == PicoUsd::ZERO {
                return Ok(());
            }
            if terms.waives_recovery && record.kind != CostKind::Call && cost.is_none() {
                without_call.push((record.clone(), posting.original.cloned(), amount));
                return Ok(());
            }
            Arc::make_mut(tally).add(posting, terms, amount, corrected_month(record)?)
        })
        .await?;
        for (record, original, amount) in without_call {
            let tally = Arc::make_mut(tally);
            if is_waived(audit, &record, earlier).await? {
                tally.waived = tally.waived.checked_add(amount).map_err(ChargebackError::from)?;
            } else {
                let posting = Posting { record: &record, original: original.as_ref() };
                tally.add(posting, terms, amount, corrected_month(&record)?)?;
            }
        }
        Ok(())
    }

    async fn check_total<S: Source<Error: From<ChargebackError>>>(
        &self,
        history: &CostHistory<'_, S>,
        terms: &Terms,
    ) -> Result<(), S::Error> {
        let (from, to) = terms.period();
        let report = history.report(&Query { from, to, by: Dimension::None, limit: None }).await?;
        let totals = report.groups.list(1, true)?.total.cost;
        let records = self.cost.checked_add(self.waived).map_err(ChargebackError::from)?;
        if totals != records {
            return Err(ChargebackError::LedgerMismatch { records, totals }.into());
        }
        Ok(())
    }

    fn add(
        &mut self,
        posting: Posting<'_>,
        terms: &Terms,
        amount: PicoUsd,
        corrects: String,
    ) -> Result<(), ChargebackError> {
        let (record, cost) = (posting.record, posting.call());
        let is_of_this_month = corrects == terms.month;
        let of_call = |kind, corrects| Item {
            kind,
            is_rest: false,
            corrects,
            project: cost.and_then(|cost| cost.project.as_ref()).map(ToString::to_string).unwrap_or_default(),
            service: cost.map(|cost| cost.upstream.to_string()).unwrap_or_default(),
            model: cost
                .filter(|cost| !cost.model.is_empty())
                .map(|cost| format!("{}/{}", cost.provider, cost.model))
                .unwrap_or_default(),
        };
        let is_move = is_of_this_month && posting.is_move();
        let (item, usage) = match record.kind {
            CostKind::Correction if is_move => (of_call(LineKind::Usage, String::new()), Usage::default()),
            CostKind::Call if terms.shows_basis => (
                of_call(LineKind::Usage, corrects),
                Usage::with_basis(cost, posting.basis(), terms.counts_estimates),
            ),
            CostKind::Call => (of_call(LineKind::Usage, corrects), Usage::of_call(cost)),
            CostKind::Correction => {
                // A call that is charged again was counted when it was taken back.
                let calls = u64::from(posting.calls() <= 0 && cost.is_none_or(|cost| !cost.delivered));
                (of_call(LineKind::Correction, corrects), Usage { calls, ..Usage::default() })
            }
            CostKind::UnattributedRestart | CostKind::NodeRemoved | CostKind::ForceClosed => {
                let service = record.kind.text().to_owned();
                (Item { kind: LineKind::Unattributed, service, ..Item::default() }, Usage::default())
            }
        };
        let center = cost.map_or("", |cost| &cost.cost_center);
        let shares = BasisSums::of(posting, amount, terms.period().0);
        let own = OwnCurrency::of(&posting.parts(), &terms.currency)?;
        let items = self.add_to_item(
            center,
            item,
            ItemSums { usage, cost: amount, shares, own, has_moves: is_move },
            terms,
        )?;
        if terms.shows_basis && is_of_this_month {
            let charged = of_call(LineKind::Usage, String::new());
            let charged = if items.contains_key(&charged) { charged } else { Item::rest(LineKind::Usage) };
            items
                .entry(charged)
                .and_modify(|sums| sums.usage.correct(posting, terms.counts_estimates, is_move));
        }
        Ok(())
    }

    fn add_calls(&mut self, group: &CallGroup<'_>, terms: &Terms) -> Result<(), ChargebackError> {
        let [project, service, model] = [group.project, group.upstream, group.model].map(str::to_owned);
        let item = Item { kind: LineKind::Usage, project, service, model, ..Item::default() };
        let sums = ItemSums {
            usage: Usage::of_group(group, terms),
            cost: group.sums.cost,
            shares: group.sums.shares,
            ..ItemSums::default()
        };
        self.add_to_item(group.cost_center, item, sums, terms).map(|_| ())
    }

    /// Returns the items of the cost center.
    fn add_to_item(
        &mut self,
        center: &str,
        mut item: Item,
        added: ItemSums,
        terms: &Terms,
    ) -> Result<&mut BTreeMap<Item, ItemSums>, ChargebackError> {
        if self.centers.len() >= limits::STATEMENTS_PER_MONTH_MAX && !self.centers.contains_key(center) {
            return Err(ChargebackError::TooManyCostCenters);
        }
        let items = self.centers.entry(center.to_owned()).or_default();
        if self.items >= limits::REPORT_GROUPS_HELD_MAX && !items.contains_key(&item) {
            item = Item { corrects: item.corrects, ..Item::rest(item.kind) };
        }
        let before = items.len();
        let sums = items.entry(item).or_default();
        sums.usage.add(added.usage);
        sums.cost = sums.cost.checked_add(added.cost)?;
        (sums.own, sums.has_moves) = (sums.own.plus(added.own)?, sums.has_moves || added.has_moves);
        if terms.shows_basis {
            sums.shares.add(&added.shares)?;
        }
        self.items += items.len() - before;
        self.cost = self.cost.checked_add(added.cost)?;
        Ok(items)
    }
}

/// Whether a record of the month, or a later one, is on the month's statements. A correction belongs to the month of its call,
/// unless that was closed before it.
fn is_billed_in(posting: Posting<'_>, terms: &Terms, earlier: &[ClosedMonth]) -> bool {
    let (index, called_ms) = (posting.record.audit_index.0, posting.call_time().0);
    if posting.record.log_time.0 >= terms.ends_at_ms {
        return (terms.starts_at_ms..terms.ends_at_ms).contains(&called_ms)
            && index <= terms.corrections_through;
    }
    let is_open = earlier.last().is_none_or(|last| called_ms >= last.ends_at_ms);
    let has_it = |month: &ClosedMonth| {
        (month.starts_at_ms..month.ends_at_ms).contains(&called_ms) && index <= month.corrections_through
    };
    called_ms >= terms.starts_at_ms
        || !((is_open && terms.corrections_through > 0) || earlier.iter().any(has_it))
}

/// Returns the month on whose statements a record that was posted at `at` is, or would have been.
fn month_of(at: TimestampMs, terms: &Terms, earlier: &[ClosedMonth]) -> Result<String, ChargebackError> {
    if at.0 >= terms.starts_at_ms {
        return Ok(terms.month.clone());
    }
    match earlier.iter().find(|month| (month.starts_at_ms..month.ends_at_ms).contains(&at.0)) {
        Some(month) => Ok(month.id.to_string()),
        None => Month::containing(at, &terms.zone).map(|month| month.to_string()),
    }
}
