//! A compiled selection of detectors and patterns.

use std::cell::LazyCell;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use only1mcp_content::{Field, Unread, View, labeled_value, views};
use only1mcp_domain::model::{Detector, Upstream};

use crate::budgeted::NOT_CHECKED;
use crate::error::CompileError;
use crate::formats::Formats;
use crate::matches::{Found, Match, merge};
use crate::numbers;
use crate::patterns::{Pattern, Patterns};
use crate::upstream_secrets::UpstreamSecrets;

/// Detectors and patterns that search a text together.
pub struct DetectorSet {
    detectors: Vec<Detector>,
    formats: Option<&'static Formats>,
    secrets: Option<UpstreamSecrets>,
    patterns: Patterns,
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
            formats: Formats::for_any_of(detectors)?,
            secrets: if has_secrets { UpstreamSecrets::new(upstreams)? } else { None },
            patterns: Patterns::new(patterns)?,
        })
    }

    /// Returns the matches in all decoded forms of `text`. They are sorted and disjoint, except that any of the kind
    /// [`NOT_CHECKED`] come last.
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
        let mut search = Search { set: self, is_exempt, matches: Vec::new(), unsearched: Vec::new() };
        let mut of_labels = Ok(());
        let of_views = views(text, &mut |view| of_labels = of_labels.and(search.in_view(view)));
        for label in [field].into_iter().chain(labels.iter().map(String::as_str)) {
            if self.formats.is_some_and(|formats| !label.is_ascii() || formats.has_keyword(label)) {
                labeled_value(label, text, &mut |value| search.in_field(value));
            }
        }
        let Search { mut matches, mut unsearched, .. } = search;
        if !matches.is_empty() || !unsearched.is_empty() {
            merge(&mut matches);
            merge(&mut unsearched);
            matches.append(&mut unsearched);
        }
        Found { matches, not_checked: of_views.and(of_labels).err().map(|why| why.to_string()) }
    }
}

struct Search<'s, 'e> {
    set: &'s DetectorSet,
    is_exempt: &'e dyn Fn(&str, &str) -> bool,
    matches: Vec<Match<'s>>,
    unsearched: Vec<Match<'s>>,
}

impl<'s> Search<'s, '_> {
    /// Built-in detectors read only plain views, so that most bytes are searched once. A tenant's patterns read every
    /// view, because they may look for backslashes.
    fn in_view(&mut self, view: &View<'_>) -> Result<(), Unread> {
        let DetectorSet { detectors, formats, secrets, patterns } = self.set;
        let (mut built_in, mut labels) = (Vec::new(), Vec::new());
        if view.is_plain {
            // First, so that a configured secret is reported as such when it also has a vendor's format.
            if let Some(secrets) = secrets {
                secrets.find(view.text, &mut built_in);
            }
            if let Some(formats) = formats {
                formats.find(detectors, view.text.as_bytes(), &mut built_in, &mut labels);
            }
            numbers::find(detectors, view.text.as_bytes(), &mut built_in);
        }
        let mut found: Vec<Match<'s>> = built_in;
        patterns.find(view.text, self.is_exempt, &mut found);
        drop_inside_files(view, &mut found);
        if !found.is_empty() {
            self.keep(found, view.text, |range| view.to_source(range));
        }
        if view.is_plain && formats.is_some() {
            view.labeled(labels, &mut |value| self.in_field(value))
        } else {
            Ok(())
        }
    }

    fn in_field(&mut self, value: &Field<'_>) {
        let Some(formats) = self.set.formats else { return };
        let mut found = Vec::new();
        for label in value.labels {
            formats.find_labeled(&self.set.detectors, label, value.text, &mut found);
        }
        self.keep(found, value.text, |range| value.to_source(range));
    }

    fn keep(&mut self, found: Vec<Match<'s>>, text: &str, to_source: impl Fn(Range<usize>) -> Range<usize>) {
        for Match { kind, range } in found {
            if kind == NOT_CHECKED {
                self.unsearched.push(Match { kind, range: to_source(range) });
            } else if !text.get(range.clone()).is_some_and(|value| (self.is_exempt)(kind, value)) {
                self.matches.push(Match { kind, range: to_source(range) });
            }
        }
    }
}

/// A match inside a binary file is chance, and masking it would damage the file. One that includes the file's start
/// stays, since a pattern may look for encoded files.
fn drop_inside_files(view: &View<'_>, found: &mut Vec<Match<'_>>) {
    let files = LazyCell::new(|| view.binary_parts());
    found.retain(|Match { kind, range }| {
        let file = files.get(files.partition_point(|file| file.end < range.end));
        *kind == NOT_CHECKED || file.is_none_or(|file| range.start <= file.start)
    });
}

impl fmt::Debug for DetectorSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DetectorSet").field("detectors", &self.detectors).finish_non_exhaustive()
    }
}
