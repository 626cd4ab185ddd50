//! Turns the entities that Presidio reports into findings and placeholders.

use std::collections::BTreeMap;
use std::ops::Range;

use aho_corasick::{AhoCorasick, AhoCorasickKind, MatchKind};
use only1mcp_content::values;
use only1mcp_detectors::{Match, mask};
use only1mcp_domain::model::InspectionAction;
use only1mcp_inspection::{Cause, Examination, Part, Value, rewrite};
use serde::Deserialize;

use super::document::{Document, is_analyzed};
use crate::check::{Checked, Subject};
use crate::error::CheckError;

/// Shorter values are masked only where Presidio found them.
const REPEATED_BYTES_MIN: usize = 4;
/// How many times over the entities may cover a text. A number can be reported as several kinds.
const COVERAGE_MAX: usize = 16;
const TOO_MANY: CheckError = CheckError::InvalidResponse("it has too many entities");

#[derive(Deserialize)]
struct Entity {
    entity_type: String,
    /// Units: code points.
    start: usize,
    end: usize,
}

/// An entity's kind and its bytes in the document.
type Span = (String, Range<usize>);
/// The matches in each value, by the value's index. They may overlap.
type Hits<'s> = BTreeMap<usize, Vec<Match<'s>>>;

pub(crate) fn apply(
    document: &Document,
    Subject { rule, place, json, .. }: Subject<'_>,
    bodies: &[impl AsRef<[u8]>],
    examination: &mut Examination,
) -> Result<Checked, CheckError> {
    let (mut spans, mut bodies) = (Vec::new(), bodies.iter());
    for (start, piece) in document.pieces() {
        spans.extend(parse(start, piece, bodies.next().map(AsRef::as_ref).unwrap_or_default())?);
    }
    if let Some(why) = &document.unread {
        examination.not_checked(rule, place, Cause::PartlyRead, why);
    }
    if spans.is_empty() {
        return Ok(Checked::Unchanged);
    }
    let (hits, mut strings) = (hits(document, &spans)?, document.strings.iter());
    let mut visit = |string: Value<'_>| {
        let indexes = if string.part == Part::Text { strings.next()?.clone() } else { return None };
        hits.range(indexes.clone()).next()?;
        if examination.identifiers.contains(string.text) {
            return None;
        }
        let found = matches_in(string.text, indexes, &hits, |kind, value| {
            examination.exemptions.covers(rule, place, kind, string.pointer, value)
        });
        for one in &found {
            examination.add(rule, place, one.kind, string.pointer, 1);
        }
        (rule.action == InspectionAction::Mask && !found.is_empty()).then(|| mask(string.text, &found))
    };
    Ok(rewrite(json, place, &mut visit)?.map_or(Checked::Unchanged, Checked::Masked))
}

/// Reads the response for the piece that begins at byte `start` of the document.
fn parse(start: usize, piece: &str, body: &[u8]) -> Result<Vec<Span>, CheckError> {
    let entities: Vec<Entity> = serde_json::from_slice(body)
        .map_err(|_| CheckError::InvalidResponse("it is not a list of entities"))?;
    let offsets: Vec<usize> = piece.char_indices().map(|(at, _)| at).chain([piece.len()]).collect();
    let span = |entity: Entity| {
        let range = start + offsets.get(entity.start)?..start + offsets.get(entity.end)?;
        (!range.is_empty()).then(|| (format!("presidio.{}", entity.entity_type), range))
    };
    let spans: Option<Vec<Span>> = entities.into_iter().map(span).collect();
    let spans = spans.ok_or(CheckError::InvalidResponse("an entity lies outside the text"))?;
    let covered: usize = spans.iter().map(|(_, range)| range.len()).sum();
    if covered > piece.len() * COVERAGE_MAX { Err(TOO_MANY) } else { Ok(spans) }
}

/// Assigns the spans to values, and adds the other occurrences of each. Presidio judges by context, so it can miss one
/// copy of a name, and results usually have two: as text and as `structuredContent`.
fn hits<'s>(document: &Document, spans: &'s [Span]) -> Result<Hits<'s>, CheckError> {
    let text = |range: &Range<usize>| document.text.get(range.clone()).unwrap_or_default();
    let (mut hits, mut kinds) = (Hits::new(), BTreeMap::<&str, &'s str>::new());
    for (kind, span) in spans {
        let first = document.values.partition_point(|value| value.end <= span.start);
        let rest = document.values.iter().enumerate().skip(first);
        for (index, value) in rest.take_while(|(_, value)| value.start < span.end) {
            let part = span.start.max(value.start)..span.end.min(value.end);
            if index == first && part.len() >= REPEATED_BYTES_MIN {
                kinds.entry(text(&part)).or_insert(kind);
            }
            let range = part.start - value.start..part.end - value.start;
            hits.entry(index).or_default().push(Match { kind, range });
        }
    }
    let search = AhoCorasick::builder()
        .kind(Some(AhoCorasickKind::NoncontiguousNFA))
        .match_kind(MatchKind::LeftmostLongest)
        .build(kinds.keys())
        .map_err(|_| TOO_MANY)?;
    let kinds: Vec<&str> = kinds.into_values().collect();
    for (index, value) in document.values.iter().map(text).enumerate() {
        for hit in search.find_iter(value).filter(|hit| is_whole_word(value, &hit.range())) {
            let repeated =
                kinds.get(hit.pattern().as_usize()).map(|&kind| Match { kind, range: hit.range() });
            hits.entry(index).or_default().extend(repeated);
        }
    }
    Ok(hits)
}

fn is_whole_word(text: &str, range: &Range<usize>) -> bool {
    let bytes = text.as_bytes();
    let before = range.start.checked_sub(1).and_then(|at| bytes.get(at));
    !before.into_iter().chain(bytes.get(range.end)).any(u8::is_ascii_alphanumeric)
}

/// Reads `source` again, whose values have `indexes`, and returns their hits as matches in it.
fn matches_in<'s>(
    source: &str,
    mut indexes: Range<usize>,
    hits: &Hits<'s>,
    is_exempt: impl Fn(&str, Option<&str>) -> bool,
) -> Vec<Match<'s>> {
    let mut found = Vec::new();
    // The first reading has reported what is left out.
    let _ = values(source, &mut |field| {
        let own = if is_analyzed(field) { indexes.next().and_then(|index| hits.get(&index)) } else { None };
        let kept =
            own.into_iter().flatten().filter(|hit| !is_exempt(hit.kind, field.text.get(hit.range.clone())));
        for hit in disjoint(kept.cloned().collect()) {
            found.push(Match { kind: hit.kind, range: field.to_source(hit.range) });
        }
    });
    found
}

/// Sorts matches and joins those that overlap, such as an email address and the URL of its domain.
fn disjoint(mut matches: Vec<Match<'_>>) -> Vec<Match<'_>> {
    matches.sort_by_key(|one| (one.range.start, std::cmp::Reverse(one.range.end)));
    matches.dedup_by(|next, kept| {
        let overlaps = next.range.start < kept.range.end;
        if overlaps {
            kept.range.end = kept.range.end.max(next.range.end);
        }
        overlaps
    });
    matches
}
