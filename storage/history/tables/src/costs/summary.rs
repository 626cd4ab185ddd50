//! Summaries: the rows of a part, added up by a few columns. Each is narrow, because one over all columns would have
//! almost as many rows as the part.

use foldhash::fast::RandomState;
use indexmap::IndexMap;
use only1mcp_totals::TotalsError;

use super::row::COST_RECORDS;
use crate::schema::TIME_COLUMN;
use crate::{Batch, Dictionary, Vector, VectorBuilder};

/// A further column of scans that allow summaries: the number of records that a row stands for.
pub const COUNT_COLUMN: &str = "$records";

/// The columns that are added up. None of them is ever NULL.
pub const MEASURES: [&str; 10] = [
    "input_tokens",
    "output_tokens",
    "cached_tokens",
    "total_tokens",
    "token_cost",
    "compute_cost",
    "storage_cost",
    "network_cost",
    "total_cost",
    "net_calls",
];

const TOTALS: [&str; 3] = ["total_tokens", "total_cost", "net_calls"];

/// A scan reads the first that has its columns. The first three are subsets of later ones: in a large company, the
/// combinations of projects, teams and models are too many for a dashboard to read them all.
pub(super) const SUMMARIES: [Summary; 6] = [
    Summary {
        keys: &["tenant_id", "cost_center", "team", "kind", "cost_basis", "unpriced"],
        sums: &MEASURES,
    },
    Summary { keys: &["project_id", "model_provider", "model_name", "kind", "cost_basis"], sums: &MEASURES },
    Summary { keys: &["request_type", "backend_server", "tool_name", "kind", "cost_basis"], sums: &TOTALS },
    Summary { keys: &["project_id", "cost_center", "team", "user_id", "kind", "cost_basis"], sums: &TOTALS },
    Summary {
        keys: &[
            "tenant_id",
            "project_id",
            "cost_center",
            "team",
            "model_provider",
            "model_name",
            "kind",
            "cost_basis",
            "unpriced",
        ],
        sums: &MEASURES,
    },
    Summary {
        keys: &["project_id", "request_type", "backend_server", "tool_name", "kind", "cost_basis"],
        sums: &TOTALS,
    },
];

pub(super) struct Summary {
    keys: &'static [&'static str],
    sums: &'static [&'static str],
}

impl Summary {
    /// Returns the columns in their stored order.
    pub(super) fn columns(&self) -> impl Iterator<Item = &'static str> {
        self.keys.iter().chain(self.sums).copied().chain([COUNT_COLUMN])
    }

    pub(super) fn covers(&self, columns: &[String]) -> bool {
        columns.iter().all(|column| column == TIME_COLUMN || self.columns().any(|own| own == column))
    }

    /// Adds up the rows of all columns of the table.
    pub(super) fn build(&self, columns: &[VectorBuilder]) -> Result<Batch, TotalsError> {
        let vectors = |names: &[&str]| -> Result<Vec<&VectorBuilder>, TotalsError> {
            let found = names.iter().map(|name| columns.get(COST_RECORDS.position(name)?));
            found.collect::<Option<_>>().ok_or(TotalsError::Malformed)
        };
        let (keys, sums) = (vectors(self.keys)?, vectors(self.sums)?);
        let number =
            |vector: &VectorBuilder, row: usize| vector.numbers.get(row).copied().unwrap_or_default();
        let mut groups: IndexMap<Vec<i128>, Vec<i128>, RandomState> = IndexMap::default();
        let mut key = Vec::new();
        for row in 0..keys.first().map_or(0, |vector| vector.numbers.len()) {
            key.clear();
            key.extend(keys.iter().map(|vector| number(vector, row)));
            let values = sums.iter().map(|vector| number(vector, row)).chain([1]);
            let Some(totals) = groups.get_mut(&key) else {
                groups.insert(key.clone(), values.collect());
                continue;
            };
            for (total, value) in totals.iter_mut().zip(values) {
                *total = total.checked_add(value).ok_or(TotalsError::Overflow)?;
            }
        }
        let key_vectors = keys
            .iter()
            .enumerate()
            .map(|(position, vector)| Vector::encode(&column(groups.keys(), position), vector.dictionary()));
        let sum_vectors = (0..=sums.len())
            .map(|position| Vector::encode(&column(groups.values(), position), Dictionary::default()));
        Ok(Batch { rows: groups.len() as u64, vectors: key_vectors.chain(sum_vectors).collect() })
    }
}

fn column<'a>(rows: impl Iterator<Item = &'a Vec<i128>>, position: usize) -> Vec<i128> {
    rows.filter_map(|row| row.get(position).copied()).collect()
}
