//! Decides whether the content in which no id was found could be about somebody else. Only captions and copies cannot.

use std::cell::LazyCell;
use std::collections::{BTreeSet, HashSet};

use super::tokens::any_string;
use crate::bytes::{has_digit, is_one_of};

const CAPTION_WORDS_MAX: usize = 10;
/// A number after one of these is a count, not an id.
const COUNTING: &[&str] = &[
    "found",
    "returned",
    "retrieved",
    "fetched",
    "showing",
    "total",
    "count",
    "page",
    "of",
    "the",
    "rows",
    "step",
];
/// Parts of the names of members that point to another page.
const PAGING: &[&str] = &["cursor", "token", "pag", "after", "before"];
const STATUS: &[&str] = &[
    "ok",
    "done",
    "success",
    "successfully",
    "found",
    "returned",
    "retrieved",
    "fetched",
    "showing",
    "total",
    "count",
    "page",
    "row",
    "rows",
    "result",
    "results",
    "records",
    "matches",
    "patients",
    "customers",
    "all",
    "step",
    "working",
    "loading",
    "searching",
    "processing",
];

#[derive(Default)]
pub(super) struct Attribution {
    /// The JSON of the parts of an answer that have ids.
    pub(super) with_ids: Vec<String>,
    pub(super) without_ids: Vec<String>,
    /// The lines around the records of texts that have ids.
    pub(super) prose: String,
    /// The words with a digit in the members beside the records.
    pub(super) codes: BTreeSet<String>,
}

impl Attribution {
    pub(super) fn add_sibling(&mut self, name: &str, json: &str) {
        let name = name.to_lowercase();
        if is_one_of(&name, &["next", "prev", "previous"]) || PAGING.iter().any(|part| name.contains(part)) {
            return;
        }
        let is_code = |word: &str| word.starts_with(char::is_uppercase) && has_digit(word);
        let is_remark = |text: &&str| text.contains(' ') && text.split(' ').any(is_code);
        self.prose.extend(json.split(['"', '\'']).filter(is_remark).flat_map(|remark| [remark, "\n"]));
        self.codes.extend(words(json).filter(|word| has_digit(word)).map(str::to_owned));
    }

    /// Whether a code differs from one of the ids only in its digits. A bare number may be a count.
    fn has_further_id(&self, ids: &BTreeSet<String>) -> bool {
        let shape = |id: &str| id.replace(|c: char| c == '"' || c.is_ascii_digit(), "");
        let shapes = LazyCell::new(|| {
            ids.iter().map(|id| shape(id)).filter(|shape| !shape.is_empty()).collect::<HashSet<_>>()
        });
        self.codes.iter().any(|code| shapes.contains(&shape(code)) && !ids.contains(&format!("\"{code}\"")))
    }

    pub(super) fn is_complete(&self, ids: &BTreeSet<String>) -> bool {
        let known = LazyCell::new(|| {
            let mut known = HashSet::new();
            let is_read = self.with_ids.iter().all(|json| {
                let text = any_string(json).unwrap_or(json.into());
                crate::values(&text, &mut |field| known.extend(words(field.text).map(str::to_lowercase)))
                    .is_ok()
            });
            if is_read { known } else { HashSet::new() }
        });
        let is_copy = |text: &str| words(text).all(|word| known.contains(&word.to_lowercase()));
        let adds_nothing = |json: &String| {
            let text = any_string(json).unwrap_or(json.into());
            if is_caption(&text, ids) {
                return true;
            }
            // Binary data has no values.
            let mut verdict = None;
            let read = crate::values(&text, &mut |field| {
                let label = field.labels.first().unwrap_or(&"");
                let is_covered = |line: &str| {
                    (field.is_name && !has_digit(line))
                        || is_one_of(line, &["true", "false", "null"])
                        || is_caption(&format!("{label} {line}"), ids)
                        || is_copy(line)
                };
                verdict = Some(verdict != Some(false) && field.text.lines().all(is_covered));
            });
            read.is_ok() && verdict == Some(true)
        };
        !self.has_further_id(ids)
            && self.prose.lines().all(|line| is_caption(line, ids))
            && self.without_ids.iter().all(adds_nothing)
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let all = text.split(|c: char| !c.is_alphanumeric() && c != '-');
    all.map(|word| word.trim_matches('-')).filter(|word| !word.is_empty())
}

/// Whether a text is a short heading or status, without anything that looks like a name or a further id.
fn is_caption(text: &str, ids: &BTreeSet<String>) -> bool {
    let all: Vec<_> = words(text).take(CAPTION_WORDS_MAX + 1).collect();
    let is_id = |word: &str| ids.contains(word) || ids.contains(&format!("\"{word}\""));
    let is_status = |word: &str| is_one_of(word, STATUS);
    let is_plain = |(at, word): (usize, &&str)| {
        let before = all.get(at.wrapping_sub(1));
        if is_id(word) || is_status(word) {
            true
        } else if word.parse::<u32>().is_ok() {
            before.is_some_and(|word| is_one_of(word, COUNTING))
                || all
                    .get(at + 1)
                    .is_some_and(|word| is_status(word) && (before.is_none() || word.ends_with('s')))
        } else {
            word.chars().skip(usize::from(at == 0)).all(char::is_lowercase) && !has_digit(word)
        }
    };
    let introduces = text.trim_end().ends_with(':') || all.iter().any(|word| is_status(word) || is_id(word));
    all.is_empty() || (all.len() <= CAPTION_WORDS_MAX && introduces && all.iter().enumerate().all(is_plain))
}
