//! Replaces matches with placeholders.

use only1mcp_content::replace;

use crate::matches::{Match, merge};

/// Returns `text` with each match replaced by `[masked:KIND]`. Matches may overlap and come in any order.
///
/// The documents in the text keep their structure, as [`replace`] describes.
pub fn mask(text: &str, matches: &[Match<'_>]) -> String {
    let on_boundaries = matches.iter().map(|found| Match {
        kind: found.kind,
        range: text.floor_char_boundary(found.range.start)..text.ceil_char_boundary(found.range.end),
    });
    let mut matches: Vec<_> = on_boundaries.filter(|found| !found.range.is_empty()).collect();
    merge(&mut matches);
    let placeholders: Vec<String> = matches.iter().map(|found| placeholder(found.kind)).collect();
    let ranges = matches.into_iter().map(|found| found.range);
    replace(text, &ranges.zip(placeholders.iter().map(String::as_str)).collect::<Vec<_>>())
}

/// Returns what replaces a match. It needs no escaping, whatever a pattern is called.
pub fn placeholder(kind: &str) -> String {
    format!("[masked:{}]", kind.replace(|c: char| c.is_control() || matches!(c, '"' | '\\'), "_"))
}
