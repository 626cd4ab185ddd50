//! Searches for all keywords in one pass, and runs a format's pattern only where one of its keywords starts.

use std::ops::Range;
use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, AhoCorasickKind};
use only1mcp_domain::model::Detector;
use regex::bytes::{Regex, RegexBuilder};

use super::format::Format;
use super::{personal, secrets};
use crate::error::CompileError;
use crate::matches::Match;
use crate::patterns::SECRET_GROUP;

const FORMAT_COUNT: usize = secrets::FORMATS.len() + personal::FORMATS.len();

/// Compiled on first use, and shared by all sets.
static COMPILED: LazyLock<Result<Formats, CompileError>> = LazyLock::new(Formats::compile);

pub(crate) struct Formats {
    formats: Vec<(&'static Format, Regex)>,
    keywords: AhoCorasick,
    /// The index in `formats` of each keyword's format.
    owners: Vec<usize>,
}

fn all() -> impl Iterator<Item = &'static Format> {
    secrets::FORMATS.iter().chain(personal::FORMATS)
}

impl Formats {
    /// Returns `None` if none of the detectors has a format.
    pub(crate) fn for_any_of(detectors: &[Detector]) -> Result<Option<&'static Self>, CompileError> {
        if !all().any(|format| detectors.contains(&format.detector)) {
            return Ok(None);
        }
        LazyLock::force(&COMPILED).as_ref().map(Some).map_err(CompileError::clone)
    }

    fn compile() -> Result<Self, CompileError> {
        let (mut formats, mut keywords, mut owners) = (Vec::new(), Vec::<&str>::new(), Vec::new());
        for (index, format) in all().enumerate() {
            let regex = RegexBuilder::new(&format!("^(?:{})", format.pattern)).unicode(false).build();
            formats.push((format, regex.map_err(|error| CompileError::of_pattern(format.kind, &error))?));
            keywords.extend(format.keywords);
            owners.resize(keywords.len(), index);
        }
        // Almost any letter starts a keyword, so a prefilter would only slow the search.
        let keywords = AhoCorasick::builder()
            .ascii_case_insensitive(true)
            .kind(Some(AhoCorasickKind::DFA))
            .prefilter(false)
            .build(keywords)?;
        Ok(Self { formats, keywords, owners })
    }

    pub(crate) fn has_keyword(&self, text: &str) -> bool {
        self.keywords.is_match(text)
    }

    pub(crate) fn find(&self, detectors: &[Detector], text: &[u8], found: &mut Vec<Match<'static>>) {
        // No pattern runs again over text that it has matched.
        let mut matched_until = [0; FORMAT_COUNT];
        for hit in self.keywords.find_overlapping_iter(text) {
            if let Some(&index) = self.owners.get(hit.pattern().as_usize())
                && let Some((format, regex)) = self.formats.get(index)
                && let Some(until) = matched_until.get_mut(index)
                && hit.start() >= *until
                && detectors.contains(&format.detector)
                && let Some((before, rest)) = text.split_at_checked(hit.start())
                && rest.first().is_some_and(|first| format.start.allows(before, *first))
                && let Some(whole) = regex.find(rest)
            {
                *until = hit.start() + whole.end();
                found.extend(value(format, regex, rest, whole).map(|value| Match {
                    kind: format.kind,
                    range: hit.start() + value.start..hit.start() + value.end,
                }));
            }
        }
    }
}

/// Returns the value in a match at the start of `text`, unless it ends inside a word or fails its format's check.
fn value(
    format: &Format,
    regex: &Regex,
    text: &[u8],
    whole: regex::bytes::Match<'_>,
) -> Option<Range<usize>> {
    let is_alphanumeric = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    if is_alphanumeric(whole.as_bytes().last()) && is_alphanumeric(text.get(whole.end())) {
        return None;
    }
    let range = if regex.captures_len() > 1 {
        regex.captures(text)?.name(SECRET_GROUP)?.range()
    } else {
        whole.range()
    };
    (format.check)(text.get(range.clone())?).then_some(range)
}
