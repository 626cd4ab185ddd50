//! Reports by several dimensions, or of the records that meet conditions. A group is one combination of values.

use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::time::TimestampMs;

use crate::dimension::{Calendar, Dimension};
use crate::history::{CostHistory, Source};
use crate::posting::Posting;
use crate::report::{Grouping, Report};
use crate::sums::TotalsError;

/// Separates the values in the key of a group. It sorts before all other characters.
const SEPARATOR: char = '\0';

/// Selects the records whose key in a dimension is `value`. One on a run also finds it among the nested runs. One on
/// the caller's group has the [words for that group](only1mcp_domain::State::words_for_group).
#[derive(Clone, Copy)]
pub struct Condition<'a> {
    pub dimension: Dimension<'a>,
    pub value: &'a str,
}

impl<'a> Condition<'a> {
    fn is_on_run(self) -> bool {
        matches!(self.dimension, Dimension::Attribute(crate::Attribute::Run))
    }

    /// Returns the dimension whose keys [`Self::accepts`] tests.
    pub(crate) fn tested(self) -> Dimension<'a> {
        if self.is_on_run() { Dimension::Attribute(crate::Attribute::RunChain) } else { self.dimension }
    }

    pub(crate) fn accepts(self, key: &str) -> bool {
        match self.dimension {
            Dimension::CallerGroup(resolver) if self.value.is_empty() => resolver.ids(key).is_empty(),
            Dimension::CallerGroup(_) => {
                self.value.split(' ').any(|word| key.contains(word) && key.split(' ').any(|own| own == word))
            }
            _ if self.is_on_run() => key.split('/').any(|run| run == self.value),
            _ => key == self.value,
        }
    }
}

#[derive(Clone)]
pub struct Breakdown<'a> {
    /// The period is `from..to`.
    pub from: TimestampMs,
    pub to: TimestampMs,
    /// [`key_values`] splits the key of a group into one value for each.
    pub by: &'a [Dimension<'a>],
    /// All conditions must hold.
    pub filter: &'a [Condition<'a>],
    /// If set, only amounts that were posted in USD on this limit count.
    pub limit: Option<LimitId>,
}

/// Splits the key of a group of a report by `dimensions` dimensions into its values.
pub fn key_values(key: &str, dimensions: usize) -> impl Iterator<Item = &str> {
    key.splitn(dimensions, SEPARATOR)
}

/// Replaces `key` by the key of the group with these values.
pub(crate) fn write_key<T: AsRef<str>>(key: &mut String, values: impl ExactSizeIterator<Item = T>) {
    key.clear();
    let count = values.len();
    for (position, value) in (1..).zip(values) {
        let value = value.as_ref();
        // Callers choose the names of resources.
        if position < count && value.contains(SEPARATOR) {
            key.extend(value.chars().map(|c| if c == SEPARATOR { char::REPLACEMENT_CHARACTER } else { c }));
        } else {
            key.push_str(value);
        }
        if position < count {
            key.push(SEPARATOR);
        }
    }
}

impl<S: Source> CostHistory<'_, S> {
    /// Computes a report like [`CostHistory::report`]. Days that are not UTC days come from hourly totals where there
    /// are any, and otherwise from the records.
    pub async fn breakdown(&self, query: &Breakdown<'_>) -> Result<Report, S::Error> {
        let grouping = match (query.by, query.filter) {
            ([], []) => Grouping::Single(Dimension::None),
            ([by], []) => Grouping::by(by),
            (by, filter) => Grouping::Joint { by, filter },
        };
        self.add_up_period(query.from, query.to, grouping, query.limit.as_ref()).await
    }

    /// Whether a record meets all conditions. A correction does if the record that it corrects does.
    pub async fn matches(&self, record: &CostRecord, filter: &[Condition<'_>]) -> Result<bool, S::Error> {
        if filter.is_empty() {
            return Ok(true);
        }
        let original = self.original(record).await?;
        Ok(holds(filter, Posting { record, original: original.as_ref() })?)
    }
}

pub(crate) fn holds(filter: &[Condition<'_>], posting: Posting<'_>) -> Result<bool, TotalsError> {
    for condition in filter {
        if !condition.accepts(&condition.tested().key(posting, &mut Calendar::default())?) {
            return Ok(false);
        }
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separator_in_a_value_does_not_shift_the_others() {
        let mut key = String::new();
        write_key(&mut key, ["a\0b", "", "c\0d"].into_iter());
        assert_eq!(key_values(&key, 3).collect::<Vec<_>>(), ["a\u{fffd}b", "", "c\0d"]);
    }
}
