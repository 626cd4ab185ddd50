//! A compiled selection of detectors and patterns.

use std::fmt;
use std::sync::Arc;

use only1mcp_domain::model::{Detector, Upstream};

use crate::error::CompileError;
use crate::formats::{Formats, is_live};
use crate::matches::{Found, Match};
use crate::pattern_filter::PatternFilter;
use crate::patterns::{Pattern, Patterns};
use crate::search::{Search, run};
use crate::upstream_secrets::UpstreamSecrets;

/// Detectors and patterns that search a text together.
pub struct DetectorSet {
    pub(crate) detectors: Vec<Detector>,
    /// Those of `detectors` that report only what is almost certainly a live secret.
    high_confidence: Vec<Detector>,
    pub(crate) formats: Option<&'static Formats>,
    pub(crate) secrets: Option<UpstreamSecrets>,
    pub(crate) patterns: Patterns,
}

impl DetectorSet {
    /// Compiles a set. `upstreams` are read only for [`Detector::UpstreamSecret`], and must hold decrypted secrets.
    pub fn new(
        detectors: &[Detector],
        patterns: &[Pattern],
        upstreams: &[Arc<Upstream>],
    ) -> Result<Self, CompileError> {
        let has_secrets = detectors.contains(&Detector::UpstreamSecret);
        Ok(Self {
            detectors: detectors.to_vec(),
            high_confidence: Vec::new(),
            formats: Formats::for_any_of(detectors)?,
            secrets: if has_secrets { UpstreamSecrets::new(upstreams)? } else { None },
            patterns: Patterns::new(patterns)?,
        })
    }

    /// Limits these detectors to values that are almost certainly live secrets.
    pub fn with_high_confidence(self, detectors: Vec<Detector>) -> Self {
        Self { high_confidence: detectors, ..self }
    }

    /// Returns the filter of these sets' patterns for [`crate::JointSearch::with_filter`].
    pub fn filter_of<'s>(sets: impl IntoIterator<Item = &'s Self>) -> Option<PatternFilter> {
        PatternFilter::new(sets.into_iter().flat_map(|set| set.patterns.conditions()))
    }

    /// Drops the matches of built-in detectors in `text` that lack the confidence which the set asks for.
    pub(crate) fn drop_doubtful(&self, label: &str, text: &str, found: &mut Vec<Match<'_>>) {
        found.retain(|Match { kind, range }| {
            let detector = self.high_confidence.iter().find(|detector| kind.starts_with(detector.name()));
            detector.is_none_or(|detector| is_live(*detector, label, text, range))
        });
    }

    /// Returns the matches in all decoded forms of `text`. They are sorted and disjoint, except that any of the kind
    /// [`crate::NOT_CHECKED`] come last.
    pub fn find(&self, text: &str) -> Vec<Match<'_>> {
        self.find_in_field("", text)
    }

    /// Like [`Self::find`], for the value of a JSON member, whose name can be the label that a detector needs.
    pub fn find_in_field(&self, field: &str, text: &str) -> Vec<Match<'_>> {
        self.search(field, &[], text).matches
    }

    /// Like [`Self::find_in_field`], for a value that has further labels.
    pub fn search(&self, field: &str, labels: &[String], text: &str) -> Found<'_> {
        self.search_except(field, labels, text, &|_, _| false)
    }

    /// Like [`Self::search`], without the matches for whose kind and decoded value `is_exempt` holds.
    pub fn search_except(
        &self,
        field: &str,
        labels: &[String],
        text: &str,
        is_exempt: &dyn Fn(&str, &str) -> bool,
    ) -> Found<'_> {
        let mut results = run(&mut [Search::new(0, self)], None, field, labels, text, &|_, kind, value| {
            is_exempt(kind, value)
        });
        results.pop().map(|(_, found)| found).unwrap_or_default()
    }
}

impl fmt::Debug for DetectorSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DetectorSet").field("detectors", &self.detectors).finish_non_exhaustive()
    }
}
