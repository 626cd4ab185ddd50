//! Searches for all keywords in one pass, and runs a format's pattern only where one of its keywords starts.

use std::ops::Range;
use std::sync::LazyLock;

use only1mcp_domain::model::Detector;
use regex::bytes::{Regex, RegexBuilder};

use super::assignment::Notation;
use super::format::{Format, Start};
use super::halves::Halves;
use super::keywords::{Hit, Keywords};
use super::{assigned, credentials, neighbors, personal, secrets};
use crate::error::CompileError;
use crate::matches::Match;
use crate::patterns::SECRET_GROUP;

const FORMAT_COUNT: usize = secrets::FORMATS.len() + personal::FORMATS.len() + credentials::FORMATS.len();
const LABEL_BYTES_MAX: usize = 128;

/// Compiled on first use, and shared by all sets.
static COMPILED: LazyLock<Result<Formats, CompileError>> = LazyLock::new(Formats::compile);

pub(crate) struct Formats {
    /// Each with its pattern and, if it has a label, that of the label and the halves.
    formats: Vec<(&'static Format, Regex, Option<Regex>, Option<Halves>)>,
    keywords: Keywords,
    /// The index in `formats` of each keyword's format. Further keywords are those of assignments.
    owners: Vec<usize>,
}

/// The search of one text for some detectors.
#[derive(Clone, Default)]
pub(crate) struct Progress {
    found: Vec<Match<'static>>,
    labels: Vec<usize>,
    /// No pattern runs again over text that it has matched.
    matched_until: Option<[usize; FORMAT_COUNT]>,
    assigned_until: usize,
}

impl Progress {
    /// Adds the matches to `found`, and returns the offsets of labels that no value follows. The next text can begin.
    pub(crate) fn finish(&mut self, found: &mut Vec<Match<'static>>) -> Vec<usize> {
        if !self.found.is_empty() {
            let [header, assignment] =
                [Detector::AuthorizationHeader, Detector::AssignedSecret].map(Detector::name);
            // Of two matches of one value the first keeps its kind, which should be the more specific.
            self.found.sort_by_key(|one| (one.kind == assignment, one.kind == header));
            found.extend(std::mem::take(&mut self.found));
        }
        self.matched_until = None;
        self.assigned_until = 0;
        std::mem::take(&mut self.labels)
    }
}

fn all() -> impl Iterator<Item = &'static Format> {
    secrets::FORMATS.iter().chain(personal::FORMATS).chain(credentials::FORMATS)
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
            let invalid = |error: regex::Error| CompileError::InvalidPattern {
                name: format.kind.to_owned(),
                reason: error.to_string(),
            };
            let build = |pattern: String| RegexBuilder::new(&pattern).unicode(false).build().map_err(invalid);
            let label = match format.start {
                Start::Label(label) => Some(build(format!("^(?i:{label})(?:[^a-z]|$)"))?),
                Start::Anywhere | Start::Token | Start::AfterHost | Start::Footer => None,
            };
            let halves = label.as_ref().and_then(|_| Halves::new(format.pattern));
            formats.push((format, build(format!("^(?:{})", format.pattern))?, label, halves));
            keywords.extend(format.keywords);
            owners.resize(keywords.len(), index);
        }
        keywords.extend(assigned::KEYWORDS);
        let keywords = Keywords::new(&keywords);
        Ok(Self { formats, keywords, owners })
    }

    /// Whether `label` can be one that a detector needs.
    pub(crate) fn has_keyword(&self, label: &str) -> bool {
        let mut has_any = false;
        if label.len() <= LABEL_BYTES_MAX {
            self.keywords.find(personal::in_english(label).as_bytes(), &mut |_| has_any = true);
        }
        has_any
    }

    /// Adds what `value` is because of its label, such as the name of its member or column.
    pub(crate) fn find_labeled(
        &self,
        detectors: &[Detector],
        label: &str,
        value: &str,
        found: &mut Vec<Match<'static>>,
    ) {
        if !self.has_keyword(label) {
            return;
        }
        let line = [personal::in_english(label), ": ", value].concat();
        let (offset, mut in_line) = (line.len() - value.len(), Vec::new());
        let mut matched_until = [0; FORMAT_COUNT];
        self.keywords.find(line.as_bytes().get(..offset).unwrap_or_default(), &mut |hit| {
            self.find_format(
                detectors,
                line.as_bytes(),
                hit,
                &mut matched_until,
                &mut in_line,
                &mut Vec::new(),
            );
        });
        found.extend(in_line.into_iter().filter_map(|Match { kind, range }| {
            Some(Match { kind, range: range.start.checked_sub(offset)?..range.end - offset })
        }));
        let value = value.trim_end();
        if detectors.contains(&Detector::AssignedSecret) {
            let range = assigned::secret_default(label, value.as_bytes(), 0)
                .or_else(|| assigned::is_secret(label, value, Notation::Literal).then_some(0..value.len()));
            found.extend(range.map(|range| Match { kind: Detector::AssignedSecret.name(), range }));
        }
    }

    /// Visits the keywords of all detectors in order.
    pub(crate) fn find_keywords(&self, text: &[u8], visit: &mut dyn FnMut(Hit)) {
        self.keywords.find(text, visit);
    }

    /// Reads what stands at a keyword, if it is one of these detectors.
    pub(crate) fn read_at(&self, detectors: &[Detector], text: &[u8], hit: Hit, progress: &mut Progress) {
        let Progress { found, labels, matched_until, assigned_until } = progress;
        if hit.index < self.owners.len() {
            let matched_until = matched_until.get_or_insert([0; FORMAT_COUNT]);
            self.find_format(detectors, text, hit, matched_until, found, labels);
        } else if hit.start >= *assigned_until && detectors.contains(&Detector::AssignedSecret) {
            let value = assigned::at(text, hit.start, assigned_until, labels);
            let successor = value.as_ref().and_then(|old| assigned::successor(text, old));
            let kind = Detector::AssignedSecret.name();
            found.extend(value.into_iter().chain(successor).map(|range| Match { kind, range }));
        }
    }

    fn find_format(
        &self,
        detectors: &[Detector],
        text: &[u8],
        hit: Hit,
        matched_until: &mut [usize; FORMAT_COUNT],
        found: &mut Vec<Match<'static>>,
        labels: &mut Vec<usize>,
    ) {
        if let Some(&index) = self.owners.get(hit.index)
            && let Some((format, regex, label, halves)) = self.formats.get(index)
            && let Some(until) = matched_until.get_mut(index)
            && hit.start >= *until
            && detectors.contains(&format.detector)
            && let Some((before, rest)) = text.split_at_checked(hit.start)
            && rest.first().is_some_and(|first| format.start.allows(before, *first))
        {
            let whole = regex.find(rest);
            let value = whole.and_then(|whole| value(format, regex, halves.as_ref(), rest, whole));
            *until = hit.start + whole.map_or(0, |whole| whole.end());
            let Some(value) = value else {
                return labels
                    .extend(label.as_ref().is_some_and(|label| label.is_match(rest)).then_some(hit.start));
            };
            let (kind, range) = (format.kind, hit.start + value.start..hit.start + value.end);
            if matches!(format.start, Start::Footer) {
                return found.extend(
                    neighbors::key_start(before).map(|start| Match { kind, range: start..range.end }),
                );
            }
            // Of this vendor's formats, only the key's ID has no label.
            if kind == secrets::AWS && value.start == 0 {
                found.extend(
                    neighbors::aws_secrets(text, &range).into_iter().map(|range| Match { kind, range }),
                );
            }
            found.push(Match { kind, range });
        }
    }
}

/// Returns the value in a match at the start of `text`, unless it ends inside a word or fails its format's check.
fn value(
    format: &Format,
    regex: &Regex,
    halves: Option<&Halves>,
    text: &[u8],
    whole: regex::bytes::Match<'_>,
) -> Option<Range<usize>> {
    let is_alphanumeric = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    if is_alphanumeric(whole.as_bytes().last()) && is_alphanumeric(text.get(whole.end())) {
        return None;
    }
    let range = if let Some(range) = halves.and_then(|halves| halves.value(whole.as_bytes())) {
        range
    } else if regex.captures_len() > 1 {
        regex.captures(whole.as_bytes())?.name(SECRET_GROUP)?.range()
    } else {
        whole.range()
    };
    (format.check)(text.get(range.clone())?).then_some(range)
}
