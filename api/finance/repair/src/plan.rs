//! Computes the corrections of a repair, a page of records at a time. The same state gives the same corrections.

use only1mcp_domain::State;
use only1mcp_domain::cost::{AdjustmentKind, Correction, Cost, CostKind, CostPosition, CostRecord};
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::model::PeriodKind;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_proto::log;
use only1mcp_totals::{Condition, CostHistory, Scan, TotalsError};
use prost::Message as _;

use crate::balance::{Balance, Corrections, add_charge};
use crate::difference::Difference;
use crate::reprice::{Repricer, depends_on_month};
use crate::source::RepairSource;
use crate::summary::{Skip, Summary};

pub struct Repair<'a, S> {
    pub zones: &'a dyn Zones,
    pub state: &'a State,
    pub tenant: &'a TenantId,
    pub history: &'a CostHistory<'a, S>,
    pub earlier: &'a Corrections,
    pub action: AdjustmentKind,
    pub period: (TimestampMs, TimestampMs),
    pub filter: &'a [Condition<'a>],
    /// Records of later events are left out.
    pub through: AuditIndex,
    pub owner_of: &'a OwnerOf<'a>,
}

/// Returns the cost center and team that a reassignment gives a call; `None` if they cannot be known.
pub type OwnerOf<'a> = dyn Fn(&Cost, TimestampMs) -> Option<(String, String)> + Sync + 'a;

/// The corrections of one record, which are posted together.
pub struct Planned {
    pub record: CostPosition,
    pub before: PicoUsd,
    /// The cost center and team before and after, if they change.
    pub moved: Option<[(String, String); 2]>,
    pub corrections: Vec<Correction>,
}

impl Planned {
    pub fn encode(&self) -> Vec<u8> {
        self.corrections
            .iter()
            .flat_map(|one| log::Correction::from(one).encode_length_delimited_to_vec())
            .collect()
    }
}

fn uses_prices(action: AdjustmentKind) -> bool {
    matches!(action, AdjustmentKind::Reprice | AdjustmentKind::FirstPrice | AdjustmentKind::Restore)
}

pub struct Planner<'a, S> {
    repair: &'a Repair<'a, S>,
    scan: Scan<'a, S>,
    repricer: Option<Repricer<'a, S>>,
    pub records_read: u64,
}

impl<'a, S: RepairSource> Planner<'a, S> {
    pub fn new(repair: &'a Repair<'a, S>) -> Result<Self, S::Error> {
        let Repair { zones, state, action, period: (mut from, _), .. } = *repair;
        let reads_month =
            action == AdjustmentKind::Reprice || (uses_prices(action) && depends_on_month(state));
        if reads_month && from <= state.log_time {
            from = zones.period("UTC", PeriodKind::Month, from).ok_or(TotalsError::OutsideCalendar)?.start;
        }
        Ok(Self::reading_from(repair, from))
    }

    fn reading_from(repair: &'a Repair<'a, S>, from: TimestampMs) -> Self {
        let Repair { state, tenant, history, action, period: (_, to), .. } = *repair;
        let counted_from = history.expired_since(from).unwrap_or(from);
        let repricer =
            uses_prices(action).then(|| Repricer::new(history.source(), state, tenant, counted_from));
        Self { repair, scan: history.scan(from, to), repricer, records_read: 0 }
    }

