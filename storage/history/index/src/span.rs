//! Ranges of audit indexes.

/// A range of audit indexes, both ends inclusive; empty when `from > to`. It is read from `to` down if `reverse`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Span {
    pub from: u64,
    pub to: u64,
}

impl Span {
    pub const EMPTY: Self = Self { from: 1, to: 0 };

    pub fn is_empty(self) -> bool {
        self.from > self.to
    }

    pub fn contains(self, index: u64) -> bool {
        (self.from..=self.to).contains(&index)
    }

    /// Returns the index that is read first.
    pub fn start(self, reverse: bool) -> u64 {
        if reverse { self.to } else { self.from }
    }

    /// Returns what is left once everything up to and including `index` has been read.
    pub fn after(self, index: u64, reverse: bool) -> Self {
        let rest = if reverse {
            index.checked_sub(1).map(|to| Self { from: 0, to })
        } else {
            index.checked_add(1).map(|from| Self { from, to: u64::MAX })
        };
        rest.map_or(Self::EMPTY, |rest| self.intersect(rest))
    }

    pub fn intersect(self, other: Self) -> Self {
        Self { from: self.from.max(other.from), to: self.to.min(other.to) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_leaves_the_unread_part() {
        let span = Span { from: 3, to: 9 };
        assert_eq!(span.after(5, false), Span { from: 6, to: 9 });
        assert_eq!(span.after(5, true), Span { from: 3, to: 4 });
        assert_eq!((span.after(1, false), span.after(20, true)), (span, span));
        for (index, reverse) in [(9, false), (3, true), (u64::MAX, false), (0, true)] {
            assert!(span.after(index, reverse).is_empty(), "{index}");
        }
    }
}
