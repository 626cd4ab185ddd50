//! The text for `POST /analyze`.
//!
//! All values go into one text, which every version of the analyzer accepts and which it processes faster than many.
//! Each follows its label, because Presidio scores by context words such as `phone`. A value therefore looks the same
//! whether it came from `structuredContent`, or from JSON, CSV or XML in a string.

use std::collections::BTreeMap;
use std::ops::Range;

use only1mcp_content::{Field, values};
use only1mcp_domain::model::Checker;
use only1mcp_inspection::{Part, Value, rewrite};
use serde_json::json;

use crate::check::Subject;
use crate::error::CheckError;

/// Several times what the analyzer processes within the longest timeout.
const TEXT_BYTES_MAX: usize = 4 << 20;
/// The text of one request. The analyzer's memory grows with it.
const PIECE_BYTES_MAX: usize = 100_000;
/// Each piece repeats the end of the one before, so that an entity and its context are whole in one of them.
const OVERLAP_BYTES: usize = 500;
/// Longer labels are no context words.
const LABEL_BYTES_MAX: usize = 64;
const LABELS_MAX: usize = 3;
/// A string of this size brings its own context, so its copies need no analysis.
const COPY_BYTES_MIN: usize = 256;
/// A key with more digits than a year may be an account or a wallet.
const NAME_DIGITS_MAX: usize = 4;
const DEFAULT_LANGUAGE: &str = "en";
/// Words of common headers. With a capital letter, the analyzer takes some of them for names.
const HEADER_WORDS: &str = "account address age amount birth city code company contact country created customer date \
    department description dob e email employee fax first full gender iban id last mail manager mobile mrn name notes \
    number of owner patient phone postal role salary ssn state status street surname tel title total type updated url \
    user username zip";

#[derive(Default)]
pub(crate) struct Document {
    pub(super) text: String,
    /// Where each value is in `text`, in order.
    pub(super) values: Vec<Range<usize>>,
    /// For each string of the content, the indexes of its values.
    pub(super) strings: Vec<Range<usize>>,
    /// Why the content reader left something out.
    pub(super) unread: Option<String>,
}

pub(super) fn language(checker: &Checker) -> &str {
    if checker.language.is_empty() { DEFAULT_LANGUAGE } else { &checker.language }
}

/// Keys and headers are analyzed only if they could be data, as in `{"Ann Marsh": 3}`.
pub(super) fn is_analyzed(field: &Field<'_>) -> bool {
    let text = field.text;
    let is_identifier = || {
        let is_word = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-'));
        is_word
            && text.bytes().filter(u8::is_ascii_digit).count() <= NAME_DIGITS_MAX
            && (text.starts_with(|c: char| c.is_ascii_lowercase()) || text.contains('_'))
    };
    let is_header_word = |word: &str| HEADER_WORDS.split(' ').any(|known| known.eq_ignore_ascii_case(word));
    let is_header = || is_identifier() || text.split([' ', '-']).all(is_header_word);
    text.contains(char::is_alphanumeric) && !(field.is_name && is_header())
}

impl Document {
    pub(crate) fn new(subject: Subject<'_>) -> Result<Self, CheckError> {
        let (mut document, mut seen) = (Self::default(), BTreeMap::<String, Range<usize>>::new());
        let mut visit = |value: Value<'_>| {
            if let Some(why) = value.unread {
                document.unread = Some(why.to_string());
            }
            if value.part == Part::Text && document.fits() {
                let indexes = seen.get(value.text).cloned().unwrap_or_else(|| document.push_string(value));
                if value.text.len() >= COPY_BYTES_MIN {
                    seen.insert(value.text.to_owned(), indexes.clone());
                }
                document.strings.push(indexes);
            }
            None
        };
        rewrite(subject.json, subject.place, &mut visit)?;
        if document.fits() {
            Ok(document)
        } else {
            Err(CheckError::TooLarge { mib_max: TEXT_BYTES_MAX >> 20 })
        }
    }

    fn fits(&self) -> bool {
        self.text.len() <= TEXT_BYTES_MAX
    }

    /// Returns the indexes of the string's values.
    fn push_string(&mut self, string: Value<'_>) -> Range<usize> {
        let first = self.values.len();
        let others = string.labels.iter().map(String::as_str).filter(|label| *label != string.field);
        let outer: Vec<&str> = [string.field].into_iter().chain(others).collect();
        let read = values(string.text, &mut |field| {
            if self.fits() && is_analyzed(field) {
                self.push_value(if field.labels.is_empty() { &outer } else { field.labels }, field.text);
            }
        });
        if let Err(why) = read {
            self.unread = Some(why.to_string());
        }
        first..self.values.len()
    }

    fn push_value(&mut self, labels: &[&str], value: &str) {
        for label in labels.iter().take(LABELS_MAX).rev() {
            if (1..=LABEL_BYTES_MAX).contains(&label.len()) {
                self.text.extend([*label, ": "]);
            }
        }
        self.values.push(self.text.len()..self.text.len() + value.len());
        self.text.extend([value, "\n\n"]);
    }

    /// Returns the text of each request, and where it starts.
    pub(super) fn pieces(&self) -> Vec<(usize, &str)> {
        let (mut pieces, mut start) = (Vec::new(), 0);
        while self.text.len() - start > PIECE_BYTES_MAX {
            let end = self.break_before(start + PIECE_BYTES_MAX);
            pieces.extend(self.text.get(start..end).map(|piece| (start, piece)));
            start = self.break_before(end - OVERLAP_BYTES);
        }
        pieces.extend(self.text.get(start..).filter(|rest| !rest.is_empty()).map(|rest| (start, rest)));
        pieces
    }

    /// Returns the start of a nearby line, or else of a word, or else of a character.
    fn break_before(&self, at: usize) -> usize {
        let [from, at] = [at - OVERLAP_BYTES, at].map(|at| self.text.floor_char_boundary(at));
        let nearby = self.text.get(from..at).unwrap_or_default();
        nearby.rfind('\n').or_else(|| nearby.rfind(' ')).map_or(at, |space| from + space + 1)
    }

    pub(crate) fn request_bodies(&self, checker: &Checker) -> Vec<String> {
        let body = |(_, text): (usize, &str)| {
            json!({
                "text": text,
                "language": language(checker),
                "entities": (!checker.entities.is_empty()).then_some(&checker.entities),
                "score_threshold": f64::from(checker.score_percent_min) / 100.0,
            })
            .to_string()
        };
        self.pieces().into_iter().map(body).collect()
    }
}
