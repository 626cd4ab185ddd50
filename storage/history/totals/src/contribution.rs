//! What one record adds to totals. It is computed once for all layers.

use std::borrow::Cow;

use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::money::PicoUsd;

use crate::accounts;
use crate::billing::{CallTraits, is_plain_call};
use crate::dimension::{Attribute, caller_groups};
use crate::part::{ACCOUNT_TABLE, BASIS_TABLE, Class, KIND_TABLE, Layer, TIME_TABLE, tag_table};
use crate::posting::Posting;
use crate::rows::Rows;
use crate::span::{QUARTER_HOUR_MS, round_down};
use crate::sums::{Sums, TotalsError, amount};

pub(crate) struct Contribution<'a> {
    posting: Posting<'a>,
    /// In the order of [`Attribute::ALL`].
    attributes: [Cow<'a, str>; Attribute::ALL.len()],
    /// One for each amount with which the record counts in some report. That of reports without a limit comes first.
    amounts: Vec<(Class, Sums)>,
}

impl<'a> Contribution<'a> {
    pub(crate) fn of(posting: Posting<'a>) -> Result<Self, TotalsError> {
        let (record, cost) = (posting.record, posting.call());
        let mut limits: Vec<_> = record.usd_charges().map(|charge| Some(&charge.account.limit)).collect();
        limits.sort_unstable();
        limits.dedup();
        let mut amounts: Vec<(Class, Sums)> = Vec::with_capacity(1);
        for limit in [None].into_iter().chain(limits) {
            let Some(amount) = amount(record, limit)? else { continue };
            let limit = limit.map(ToString::to_string).unwrap_or_default();
            if let Some((class, _)) = amounts.iter_mut().find(|(_, sums)| sums.cost == amount) {
                class.limits.push(limit);
                continue;
            }
            let class = Class {
                limits: vec![limit],
                tags: cost.into_iter().flat_map(|cost| cost.tags.keys().cloned()).collect(),
                has_own_basis: record.adjustment.is_some(),
                corrected_ms: corrected_ms(record),
                correction: record.correction().to_owned(),
            };
            amounts.push((class, Sums::of(posting, amount)?));
        }
        Ok(Self {
            posting,
            attributes: Attribute::ALL.map(|attribute| attribute.key(&record.tenant, cost)),
            amounts,
        })
    }

    pub(crate) fn add_to(&self, layer: Layer, rows: &mut Rows) -> Result<(), TotalsError> {
        match layer {
            Layer::Single => self.add_single(rows),
            Layer::Joint => self.add_joint(rows, &[]),
            Layer::Sessions => self.add_joint(rows, &[Attribute::Session]),
            Layer::Runs => self.add_joint(rows, &Attribute::UNBOUNDED),
            Layer::Billing => self.add_billing(rows),
        }
    }

    fn add_single(&self, rows: &mut Rows) -> Result<(), TotalsError> {
        let record = self.posting.record;
        let quarter_hour = round_down(record.log_time, QUARTER_HOUR_MS).0.to_string();
        for (class, sums) in &self.amounts {
            let class = rows.class(class);
            rows.add_keyed(KIND_TABLE, class, record.kind.text(), sums)?;
            rows.add_keyed(BASIS_TABLE, class, self.posting.basis().code(), sums)?;
            rows.add_keyed(TIME_TABLE, class, &quarter_hour, sums)?;
            for (attribute, key) in Attribute::ALL.iter().zip(&self.attributes) {
                rows.add_keyed(attribute.name(), class, key, sums)?;
            }
            for (key, value) in self.posting.call().into_iter().flat_map(|cost| &cost.tags) {
                rows.add_keyed(&tag_table(key), class, value, sums)?;
            }
        }
        for (key, sums) in accounts::charges(record) {
            let class = match corrected_ms(record) {
                None => rows.plain_class(),
                corrected_ms => {
                    let (limits, correction) = (vec![String::new()], record.correction().to_owned());
                    rows.class(&Class { limits, corrected_ms, correction, ..Class::default() })
                }
            };
            rows.add_keyed(ACCOUNT_TABLE, class, &key, &sums)?;
        }
        Ok(())
    }

    fn add_joint(&self, rows: &mut Rows, more: &[Attribute]) -> Result<(), TotalsError> {
        let more: Vec<_> =
            more.iter().map(|one| one.key(&self.posting.record.tenant, self.posting.call())).collect();
        for (class, sums) in &self.amounts {
            let tags =
                self.posting.call().into_iter().flat_map(|cost| cost.tags.values()).map(String::as_str);
            let values = [
                self.posting.record.kind.text(),
                self.posting.basis().code(),
                caller_groups(self.posting.call()),
            ]
            .into_iter()
            .chain(self.attributes.iter().map(|key| &**key))
            .chain(tags)
            .chain(more.iter().map(|key| &**key));
            let class = rows.class(class);
            rows.add_joint(class, values, sums)?;
        }
        Ok(())
    }

    fn add_billing(&self, rows: &mut Rows) -> Result<(), TotalsError> {
        let Some((_, sums)) = self.amounts.first().filter(|_| is_plain_call(self.posting.record)) else {
            return Ok(());
        };
        if sums.cost == PicoUsd::ZERO && self.posting.calls() == 0 {
            return Ok(());
        }
        let [_, project, _, upstream, model, _, cost_center, ..] =
            self.attributes.each_ref().map(|key| &**key);
        let (class, traits) = (rows.plain_class(), CallTraits::of(self.posting.call()).to_text());
        let values = [cost_center, project, upstream, model, self.posting.basis().code(), traits.as_str()];
        rows.add_joint(class, values.into_iter(), sums)
    }
}

fn corrected_ms(record: &CostRecord) -> Option<u64> {
    record.corrects.map(|position| round_down(position.at, QUARTER_HOUR_MS).0)
}
