//! The stored form of totals: a version byte, then a [`Part`].
//!
//! The totals of a span are a chain of parts. Each covers consecutive records and names the position at
//! which the next begins. Each [`Layer`] has its own chain. A row of a part's table holds the sums of one key and one
//! [`Class`]. Rows are in the order of their first records, so a report meets its groups in the same order as it would
//! in the records, and keeps the same ones apart.

mod decode;

use bytes::Bytes;
use only1mcp_domain::cost::{CostBasis, CostPosition};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use prost::Message;

use crate::dimension::Dimension;
use crate::shares::{BasisSums, Share};
use crate::span::round_down;
use crate::sums::Sums;

/// Totals of any other version are computed again, so a change of format or meaning only has to raise it.
pub(crate) const VERSION: u8 = 7;

/// The sets of totals of a span. They are stored apart, so that a report by one dimension reads only the small one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Layer {
    /// A table for each dimension and tag key.
    #[default]
    Single,
    /// One table for all combinations, see `joint.rs`.
    Joint,
    /// Like `Joint`, with the agent session. Only a report that names sessions builds or reads it.
    Sessions,
    /// Like `Sessions`, with the runs too.
    Runs,
    /// Calls as statements group them, see `billing.rs`.
    Billing,
}

/// The table whose keys are the kinds of records.
pub(crate) const KIND_TABLE: &str = "kind";
/// The table whose keys are the codes of bases.
pub(crate) const BASIS_TABLE: &str = "basis";
/// The table whose keys are the starts of quarter hours.
pub(crate) const TIME_TABLE: &str = "time";
/// The table whose keys are the accounts of budgets, see `accounts.rs`.
pub(crate) const ACCOUNT_TABLE: &str = "account";

