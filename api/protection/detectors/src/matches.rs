//! What a detector reports.

use std::cmp::Reverse;
use std::ops::Range;

/// One occurrence of a secret, of personal data or of a pattern.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Match<'s> {
    /// The name of the detector or pattern. That of a vendor's key ends with the vendor, as in `vendor_key.aws`.
    pub kind: &'s str,
    /// Units: bytes of the searched text, on character boundaries.
    pub range: Range<usize>,
}

/// The result of searching one value.
#[derive(Default, Debug)]
pub struct Found<'s> {
    pub matches: Vec<Match<'s>>,
    /// Why part of the value was searched only as it is written.
    pub not_checked: Option<String>,
}

/// Sorts matches and joins those that overlap. The one that starts first, or else the longer one, keeps its kind.
pub(crate) fn merge(matches: &mut Vec<Match<'_>>) {
    matches.sort_by_key(|found| (found.range.start, Reverse(found.range.end)));
    matches.dedup_by(|next, kept| {
        let overlaps = next.range.start < kept.range.end;
        if overlaps {
            kept.range.end = kept.range.end.max(next.range.end);
        }
        overlaps
    });
}
