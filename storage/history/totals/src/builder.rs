//! Computes one part of a span's totals from the records, in bounded memory.

use std::collections::BTreeMap;

use indexmap::{IndexMap, IndexSet};
use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;

use crate::accounts;
use crate::dimension::Attribute;
use crate::history::{CostHistory, Source};
use crate::joint::JointRows;
use crate::part::{
    ACCOUNT_TABLE, BASIS_TABLE, Class, KIND_TABLE, Layer, Part, Row, TIME_TABLE, Table, tag_table,
};
use crate::posting::Posting;
use crate::span::{DAY_MS, QUARTER_HOUR_MS, Span, first_position, round_down};
use crate::sums::{Sums, TotalsError, amount};

/// The memory of a row without the text of its key, including its slot in the hash table.
const ROW_BYTES: usize = size_of::<(RowKey, Sums)>() + 24;
/// How far one search for the next record reaches. It may read the files of other tenants, and saves nothing meanwhile.
const SEARCH_DAYS: u64 = 32;

impl<S: Source> CostHistory<'_, S> {
    /// Returns the stored part of the span's totals that begins at `from`, if it is usable.
    pub(crate) async fn load_part(
        &self,
        layer: Layer,
        span: Span,
        from: CostPosition,
    ) -> Result<Option<Part>, S::Error> {
        let payload = self.source.load(self.part_key(layer, span, from)).await?;
        Ok(payload.and_then(Part::from_payload).filter(|part| part.next() > from))
    }

    /// Computes the part of the span's totals that begins at `from`, and saves it. The part of a day without records
    /// also covers the following days without records, at most up to `until`. It is saved only if `save_empty`.
    pub(crate) async fn build_part(
        &self,
        layer: Layer,
        span: Span,
        from: CostPosition,
        until: TimestampMs,
        save_empty: bool,
    ) -> Result<Part, S::Error> {
        let mut part = self.add_up(layer, from, span.end()).await?;
        let is_whole_span = from == first_position(span.start()) && part.next().at >= span.end();
        let is_saved = match span {
            Span::Hour(_) if is_whole_span => part.records >= self.bounds.hour_records_min,
            Span::Day(_) if is_whole_span && part.records == 0 => {
                part = Part::until(first_position(self.next_day_with_records(span.end(), until).await?));
                save_empty
            }
            Span::Hour(_) | Span::Day(_) => true,
        };
        if is_saved {
            self.source.save(self.part_key(layer, span, from), part.to_payload()).await?;
        }
        Ok(part)
    }

    async fn add_up(&self, layer: Layer, from: CostPosition, to: TimestampMs) -> Result<Part, S::Error> {
        let (mut builder, mut scan) = (Builder { layer, ..Builder::default() }, self.scan_from(from, to));
        while let Some(records) = scan.page().await? {
            for record in &records {
                let original = self.original(record).await?;
                builder.add(Posting { record, original: original.as_ref() })?;
                if builder.bytes >= self.bounds.part_bytes_max
                    || builder.records >= self.bounds.part_records_max
                {
                    return Ok(builder.finish(CostPosition::of(record).following()));
                }
            }
        }
        Ok(builder.finish(first_position(to)))
    }

    /// Returns the start of the first day from `from` on that has records, or at which the search ends.
    pub async fn next_day_with_records(
        &self,
        from: TimestampMs,
        until: TimestampMs,
    ) -> Result<TimestampMs, S::Error> {
        let until = round_down(until.min(from.max(self.formed_at).plus_ms(SEARCH_DAYS * DAY_MS)), DAY_MS);
        if from >= until {
            return Ok(from);
        }
        let first = self.source.records(self.tenant, first_position(from), until, 1).await?.pop();
        Ok(first.map_or(until, |record| round_down(record.log_time, DAY_MS)))
    }
}

/// The index of a class, and the key of a group.
type RowKey = (usize, String);

