//! Replaces matches with placeholders, so that JSON in the text stays valid at every level of nesting.

use std::ops::Range;

use crate::escapes::{LEVELS_MAX, OffsetMap, unescape};
use crate::matches::{Match, merge};
use crate::pieces::{Piece, Pieces};

struct Edit {
    range: Range<usize>,
    replacement: String,
}

/// Returns `text` with each match replaced by `[masked:KIND]`. Matches may overlap and come in any order.
///
/// In JSON, a masked number becomes a string, and a match that spans several values masks each of them and leaves the
/// punctuation. All other bytes stay as they are.
pub fn mask(text: &str, matches: &[Match<'_>]) -> String {
    let on_boundaries = matches.iter().map(|found| Match {
        kind: found.kind,
        range: text.floor_char_boundary(found.range.start)..text.ceil_char_boundary(found.range.end),
    });
    let (mut masked, mut copied) = (String::with_capacity(text.len()), 0);
    for edit in edits(text, on_boundaries.collect(), LEVELS_MAX + 1) {
        masked.push_str(text.get(copied..edit.range.start).unwrap_or_default());
        masked.push_str(&edit.replacement);
        copied = edit.range.end;
    }
    masked.push_str(text.get(copied..).unwrap_or_default());
    masked
}

/// Returns the edits in order.
fn edits(text: &str, mut matches: Vec<Match<'_>>, levels_left: usize) -> Vec<Edit> {
    matches.retain(|found| !found.range.is_empty());
    merge(&mut matches);
    if levels_left == 0 {
        return matches.into_iter().map(replace).collect();
    }
    let mut all = Vec::new();
    for (piece, range) in Pieces::new(text) {
        let mut inside = clipped(&matches, &range).peekable();
        let Some(kind) = inside.peek().map(|first| first.kind) else { continue };
        match piece {
            Piece::Prose => all.extend(inside.map(replace)),
            Piece::Scalar => {
                all.push(Edit { range: range.clone(), replacement: format!("\"{}\"", placeholder(kind)) });
            }
            Piece::String => all.extend(string_edits(text, &range, inside, levels_left - 1)),
        }
    }
    all
}

/// Returns the parts of sorted, disjoint matches that lie in `range`.
fn clipped<'s>(matches: &[Match<'s>], range: &Range<usize>) -> impl Iterator<Item = Match<'s>> {
    let Range { start, end } = *range;
    let first = matches.partition_point(|found| found.range.end <= start);
    let overlapping = matches.iter().skip(first).take_while(move |found| found.range.start < end);
    overlapping.map(move |found| Match {
        kind: found.kind,
        range: found.range.start.max(start)..found.range.end.min(end),
    })
}

/// Masks the decoded content of the JSON string at `content`, and translates those edits back.
fn string_edits<'s>(
    text: &str,
    content: &Range<usize>,
    matches: impl Iterator<Item = Match<'s>>,
    levels_left: usize,
) -> Vec<Edit> {
    let (source, start) = (text.get(content.clone()).unwrap_or_default(), content.start);
    let (decoded, offsets) = (unescape(source), OffsetMap::new(source));
    let inner = matches.map(|found| Match {
        kind: found.kind,
        range: offsets.to_decoded(&(found.range.start - start..found.range.end - start)),
    });
    let mut all = edits(decoded.as_deref().unwrap_or(source), inner.collect(), levels_left);
    for edit in &mut all {
        let range = offsets.to_source(&edit.range);
        edit.range = range.start + start..range.end + start;
        edit.replacement = edit.replacement.replace('\\', "\\\\").replace('"', "\\\"");
    }
    all
}

fn replace(found: Match<'_>) -> Edit {
    Edit { replacement: placeholder(found.kind), range: found.range }
}

/// The placeholder needs no escaping, whatever a pattern is called.
fn placeholder(kind: &str) -> String {
    format!("[masked:{}]", kind.replace(|c: char| c.is_control() || matches!(c, '"' | '\\'), "_"))
}
