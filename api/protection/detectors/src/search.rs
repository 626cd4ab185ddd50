//! Searches a value with several sets. It is decoded and searched for keywords once, and each set finds what it would alone.

use std::cell::{Cell, LazyCell};
use std::ops::Range;

use only1mcp_content::{Field, Unread, View, labeled_value, views};

use crate::budgeted::NOT_CHECKED;
use crate::clean_names::CleanNames;
use crate::formats::{Formats, Progress};
use crate::matches::{Found, Match, merge};
use crate::passes::Passes;
use crate::pattern_filter::PatternFilter;
use crate::set::DetectorSet;

/// Takes the key of a set, and the kind and decoded value of a match.
type IsExempt<'e> = &'e dyn Fn(usize, &str, &str) -> bool;

/// Sets that search the same values.
pub struct JointSearch<'s> {
    searches: Vec<Search<'s>>,
    filter: Option<&'s PatternFilter>,
    clean: CleanNames,
}

impl<'s> JointSearch<'s> {
    /// Each set comes with a key, under which its results are reported.
    pub fn new(sets: impl IntoIterator<Item = (usize, &'s DetectorSet)>) -> Self {
        let mut searches: Vec<Search<'s>> = Vec::new();
        for (key, set) in sets {
            let same_as = searches.iter().position(|earlier| earlier.set.detectors == set.detectors);
            searches.push(Search { same_as, ..Search::new(key, set) });
        }
        Self { searches, filter: None, clean: CleanNames::new() }
    }

    /// `filter` is from [`DetectorSet::filter_of`] the same sets.
    pub fn with_filter(self, filter: Option<&'s PatternFilter>) -> Self {
        Self { filter, ..self }
    }

    /// Returns the result of [`DetectorSet::search_except`] for each set that has something to report, in order.
    pub fn run(
        &mut self,
        field: &str,
        labels: &[String],
        text: &str,
        is_exempt: IsExempt<'_>,
    ) -> Vec<(usize, Found<'s>)> {
        if !field.is_empty() || !labels.is_empty() {
            let field = if self.clean.contains(field) { "" } else { field };
            return run(&mut self.searches, self.filter, field, labels, text, is_exempt);
        }
        if self.clean.contains(text) {
            return Vec::new();
        }
        // What is exempt here may not be exempt elsewhere.
        let has_matched = Cell::new(false);
        let results = run(&mut self.searches, self.filter, field, labels, text, &|key, kind, value| {
            has_matched.set(true);
            is_exempt(key, kind, value)
        });
        if results.is_empty() && !has_matched.get() && !may_label(formats_of(&self.searches), text) {
            self.clean.insert(text);
        }
        results
    }
}

/// All sets that have formats have the same.
fn formats_of(searches: &[Search<'_>]) -> Option<&'static Formats> {
    searches.iter().find_map(|search| search.set.formats)
}

fn may_label(formats: Option<&Formats>, name: &str) -> bool {
    !name.is_empty() && formats.is_some_and(|formats| !name.is_ascii() || formats.has_keyword(name))
}

pub(crate) fn run<'s>(
    searches: &mut [Search<'s>],
    filter: Option<&PatternFilter>,
    field: &str,
    labels: &[String],
    text: &str,
    is_exempt: IsExempt<'_>,
) -> Vec<(usize, Found<'s>)> {
    if searches.is_empty() {
        return Vec::new();
    }
    let formats = formats_of(searches);
    let of_views = views(text, &mut |view| {
        if let Some(formats) = formats.filter(|_| view.is_plain) {
            read_keywords(searches, formats, view.text.as_bytes());
        }
        let (candidates, mut first) = (filter.map(|all| all.candidates(view.text)).unwrap_or_default(), 0);
        let mut passes = Passes::default();
        for search in &mut *searches {
            search.in_view(
                field,
                view,
                &mut passes,
                |pattern| candidates.contains(first + pattern),
                is_exempt,
            );
            first += search.set.patterns.conditions().len();
        }
        read_labels(searches, view, is_exempt);
    });
    for label in [field].into_iter().chain(labels.iter().map(String::as_str)) {
        if may_label(formats, label) {
            labeled_value(label, text, &mut |value| {
                searches.iter_mut().for_each(|search| search.in_field(value, is_exempt));
            });
        }
    }
    searches.iter_mut().filter_map(|search| Some((search.key, search.finish(of_views)?))).collect()
}

/// Reads what stands at each keyword, once for each selection of detectors.
fn read_keywords(searches: &mut [Search<'_>], formats: &Formats, text: &[u8]) {
    let mut has_hits = false;
    formats.find_keywords(text, &mut |hit| {
        has_hits = true;
        for Search { set, progress, .. } in searches.iter_mut().filter(|one| one.same_as.is_none()) {
            formats.read_at(&set.detectors, text, hit, progress);
        }
    });
    let mut rest = searches;
    while has_hits && let Some((search, earlier)) = rest.split_last_mut() {
        if let Some(first) = search.same_as.and_then(|at| earlier.get(at)) {
            search.progress = first.progress.clone();
        }
        rest = earlier;
    }
}

/// Reads the text's structure once for all searches that want the same labels. How it is read depends on those.
fn read_labels(searches: &mut [Search<'_>], view: &View<'_>, is_exempt: IsExempt<'_>) {
    while let Some(labels) = searches.iter().find_map(|search| search.labels.clone()) {
        for search in &mut *searches {
            search.is_reading = search.labels.take_if(|own| *own == labels).is_some();
        }
        let outcome = view.labeled(labels, &mut |value| {
            searches.iter_mut().filter(|one| one.is_reading).for_each(|one| one.in_field(value, is_exempt));
        });
        for search in searches.iter_mut().filter(|one| one.is_reading) {
            search.of_labels = search.of_labels.and(outcome);
        }
    }
}

pub(crate) struct Search<'s> {
    key: usize,
    set: &'s DetectorSet,
    /// The position of an earlier search with the same built-in detectors.
    same_as: Option<usize>,
    /// The offsets of the labels in the current view, until their values are read.
    labels: Option<Vec<usize>>,
    is_reading: bool,
    /// Of the current view.
    progress: Progress,
    matches: Vec<Match<'s>>,
    unsearched: Vec<Match<'s>>,
    of_labels: Result<(), Unread>,
}

impl<'s> Search<'s> {
    pub(crate) fn new(key: usize, set: &'s DetectorSet) -> Self {
        Self {
            key,
            set,
            same_as: None,
            labels: None,
            is_reading: false,
            progress: Progress::default(),
            matches: Vec::new(),
            unsearched: Vec::new(),
            of_labels: Ok(()),
        }
    }

    /// Takes the result for a value, so that the next one can begin.
    fn finish(&mut self, of_views: Result<(), Unread>) -> Option<Found<'s>> {
        let unread = of_views.and(std::mem::replace(&mut self.of_labels, Ok(()))).err();
        if self.matches.is_empty() && self.unsearched.is_empty() && unread.is_none() {
            return None;
        }
        merge(&mut self.matches);
        merge(&mut self.unsearched);
        self.matches.append(&mut self.unsearched);
        Some(Found {
            matches: std::mem::take(&mut self.matches),
            not_checked: unread.map(|why| why.to_string()),
        })
    }

    /// Built-in detectors read only plain views, so that most bytes are searched once. A tenant's patterns read every
    /// view, because they may look for backslashes.
    fn in_view(
        &mut self,
        field: &str,
        view: &View<'_>,
        passes: &mut Passes,
        may_match: impl Fn(usize) -> bool,
        is_exempt: IsExempt<'_>,
    ) {
        let DetectorSet { detectors, formats, secrets, patterns, .. } = self.set;
        let mut built_in = Vec::new();
        if view.is_plain {
            // First, so that a configured secret is reported as such when it also has a vendor's format.
            if let Some(secrets) = secrets {
                built_in.extend_from_slice(passes.secrets(secrets, view.text));
            }
            self.labels = formats.and(Some(self.progress.finish(&mut built_in)));
            // The member's name can say that a JWT is a page cursor, if that is its whole value.
            let is_token = view.text.starts_with("eyJ")
                && view.text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
            self.set.drop_doubtful(if is_token { field } else { "" }, view.text, &mut built_in);
            built_in.extend_from_slice(passes.numbers(detectors, view.text));
        }
        let mut found: Vec<Match<'s>> = built_in;
        patterns.find(view.text, may_match, &|kind, value| is_exempt(self.key, kind, value), &mut found);
        if !found.is_empty() {
            drop_inside_files(view, &mut found);
            self.keep(found, view.text, is_exempt, |range| view.to_source(range));
        }
    }

    fn in_field(&mut self, value: &Field<'_>, is_exempt: IsExempt<'_>) {
        let Some(formats) = self.set.formats else { return };
        let mut found = Vec::new();
        for label in value.labels {
            let mut of_label = Vec::new();
            formats.find_labeled(&self.set.detectors, label, value.text, &mut of_label);
            self.set.drop_doubtful(label, value.text, &mut of_label);
            found.extend(of_label);
        }
        self.keep(found, value.text, is_exempt, |range| value.to_source(range));
    }

    fn keep(
        &mut self,
        found: Vec<Match<'s>>,
        text: &str,
        is_exempt: IsExempt<'_>,
        to_source: impl Fn(Range<usize>) -> Range<usize>,
    ) {
        for Match { kind, range } in found {
            if kind == NOT_CHECKED {
                self.unsearched.push(Match { kind, range: to_source(range) });
            } else if !text.get(range.clone()).is_some_and(|value| is_exempt(self.key, kind, value)) {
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