#[derive(Default)]
struct Builder {
    layer: Layer,
    joint: JointRows,
    records: u64,
    bytes: usize,
    classes: IndexSet<Class>,
    tables: BTreeMap<String, IndexMap<RowKey, Sums>>,
    /// Reused for lookups, so that only a new row allocates.
    probe: RowKey,
}

impl Builder {
    fn add(&mut self, posting: Posting<'_>) -> Result<(), TotalsError> {
        let (record, cost) = (posting.record, posting.call());
        self.records += 1;
        let tags = || cost.into_iter().flat_map(|cost| &cost.tags);
        let quarter_hour = round_down(record.log_time, QUARTER_HOUR_MS).0.to_string();
        for (amount, limits) in limits_by_amount(record)? {
            let class = self.class_index(Class {
                limits,
                tags: tags().map(|(key, _)| key.clone()).collect(),
                has_own_basis: record.adjustment.is_some(),
                corrected_ms: record.corrects.map(|position| round_down(position.at, QUARTER_HOUR_MS).0),
            });
            let sums = Sums::of(posting, amount)?;
            if self.layer != Layer::Single {
                self.bytes += self.joint.add(self.layer, class, posting, &sums)?;
                continue;
            }
            self.add_to_row(KIND_TABLE, class, record.kind.text(), &sums)?;
            self.add_to_row(BASIS_TABLE, class, posting.basis().code(), &sums)?;
            self.add_to_row(TIME_TABLE, class, &quarter_hour, &sums)?;
            for attribute in Attribute::ALL {
                self.add_to_row(attribute.name(), class, &attribute.key(&record.tenant, cost), &sums)?;
            }
            for (key, value) in tags() {
                self.add_to_row(&tag_table(key), class, value, &sums)?;
            }
        }
        if self.layer == Layer::Single {
            for (key, sums) in accounts::charges(record) {
                let class = self.class_index(Class { limits: vec![String::new()], ..Class::default() });
                self.add_to_row(ACCOUNT_TABLE, class, &key, &sums)?;
            }
        }
        Ok(())
    }

    fn class_index(&mut self, class: Class) -> usize {
        let texts = class.limits.iter().chain(&class.tags);
        let bytes = size_of::<Class>() + texts.map(|text| size_of::<String>() + text.len()).sum::<usize>();
        let (index, is_new) = self.classes.insert_full(class);
        if is_new {
            self.bytes += bytes;
        }
        index
    }

    fn add_to_row(&mut self, table: &str, class: usize, key: &str, sums: &Sums) -> Result<(), TotalsError> {
        self.probe.0 = class;
        key.clone_into(&mut self.probe.1);
        if let Some(row) = self.tables.get_mut(table).and_then(|rows| rows.get_mut(&self.probe)) {
            return row.add(sums);
        }
        self.bytes += ROW_BYTES + key.len();
        self.tables.entry(table.to_owned()).or_default().insert(self.probe.clone(), *sums);
        Ok(())
    }

    fn finish(self, next: CostPosition) -> Part {
        let mut part = Part::until(next);
        part.records = self.records;
        part.classes = self.classes.into_iter().collect();
        for (name, rows) in self.tables {
            let rows = rows.into_iter().map(|((class, key), sums)| Row::new(class, key, Vec::new(), &sums));
            part.tables.push(Table::new(name, rows));
        }
        self.joint.store_in(&mut part);
        part
    }
}

/// Returns each amount with which the record counts in some report, with the limits of those reports as a [`Class`]
/// names them.
fn limits_by_amount(record: &CostRecord) -> Result<BTreeMap<PicoUsd, Vec<String>>, TotalsError> {
    let mut limits: Vec<Option<&LimitId>> = vec![None];
    limits.extend(record.usd_charges().map(|charge| Some(&charge.account.limit)));
    limits.sort_unstable();
    limits.dedup();
    let mut by_amount: BTreeMap<PicoUsd, Vec<String>> = BTreeMap::new();
    for limit in limits {
        if let Some(amount) = amount(record, limit)? {
            by_amount.entry(amount).or_default().push(limit.map(ToString::to_string).unwrap_or_default());
        }
    }
    Ok(by_amount)
}