pub(crate) fn tag_table(key: &str) -> String {
    format!("tag:{key}")
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Part {
    /// The position before which this part covers all records. If there were none, it may be days after the span.
    #[prost(uint64, tag = "1")]
    next_at_ms: u64,
    #[prost(uint64, tag = "2")]
    next_index: u64,
    #[prost(uint32, tag = "3")]
    next_part: u32,
    #[prost(uint64, tag = "4")]
    pub records: u64,
    #[prost(message, repeated, tag = "5")]
    pub classes: Vec<Class>,
    #[prost(message, repeated, tag = "6")]
    pub tables: Vec<Table>,
    /// The dictionary of joint totals.
    #[prost(string, repeated, tag = "7")]
    pub values: Vec<String>,
    /// The times of the first and the last record. Older versions did not store them.
    #[prost(uint64, optional, tag = "8")]
    pub first_ms: Option<u64>,
    #[prost(uint64, optional, tag = "9")]
    pub last_ms: Option<u64>,
    /// Whether it has room for further records. It is then replaced by a longer part.
    #[prost(bool, tag = "10")]
    pub is_open: bool,
    /// In [`Layer::Billing`], whether it covers records that its rows leave out.
    #[prost(bool, tag = "11")]
    pub has_others: bool,
}

/// What decides whether and how records count in a report. Most records of a tenant share a few classes, so totals do
/// not grow with the number of limits that a call is charged to.
#[derive(Clone, PartialEq, Eq, Hash, Message)]
pub(crate) struct Class {
    /// The limits in whose reports the records count with the row's amounts. The empty text stands for no limit.
    #[prost(string, repeated, tag = "1")]
    pub limits: Vec<String>,
    /// The keys of the records' tags.
    #[prost(string, repeated, tag = "2")]
    pub tags: Vec<String>,
    /// For corrections, the start of the quarter hour of the corrected records. Their attributes and tags expire with
    /// that day, and so does the basis, unless they have their own.
    #[prost(uint64, optional, tag = "3")]
    pub corrected_ms: Option<u64>,
    #[prost(bool, tag = "4")]
    pub has_own_basis: bool,
    /// For corrections, the code of what they do.
    #[prost(string, tag = "5")]
    pub correction: String,
}

impl Class {
    pub(crate) fn has_basis(&self, expired_before: TimestampMs) -> bool {
        self.has_own_basis || self.is_attributed(expired_before)
    }

    /// Whether the records still have their attributes and tags.
    pub(crate) fn is_attributed(&self, expired_before: TimestampMs) -> bool {
        self.corrected_ms.is_none_or(|ms| round_down(TimestampMs(ms), DAY_MS) >= expired_before)
    }

    /// Returns the sums with which one of its rows counts; `None` if the row is malformed.
    pub(crate) fn sums(&self, row: &Row, expired_before: TimestampMs) -> Option<Sums> {
        let mut sums = row.sums()?;
        if !self.has_basis(expired_before) {
            sums.shares = BasisSums::only(EXPIRED_BASIS, Share { cost: sums.cost, ..Share::default() });
        }
        Some(sums)
    }

    /// Adds [`Self::sums`] to `total`. Returns `None` if the row is malformed or a sum overflows.
    pub(crate) fn add_to(&self, total: &mut Sums, row: &Row, expired_before: TimestampMs) -> Option<()> {
        match self.has_basis(expired_before) {
            true => row.add_to(total),
            false => total.add(&self.sums(row, expired_before)?).ok(),
        }
    }
}

/// The basis of a refund whose corrected record has expired.
pub(crate) const EXPIRED_BASIS: CostBasis = CostBasis::Reported;

/// Sums that count in one group of a report.
pub(crate) struct Selected {
    pub key: String,
    pub sums: Sums,
    /// As in [`Class`].
    pub corrected_ms: Option<u64>,
    pub correction: String,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Table {
    #[prost(string, tag = "1")]
    pub name: String,
    /// Length-delimited [`Row`] messages. A report decodes only the tables that it needs.
    #[prost(bytes = "bytes", tag = "2")]
    pub rows: Bytes,
}

/// `decode.rs` repeats its tags.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Row {
    /// An index into the part's classes.
    #[prost(uint64, tag = "1")]
    pub class: u64,
    #[prost(string, tag = "2")]
    pub key: String,
    #[prost(uint64, tag = "3")]
    records: u64,
    /// The low and high 64 bits of each amount. Units: pico-USD.
    #[prost(uint64, tag = "4")]
    cost_low: u64,
    #[prost(sint64, tag = "5")]
    cost_high: i64,
    #[prost(uint64, tag = "6")]
    corrected_low: u64,
    #[prost(sint64, tag = "7")]
    corrected_high: i64,
    /// Pairs of a meter's number and its units.
    #[prost(uint64, repeated, tag = "8")]
    units: Vec<u64>,
    /// In joint totals, instead of a key.
    #[prost(uint64, repeated, tag = "9")]
    pub codes: Vec<u64>,
    /// Five numbers for each basis that occurs: its position, the added and withdrawn calls, and the halves of the cost.
    /// Empty if all records are reported calls.
    #[prost(uint64, repeated, tag = "10")]
    shares: Vec<u64>,
}

fn all_reported(records: u64, cost: PicoUsd) -> BasisSums {
    BasisSums::only(CostBasis::Reported, Share { cost, added: records, withdrawn: 0 })
}

fn encode_shares(sums: &Sums) -> Vec<u64> {
    if sums.shares == all_reported(sums.records, sums.cost) {
        return Vec::new();
    }
    // The first is always written, so that the list is not empty.
    let occurring =
        (0..).zip(sums.shares.0).filter(|(position, share)| *position == 0 || *share != Share::default());
    let encode = |(position, share): (u64, Share)| {
        let (low, high) = split(share.cost);
        [position, share.added, share.withdrawn, low, high.cast_unsigned()]
    };
    occurring.flat_map(encode).collect()
}

#[expect(clippy::cast_possible_truncation, reason = "splits the bits into two halves")]
fn split(PicoUsd(amount): PicoUsd) -> (u64, i64) {
    (amount as u64, (amount >> 64) as i64)
}

fn join(low: u64, high: i64) -> PicoUsd {
    PicoUsd((i128::from(high) << 64) | i128::from(low))
}

impl Row {
    pub(crate) fn new(class: usize, key: String, codes: Vec<u64>, sums: &Sums) -> Self {
        let ((cost_low, cost_high), (corrected_low, corrected_high)) =
            (split(sums.cost), split(sums.corrected));
        let units = sums.units.iter().flat_map(|(meter, units)| [meter.number().into(), units]).collect();
        let (class, records, shares) = (class as u64, sums.records, encode_shares(sums));
        Self { class, key, records, cost_low, cost_high, corrected_low, corrected_high, units, codes, shares }
    }

    pub(crate) fn sums(&self) -> Option<Sums> {
        let mut sums = Sums::default();
        self.add_to(&mut sums).map(|()| sums)
    }

    /// Touches only the meters and shares that the row has, which are few of all.
    fn add_to(&self, total: &mut Sums) -> Option<()> {
        let cost = join(self.cost_low, self.cost_high);
        total.records = total.records.checked_add(self.records)?;
        total.cost = total.cost.checked_add(cost).ok()?;
        total.corrected = total.corrected.checked_add(join(self.corrected_low, self.corrected_high)).ok()?;
        for [meter, count] in self.units.as_chunks::<2>().0 {
            total.add_units(Meter::from_number(u32::try_from(*meter).ok()?)?, *count).ok()?;
        }
        if self.shares.is_empty() {
            return total.shares.add(&all_reported(self.records, cost)).ok();
        }
        for &[position, added, withdrawn, low, high] in self.shares.as_chunks::<5>().0 {
            let share = Share { cost: join(low, high.cast_signed()), added, withdrawn };
            total.shares.0.get_mut(usize::try_from(position).ok()?)?.add(&share).ok()?;
        }
        Some(())
    }
}

impl Part {
    /// Returns a part without records that is followed by the one at `next`.
    pub(crate) fn until(next: CostPosition) -> Self {
        Self { next_at_ms: next.at.0, next_index: next.index.0, next_part: next.part, ..Self::default() }
    }

    pub(crate) fn next(&self) -> CostPosition {
        CostPosition {
            at: TimestampMs(self.next_at_ms),
            index: AuditIndex(self.next_index),
            part: self.next_part,
        }
    }

    pub(crate) fn to_payload(&self) -> Vec<u8> {
        [&[VERSION][..], &self.encode_to_vec()].concat()
    }

    /// Returns `None` if the payload has another version or is malformed.
    pub(crate) fn from_payload(payload: Vec<u8>) -> Option<Self> {
        let mut payload = Bytes::from(payload);
        (payload.first() == Some(&VERSION)).then(|| Self::decode(payload.split_off(1)).ok())?
    }

    /// Returns the keys and sums that count in a report; `None` if a row is malformed. For days and months the keys are
    /// those of [`TIME_TABLE`].
    pub(crate) fn select(
        &self,
        by: Dimension<'_>,
        limit: &str,
        expired_before: TimestampMs,
    ) -> Option<Vec<Selected>> {
        let mut selected = Vec::new();
        let mut take = |table: &str, key_of: &dyn Fn(&Class, String) -> Option<String>| {
            self.visit_rows(table, limit, |class, row| {
                let (sums, corrected_ms) = (class.sums(row, expired_before)?, class.corrected_ms);
                selected.extend(key_of(class, row.key.clone()).map(|key| Selected {
                    key,
                    sums,
                    corrected_ms,
                    correction: class.correction.clone(),
                }));
                Some(())
            })
        };
        let attributed = |class: &Class, key: String| {
            Some(if class.is_attributed(expired_before) { key } else { String::new() })
        };
        match by {
            Dimension::None => take(KIND_TABLE, &|_, _| Some(String::new()))?,
            Dimension::Kind => take(KIND_TABLE, &|_, key| Some(key))?,
            Dimension::Basis => take(BASIS_TABLE, &|class, key| {
                Some(if class.has_basis(expired_before) { key } else { EXPIRED_BASIS.code().to_owned() })
            })?,
            Dimension::Period { .. } => take(TIME_TABLE, &|_, key| Some(key))?,
            Dimension::Attribute(attribute) => take(attribute.name(), &attributed)?,
            // Only joint totals have it.
            Dimension::CallerGroup(_) => return None,
            Dimension::Tag(tag) => {
                take(&tag_table(tag), &attributed)?;
                take(KIND_TABLE, &|class, _| class.tags.iter().all(|key| key != tag).then(String::new))?;
            }
        }
        Some(selected)
    }

    /// Returns the keys and sums of [`ACCOUNT_TABLE`]; `None` if a row is malformed.
    pub(crate) fn accounts(&self) -> Option<Vec<Selected>> {
        let mut selected = Vec::new();
        self.visit_rows(ACCOUNT_TABLE, "", |class, row| {
            let (key, corrected_ms, correction) =
                (row.key.clone(), class.corrected_ms, class.correction.clone());
            row.sums().map(|sums| selected.push(Selected { key, sums, corrected_ms, correction }))
        })?;
        Some(selected)
    }

    /// Visits the rows of a table that count in the reports of `limit`. Returns `None` if a row is malformed, or
    /// `visit` does.
    pub(crate) fn visit_rows(
        &self,
        table: &str,
        limit: &str,
        mut visit: impl FnMut(&Class, &Row) -> Option<()>,
    ) -> Option<()> {
        let table = self.tables.iter().find(|stored| stored.name == table);
        let mut rows = table.map_or(&[][..], |table| &table.rows[..]);
        let counts = |class: &&Class| class.limits.iter().any(|counted| counted == limit);
        let counted: Vec<_> = self.classes.iter().map(|class| Some(class).filter(counts)).collect();
        let mut row = Row::default();
        while !rows.is_empty() {
            row.read_next(&mut rows)?;
            if let Some(class) = counted.get(usize::try_from(row.class).ok()?)? {
                visit(class, &row)?;
            }
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_keep_all_their_bits() {
        for amount in [0, 1, -1, 1 << 64, -(1 << 64), i128::MAX, i128::MIN].map(PicoUsd) {
            let (low, high) = split(amount);
            assert_eq!(join(low, high), amount);
        }
    }
}
