//! Searches the values of one JSON text with all its rules together.

use std::cell::Cell;
use std::sync::Arc;

use only1mcp_content::unescaped_view;
use only1mcp_detectors::{Found, JointSearch, PatternFilter};
use only1mcp_domain::model::Place;

use crate::cache::Filters;
use crate::exemptions::Exemptions;
use crate::partial_json::PartialJson;
use crate::scanner::{IsExempt, Scanner};
use crate::walk::{Part, Value};

pub(crate) struct ValueSearch<'s> {
    scanners: &'s [&'s Arc<Scanner>],
    detectors: JointSearch<'s>,
    has_patterns: bool,
    filter: Option<&'s PatternFilter>,
    exemptions: &'s Exemptions,
    place: Place,
    reads_nested_json: bool,
    /// Whether an exemption was considered for the last value.
    pub(crate) has_matched: Cell<bool>,
}

impl<'s> ValueSearch<'s> {
    pub(crate) fn new(
        scanners: &'s [&'s Arc<Scanner>],
        filters: &'s Filters,
        exemptions: &'s Exemptions,
        place: Place,
        reads_nested_json: bool,
    ) -> Self {
        let sets = (0..).zip(scanners).filter_map(|(at, scanner)| Some((at, scanner.detectors()?)));
        Self {
            scanners,
            detectors: JointSearch::new(sets).with_filter(filters.detectors.as_ref()),
            has_patterns: scanners.iter().any(|scanner| scanner.patterns().next().is_some()),
            filter: filters.patterns.as_ref(),
            exemptions,
            place,
            reads_nested_json,
            has_matched: Cell::new(false),
        }
    }

    /// Returns the position and the result of each rule that has something to report.
    pub(crate) fn run(&mut self, value: Value<'_>) -> Vec<(usize, Found<'s>)> {
        let Self { scanners, exemptions, place, .. } = *self;
        let has_matched = &self.has_matched;
        has_matched.set(false);
        let covers = |scanner: &Scanner, kind: &str, text: &str| {
            has_matched.set(true);
            exemptions.covers(&scanner.rule, place, kind, value.pointer, Some(text))
        };
        let detected = self.detectors.run(value.field, value.labels, value.text, &|at, kind, text| {
            scanners
                .get(at)
                .is_some_and(|scanner| exemptions.has_any(&scanner.rule) && covers(scanner, kind, text))
        });
        if value.unread.is_none() && !(self.has_patterns && value.part == Part::Text) {
            return detected;
        }
        let mut candidates = self.filter.map(|all| all.candidates(value.text)).unwrap_or_default();
        let has_strings = self.reads_nested_json && value.part == Part::Text;
        if let Some(filter) = self.filter.filter(|_| has_strings) {
            for string in PartialJson::Start.strings(value.text).filter_map(|range| value.text.get(range)) {
                unescaped_view(string, &mut |view| candidates.extend(filter.candidates(view.text)));
            }
        }
        if candidates.is_empty() && value.unread.is_none() {
            return detected;
        }
        let (mut detected, mut results, mut first) = (detected.into_iter().peekable(), Vec::new(), 0);
        for (at, scanner) in scanners.iter().enumerate() {
            let is_exempt: IsExempt<'_> = &|kind, text| covers(scanner, kind, text);
            let (_, own) = detected.next_if(|(key, _)| *key == at).unwrap_or_default();
            let exempting = exemptions.has_any(&scanner.rule).then_some(is_exempt);
            let mut found =
                scanner.complete(value, |pattern| candidates.contains(first + pattern), exempting, own);
            let patterns = first..first + scanner.patterns().count();
            first = patterns.end;
            if has_strings && patterns.into_iter().any(|pattern| candidates.contains(pattern)) {
                scanner.find_in_strings(PartialJson::Start, value.text, is_exempt, &mut found.matches);
            }
            if !found.matches.is_empty() || found.not_checked.is_some() {
                results.push((at, found));
            }
        }
        results
    }
}
