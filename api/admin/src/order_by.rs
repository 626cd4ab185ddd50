//! The `order_by` field of list requests. Source: Google AIP-132.

use std::cmp::Ordering;

use crate::error::AdminError;

/// A scan of a whole list lets other tasks run after this many rows.
const ROWS_PER_TURN: usize = 256;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SortValue {
    Number(u64),
    Text(String),
}

impl SortValue {
    /// Ignores case and accents. An empty text is no value.
    pub(crate) fn text(text: &str) -> Option<Self> {
        (!text.is_empty()).then(|| Self::Text(only1mcp_text::sort_key(text)))
    }
}

#[derive(Clone, Copy)]
pub(crate) struct OrderBy<F> {
    pub(crate) field: F,
    is_descending: bool,
}

impl<F: Copy> OrderBy<F> {
    /// Returns `None` for an empty text.
    pub(crate) fn parse(text: &str, fields: &[(&str, F)]) -> Result<Option<Self>, AdminError> {
        let (name, is_descending) = text.strip_suffix(" desc").map_or((text, false), |name| (name, true));
        match fields.iter().find(|(known, _)| *known == name) {
            Some((_, field)) => Ok(Some(Self { field: *field, is_descending })),
            None if text.is_empty() => Ok(None),
            None => {
                let names: Vec<&str> = fields.iter().map(|(name, _)| *name).collect();
                Err(AdminError::invalid(
                    "order_by",
                    format!("use one of {}, optionally followed by desc", names.join(", ")),
                ))
            }
        }
    }

    /// Returns the first `count` of `rows` in this order. Rows without a value come last, and equal ones keep their order.
    pub(crate) fn first<T>(self, rows: Vec<(Option<SortValue>, T)>, count: usize) -> Vec<T> {
        let mut rows: Vec<_> =
            rows.into_iter().enumerate().map(|(at, (value, row))| ((value, at), row)).collect();
        if count < rows.len() {
            rows.select_nth_unstable_by(count, |a, b| self.compare(&a.0, &b.0));
            rows.truncate(count);
        }
        rows.sort_unstable_by(|a, b| self.compare(&a.0, &b.0));
        rows.into_iter().map(|(_, row)| row).collect()
    }

    fn compare(
        self,
        (a, a_at): &(Option<SortValue>, usize),
        (b, b_at): &(Option<SortValue>, usize),
    ) -> Ordering {
        a.is_none()
            .cmp(&b.is_none())
            .then(if self.is_descending { b.cmp(a) } else { a.cmp(b) })
            .then(a_at.cmp(b_at))
    }
}

/// Like `filter_map`, without holding up the runtime: `examine` may have to decrypt each row.
pub(crate) async fn scan<T: Copy, R>(rows: Vec<T>, mut examine: impl FnMut(T) -> Option<R>) -> Vec<R> {
    let mut found = Vec::new();
    for turn in rows.chunks(ROWS_PER_TURN) {
        found.extend(turn.iter().copied().filter_map(&mut examine));
        tokio::task::yield_now().await;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_values_come_last_and_ties_are_stable() {
        let first = |text, count| {
            let values = [None, Some(10), Some(9), Some(10)].map(|value| value.map(SortValue::Number));
            let order = OrderBy::parse(text, &[("age", ())]).unwrap().unwrap();
            String::from_iter(order.first(values.into_iter().zip('a'..).collect(), count))
        };
        assert_eq!([first("age", 9), first("age desc", 4), first("age desc", 2)], ["cbda", "bdca", "bd"]);
        assert!(OrderBy::parse("size", &[("age", ())]).is_err());
    }
}