    /// Whether any call gets a first price. Unlike its amount, that does not depend on the calls before the period.
    pub async fn finds_any(repair: &'a Repair<'a, S>) -> Result<bool, S::Error> {
        let (mut planner, mut skipped) = (Self::reading_from(repair, repair.period.0), Summary::default());
        while let Some(page) = planner.next(&mut skipped).await? {
            if !page.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the corrections for the next page, and `None` at the end. Skipped records are added to `summary`.
    pub async fn next(&mut self, summary: &mut Summary) -> Result<Option<Vec<Planned>>, S::Error> {
        let Some(page) = self.scan.page().await? else { return Ok(None) };
        let mut planned = Vec::new();
        for record in &page {
            self.records_read += 1;
            if record.kind == CostKind::Correction || record.audit_index > self.repair.through {
                continue;
            }
            if record.log_time >= self.repair.period.0 {
                planned.extend(self.plan(record, summary).await?);
            }
            if let (Some(repricer), Some(cost)) = (&mut self.repricer, &record.cost) {
                repricer.count(cost, record.observed_at);
            }
        }
        Ok(Some(planned))
    }

    async fn plan(
        &mut self,
        record: &CostRecord,
        summary: &mut Summary,
    ) -> Result<Option<Planned>, S::Error> {
        let Repair { zones, state, action, earlier, .. } = *self.repair;
        let (before, posted) = earlier.applied_to(record)?;
        if !self.is_selected(record, &before).await? {
            return Ok(None);
        }
        let after = match &mut self.repricer {
            Some(repricer) if action == AdjustmentKind::Reprice => repricer.reprice(record, &before).await?,
            Some(repricer) if action == AdjustmentKind::FirstPrice => {
                repricer.price_first(record, &before).await?
            }
            // Restoring undoes what people have corrected, so a first price stays.
            Some(repricer) if before.prices.is_some() || before.is_refunded => {
                let posted = Balance::as_posted(record)?;
                Ok(repricer.price_first(record, &posted).await?.unwrap_or(posted))
            }
            Some(_) => Ok(Balance::as_posted(record)?),
            None if action == AdjustmentKind::Refund => Ok(Balance::refunded()),
            None => self.reassigned(record, &before),
        };
        let owners =
            record.cost.as_deref().zip(after.as_ref().ok().filter(|after| after.basis.is_some())).map(
                |(cost, after)| {
                    [&before, after].map(|one| {
                        one.owner.clone().unwrap_or_else(|| (cost.cost_center.clone(), cost.team.clone()))
                    })
                },
            );
        let moved = owners.filter(|[old, new]| old != new);
        let position = CostPosition::of(record);
        let corrections = after.map(|after| {
            let difference =
                Difference { state, zones, record, posted: &posted, before: &before, after: &after };
            if moved.is_none() || action != AdjustmentKind::Restore {
                return difference.corrections(action);
            }
            // Only a reassignment moves the call's units, so undoing one is a step of its own.
            let restored = Balance { owner: before.owner.clone(), ..after.clone() };
            let mut corrections = Difference { after: &restored, ..difference }.corrections(action);
            let mut posted = posted.clone();
            corrections
                .iter()
                .flat_map(|one| &one.charges)
                .for_each(|one| add_charge(&mut posted, &one.charge));
            let back = Difference { posted: &posted, before: &restored, ..difference };
            corrections.extend(back.corrections(AdjustmentKind::Reassign));
            corrections
        });
        let reason = match corrections {
            Ok(corrections) if !corrections.is_empty() => {
                return Ok(Some(Planned { record: position, before: before.amount, moved, corrections }));
            }
            Ok(_) if before.is_refunded && action == AdjustmentKind::Refund => Skip::Refunded,
            Ok(_) => Skip::Unchanged,
            Err(reason) => reason,
        };
        summary.skip(reason, position);
        Ok(None)
    }

    fn reassigned(&self, record: &CostRecord, now: &Balance) -> Result<Balance, Skip> {
        let cost = record.cost.as_deref().ok_or(Skip::NoCall)?;
        now.basis.ok_or(Skip::Refunded)?;
        let owner = (self.repair.owner_of)(&now.applied_to(cost), record.log_time).ok_or(Skip::CallerGone)?;
        let is_original = (&owner.0, &owner.1) == (&cost.cost_center, &cost.team);
        Ok(Balance { owner: (!is_original).then_some(owner), ..now.clone() })
    }

    /// A corrected call is selected by its present basis, model and owner. For repricing and restoring its first ones count
    /// too, so that the filter of a mistaken repair finds the same calls again.
    async fn is_selected(&self, record: &CostRecord, balance: &Balance) -> Result<bool, S::Error> {
        let Repair { history, filter, action, .. } = *self.repair;
        let as_posted = history.matches(record, filter).await?;
        if balance.prices.is_none() && balance.owner.is_none() {
            return Ok(as_posted);
        }
        let cost = record.cost.as_deref().map(|cost| Box::new(balance.applied_to(cost)));
        let is_undoing = matches!(action, AdjustmentKind::Reprice | AdjustmentKind::Restore);
        Ok((as_posted && is_undoing)
            || history.matches(&CostRecord { cost, ..record.clone() }, filter).await?)
    }
}
