//! `POST /analyze` of Presidio's analyzer.
//!
//! All strings of the content go into one text, which every version of the analyzer accepts and which it processes
//! faster than many. Each follows its member's name, because Presidio scores by context words such as `phone`.

use std::collections::BTreeMap;
use std::ops::Range;

use aho_corasick::{AhoCorasick, AhoCorasickKind, MatchKind};
use only1mcp_detectors::{Match, Unescaped, mask};
use only1mcp_domain::model::{Checker, InspectionAction};
use only1mcp_inspection::{Examination, Part, Value, rewrite};
use serde::Deserialize;
use serde_json::json;

use crate::check::{Checked, Subject};
use crate::error::CheckError;

/// spaCy, on which Presidio runs, refuses longer texts.
const TEXT_CHARS_MAX: usize = 1_000_000;
/// Longer member names are no context words.
const FIELD_BYTES_MAX: usize = 64;
/// Shorter values are masked only where Presidio found them.
const REPEATED_BYTES_MIN: usize = 4;
const DEFAULT_LANGUAGE: &str = "en";

/// The text that is analyzed.
pub(crate) struct Document {
    text: String,
    /// Where each string of the content is in `text`, in order.
    strings: Vec<Range<usize>>,
}

#[derive(Deserialize)]
struct Entity {
    entity_type: String,
    /// Units: code points.
    start: usize,
    end: usize,
}

/// An entity's kind and its bytes in the document.
type Span = (String, Range<usize>);

fn is_analyzed(value: Value<'_>) -> bool {
    value.part == Part::Text && !value.text.trim().is_empty()
}

impl Document {
    /// Returns `None` if the content has no text.
    pub(crate) fn new(subject: Subject<'_>) -> Result<Option<Self>, CheckError> {
        let (mut text, mut strings, mut chars) = (String::new(), Vec::new(), 0);
        let mut append = |value: Value<'_>| {
            if is_analyzed(value) && chars <= TEXT_CHARS_MAX {
                let line = text.len();
                if (1..=FIELD_BYTES_MAX).contains(&value.field.len()) {
                    text.extend([value.field, ": "]);
                }
                let start = text.len();
                text.push_str(Unescaped::new(value.text).text());
                strings.push(start..text.len());
                text.push_str("\n\n");
                chars += text.get(line..).unwrap_or_default().chars().count();
            }
            None
        };
        rewrite(subject.json, subject.place, &mut append)?;
        if chars > TEXT_CHARS_MAX {
            return Err(CheckError::UnsupportedContent("it has more than a million characters"));
        }
        Ok((!strings.is_empty()).then_some(Self { text, strings }))
    }

    pub(crate) fn request_body(&self, checker: &Checker) -> String {
        json!({
            "text": self.text,
            "language": if checker.language.is_empty() { DEFAULT_LANGUAGE } else { checker.language.as_str() },
            "entities": (!checker.entities.is_empty()).then_some(&checker.entities),
            "score_threshold": f64::from(checker.score_percent_min) / 100.0,
        })
        .to_string()
    }

    pub(crate) fn apply(
        &self,
        Subject { rule, place, json, .. }: Subject<'_>,
        body: &[u8],
        examination: &mut Examination,
    ) -> Result<Checked, CheckError> {
        let entities: Vec<Entity> = serde_json::from_slice(body)
            .map_err(|_| CheckError::InvalidResponse("it is not a list of entities"))?;
        if entities.is_empty() {
            return Ok(Checked::Unchanged);
        }
        let spans = self.with_repetitions(self.spans(entities)?)?;
        let mut strings = self.strings.iter();
        let mut visit = |value: Value<'_>| {
            let string = if is_analyzed(value) { strings.next()? } else { return None };
            let found = matches_in(&spans, string, value.text);
            for one in &found {
                examination.add(rule, place, one.kind, value.pointer, 1);
            }
            (rule.action == InspectionAction::Mask && !found.is_empty()).then(|| mask(value.text, &found))
        };
        Ok(rewrite(json, place, &mut visit)?.map_or(Checked::Unchanged, Checked::Masked))
    }

    /// Converts code points to bytes.
    fn spans(&self, entities: Vec<Entity>) -> Result<Vec<Span>, CheckError> {
        let offsets: Vec<usize> =
            self.text.char_indices().map(|(at, _)| at).chain([self.text.len()]).collect();
        let span = |entity: Entity| {
            let range = *offsets.get(entity.start)?..*offsets.get(entity.end)?;
            (!range.is_empty()).then(|| (format!("presidio.{}", entity.entity_type), range))
        };
        let spans: Option<Vec<Span>> = entities.into_iter().map(span).collect();
        spans.map(disjoint).ok_or(CheckError::InvalidResponse("an entity lies outside the text"))
    }

    /// Adds the other occurrences of each value. Presidio judges by context, so it can miss one copy of a name, and
    /// results usually have two: as text and as `structuredContent`.
    fn with_repetitions(&self, mut spans: Vec<Span>) -> Result<Vec<Span>, CheckError> {
        let kinds: BTreeMap<&str, &str> = spans
            .iter()
            .filter(|(_, range)| range.len() >= REPEATED_BYTES_MIN)
            .filter_map(|(kind, range)| Some((self.text.get(range.clone())?, kind.as_str())))
            .collect();
        let search = AhoCorasick::builder()
            .kind(Some(AhoCorasickKind::NoncontiguousNFA))
            .match_kind(MatchKind::LeftmostLongest)
            .build(kinds.keys())
            .map_err(|_| CheckError::InvalidResponse("it has too many entities"))?;
        let repeated: Vec<Span> = search
            .find_iter(&self.text)
            .filter(|hit| self.is_whole_word(&hit.range()))
            .filter_map(|hit| Some(((*kinds.get(self.text.get(hit.range())?)?).to_owned(), hit.range())))
            .collect();
        spans.extend(repeated);
        Ok(disjoint(spans))
    }

    fn is_whole_word(&self, range: &Range<usize>) -> bool {
        let bytes = self.text.as_bytes();
        let before = range.start.checked_sub(1).and_then(|at| bytes.get(at));
        !before.into_iter().chain(bytes.get(range.end)).any(u8::is_ascii_alphanumeric)
    }
}

/// Sorts spans and joins those that overlap, such as an email address and the URL of its domain.
fn disjoint(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort_by_key(|(_, range)| (range.start, std::cmp::Reverse(range.end)));
    spans.dedup_by(|(_, next), (_, kept)| {
        let overlaps = next.start < kept.end;
        if overlaps {
            kept.end = kept.end.max(next.end);
        }
        overlaps
    });
    spans
}

/// Returns the parts of the spans that lie in `string`, as matches in `source`, from which that string was decoded.
fn matches_in<'s>(spans: &'s [Span], string: &Range<usize>, source: &str) -> Vec<Match<'s>> {
    let first = spans.partition_point(|(_, range)| range.end <= string.start);
    let inside = spans.iter().skip(first).take_while(|(_, range)| range.start < string.end);
    let mut found: Vec<Match<'s>> = inside
        .map(|(kind, range)| Match {
            kind,
            range: range.start.saturating_sub(string.start)..range.end.min(string.end) - string.start,
        })
        .collect();
    if !found.is_empty() {
        Unescaped::new(source).map_to_source(&mut found);
    }
    found
}
