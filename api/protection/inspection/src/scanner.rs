//! One inspection rule, compiled.

use std::cell::Cell;
use std::ops::Range;
use std::sync::Arc;

use only1mcp_content::unescaped_view;
use only1mcp_detectors::{BudgetedRegex, DetectorSet, Found, Match, Pattern};
use only1mcp_domain::model::{Detector, InspectionAction, InspectionRule, Place, Upstream};

use crate::Exemptions;
use crate::examination::NOT_CHECKED;
use crate::partial_json::PartialJson;
use crate::walk::{Part, Value, rewrite};

/// The memory for the patterns of one rule together.
const COMPILED_BYTES_MAX: usize = 64 << 20;
const PATTERN_COMPILED_BYTES_MAX: usize = 4 << 20;

/// Takes the kind and the text of a match.
pub(crate) type IsExempt<'e> = &'e dyn Fn(&str, &str) -> bool;

pub struct Scanner {
    pub rule: InspectionRule,
    compiled: Result<Compiled, String>,
}

struct Compiled {
    /// Each with the kind of its findings.
    patterns: Vec<(String, BudgetedRegex)>,
    detectors: Option<DetectorSet>,
}

impl Scanner {
    /// Compiles `rule`, which can take milliseconds. `upstreams` supply the secrets for the detector `upstream_secret`.
    pub fn new(rule: &InspectionRule, upstreams: &[Arc<Upstream>]) -> Self {
        Self { rule: rule.clone(), compiled: compile(rule, upstreams) }
    }

    /// Says why the rule does not compile. Such a rule fails every inspection.
    pub fn error(&self) -> Option<&str> {
        self.compiled.as_ref().err().map(String::as_str)
    }

    /// Passes each match in a model request to `visit`: its kind, the text that has it, and its range in that text.
    pub fn locate(
        &self,
        request: &str,
        exemptions: &Exemptions,
        visit: &mut dyn FnMut(&str, &str, Range<usize>),
    ) {
        let Ok(Compiled { patterns, detectors }) = &self.compiled else { return };
        // The inspection has already reported what cannot be read.
        let _ = rewrite(request, Place::Arguments, &mut |value: Value<'_>| {
            let is_exempt: IsExempt<'_> = &|kind, text| {
                exemptions.covers(&self.rule, Place::Arguments, kind, value.pointer, Some(text))
            };
            let found = detectors
                .as_ref()
                .map(|set| set.search_except(value.field, value.labels, value.text, is_exempt));
            let mut matches = found.unwrap_or_default().matches;
            if value.part == Part::Text {
                for (kind, regex) in patterns {
                    regex.find_except(kind, value.text, is_exempt, &mut matches);
                }
                self.find_in_strings(PartialJson::Start, value.text, is_exempt, &mut matches);
            }
            for one in matches.into_iter().filter(|one| one.kind != NOT_CHECKED) {
                visit(one.kind, value.text, one.range);
            }
            None
        });
    }

    /// Whether it has patterns or detectors.
    pub(crate) fn has_searches(&self) -> bool {
        self.compiled
            .as_ref()
            .is_ok_and(|compiled| !compiled.patterns.is_empty() || compiled.detectors.is_some())
    }

    /// Returns the rule's patterns in order.
    pub(crate) fn patterns(&self) -> impl Iterator<Item = &BudgetedRegex> {
        self.compiled.iter().flat_map(|compiled| &compiled.patterns).map(|(_, regex)| regex)
    }

    /// Returns all matches in `text`, each with its own range.
    pub(crate) fn find_all(&self, text: &str, is_exempt: IsExempt<'_>) -> Found<'_> {
        let Ok(Compiled { patterns, detectors }) = &self.compiled else { return Found::default() };
        let mut found =
            detectors.as_ref().map(|set| set.search_except("", &[], text, is_exempt)).unwrap_or_default();
        for (kind, regex) in patterns {
            regex.find_except(kind, text, is_exempt, &mut found.matches);
        }
        found
    }

    /// Adds the patterns' matches in each decoded string of a text that is a JSON object, such as a model's tool
    /// arguments. Detectors decode for themselves. `json` is the position at which `text` begins.
    pub(crate) fn find_in_strings<'s>(
        &'s self,
        json: PartialJson,
        text: &str,
        is_exempt: IsExempt<'_>,
        matches: &mut Vec<Match<'s>>,
    ) {
        let Some(compiled) = self.compiled.as_ref().ok().filter(|one| !one.patterns.is_empty()) else {
            return;
        };
        let known = matches.len();
        for string in json.strings(text) {
            unescaped_view(text.get(string.clone()).unwrap_or_default(), &mut |view| {
                let first = matches.len();
                for (kind, regex) in &compiled.patterns {
                    regex.find_except(kind, view.text, is_exempt, matches);
                }
                for one in matches.iter_mut().skip(first) {
                    let source = view.to_source(one.range.clone());
                    one.range = string.start + source.start..string.start + source.end;
                }
            });
        }
        if matches.len() > known {
            // What matches both as it is written and decoded counts once.
            matches.sort_by_key(|one| (one.kind, one.range.start));
            matches.dedup_by(|next, kept| {
                let is_same = next.kind == kept.kind && next.range.start < kept.range.end;
                if is_same {
                    kept.range.end = kept.range.end.max(next.range.end);
                }
                is_same
            });
        }
    }

    pub(crate) fn detectors(&self) -> Option<&DetectorSet> {
        self.compiled.as_ref().ok()?.detectors.as_ref()
    }

    /// Completes what the detectors have `found` in `value`. A pattern has at most one match, unless the rule masks.
    /// `may_match` takes the position of a pattern.
    pub(crate) fn complete<'s>(
        &'s self,
        value: Value<'_>,
        may_match: impl Fn(usize) -> bool,
        is_exempt: Option<IsExempt<'_>>,
        mut found: Found<'s>,
    ) -> Found<'s> {
        let Ok(Compiled { patterns, .. }) = &self.compiled else { return found };
        let Value { text, part, .. } = value;
        if let Some(why) = value.unread.filter(|_| !self.rule.detectors.is_empty()) {
            found.not_checked = Some(why.to_string());
        }
        if part != Part::Text {
            return found;
        }
        for (_, (kind, regex)) in patterns.iter().enumerate().filter(|(at, _)| may_match(*at)) {
            if self.rule.action == InspectionAction::Mask {
                regex.find_except(kind, text, is_exempt.unwrap_or(&|_, _| false), &mut found.matches);
            } else if regex.is_match(text)
                && !is_exempt.is_some_and(|test| are_all_exempt(regex, kind, text, test))
            {
                // Only an objection says where the match is.
                let mut all = Vec::new();
                if self.rule.enforces() {
                    regex.find_except(kind, text, is_exempt.unwrap_or(&|_, _| false), &mut all);
                }
                let start = all.first().map_or(0, |first| first.range.start);
                found.matches.push(Match { kind, range: start..text.len() });
            }
        }
        found
    }
}

/// A pattern that matches only the empty string has no value that could be exempt.
fn are_all_exempt(regex: &BudgetedRegex, kind: &str, text: &str, is_exempt: IsExempt<'_>) -> bool {
    let (has_value, mut others) = (Cell::new(false), Vec::new());
    let test = |kind: &str, value: &str| {
        has_value.set(true);
        is_exempt(kind, value)
    };
    regex.find_except(kind, text, &test, &mut others);
    others.is_empty() && (has_value.get() || is_exempt(kind, ""))
}

fn compile(rule: &InspectionRule, upstreams: &[Arc<Upstream>]) -> Result<Compiled, String> {
    let bytes_max = PATTERN_COMPILED_BYTES_MAX.min(COMPILED_BYTES_MAX / rule.patterns.len().max(1));
    let pattern = |(number, text): (u32, &String)| {
        let regex = BudgetedRegex::new(text, bytes_max).map_err(|cause| {
            format!("pattern {number}, {text:?}, is not a valid regular expression: {cause}")
        })?;
        Ok((format!("pattern.{number}"), regex))
    };
    let patterns = (1..).zip(&rule.patterns).map(pattern).collect::<Result<_, String>>()?;
    let (mut built_in, mut unlimited) = (Vec::new(), Vec::new());
    for name in &rule.detectors {
        let selected = Detector::select(name);
        if selected.is_empty() {
            return Err(format!("{name:?} is not a detector; use one of {}", Detector::names()));
        }
        if !Detector::is_high_confidence(name) {
            unlimited.extend_from_slice(&selected);
        }
        built_in.extend(selected);
    }
    built_in.sort_unstable();
    built_in.dedup();
    // Findings of this kind raise no objection.
    if rule.custom_detectors.iter().any(|one| one.name == NOT_CHECKED) {
        return Err(format!("the name {NOT_CHECKED} is reserved: rename the custom detector"));
    }
    let custom = rule.custom_detectors.iter().cloned();
    let custom: Vec<Pattern> =
        custom.map(|one| Pattern { name: one.name, regex: one.regex, keywords: one.keywords }).collect();
    let is_needed = !built_in.is_empty() || !custom.is_empty();
    let detectors = is_needed.then(|| DetectorSet::new(&built_in, &custom, upstreams)).transpose();
    let detectors = detectors.map_err(|error| error.to_string())?;
    built_in.retain(|detector| !unlimited.contains(detector));
    Ok(Compiled { patterns, detectors: detectors.map(|set| set.with_high_confidence(built_in)) })
}
