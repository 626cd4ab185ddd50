//! One inspection rule, compiled.

use std::sync::Arc;

use only1mcp_detectors::{DetectorSet, Match, Pattern};
use only1mcp_domain::model::{Detector, InspectionAction, InspectionRule, Upstream};
use regex::{Regex, RegexBuilder};

use crate::examination::NOT_CHECKED;
use crate::walk::{Part, Value};

/// The memory for the patterns of one rule together.
const COMPILED_BYTES_MAX: usize = 64 << 20;
const PATTERN_COMPILED_BYTES_MAX: usize = 4 << 20;
/// One search takes linear time, but each further match may take another. So after this many matches of a pattern in
/// one value, the rest of the value is masked.
const SEARCHES_MAX: usize = 1_000;

pub struct Scanner {
    pub rule: InspectionRule,
    compiled: Result<Compiled, String>,
}

struct Compiled {
    /// Each with the kind of its findings.
    patterns: Vec<(String, Regex)>,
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

    /// Whether it has patterns or detectors.
    pub(crate) fn has_searches(&self) -> bool {
        self.compiled
            .as_ref()
            .is_ok_and(|compiled| !compiled.patterns.is_empty() || compiled.detectors.is_some())
    }

    /// Returns the rule's patterns in order.
    pub(crate) fn patterns(&self) -> impl Iterator<Item = &Regex> {
        self.compiled.iter().flat_map(|compiled| &compiled.patterns).map(|(_, regex)| regex)
    }

    /// Returns the matches in `value`. A pattern has at most one, unless the rule masks.
    pub(crate) fn find(&self, value: Value<'_>) -> Vec<Match<'_>> {
        let Ok(Compiled { patterns, detectors }) = &self.compiled else { return Vec::new() };
        let Value { field, text, part, .. } = value;
        let mut found = detectors.as_ref().map(|set| set.find_in_field(field, text)).unwrap_or_default();
        if part != Part::Text {
            return found;
        }
        for (kind, regex) in patterns.iter().filter(|(_, regex)| regex.is_match(text)) {
            if self.rule.action != InspectionAction::Mask {
                found.push(Match { kind, range: 0..text.len() });
                continue;
            }
            for (searches, one) in regex.find_iter(text).enumerate().take(SEARCHES_MAX + 1) {
                let end = if searches == SEARCHES_MAX { text.len() } else { one.end() };
                found.extend((one.start() < end).then(|| Match { kind, range: one.start()..end }));
            }
        }
        found
    }
}

fn compile(rule: &InspectionRule, upstreams: &[Arc<Upstream>]) -> Result<Compiled, String> {
    let bytes_max = PATTERN_COMPILED_BYTES_MAX.min(COMPILED_BYTES_MAX / rule.patterns.len().max(1));
    let pattern = |(number, text): (u32, &String)| {
        let regex = RegexBuilder::new(text).size_limit(bytes_max).dfa_size_limit(bytes_max).build();
        let regex = regex.map_err(|error| {
            // A syntax error repeats the pattern on several lines, and ends with the cause.
            let error = error.to_string();
            let cause = error.lines().last().unwrap_or_default().trim_start_matches("error: ");
            format!("pattern {number}, {text:?}, is not a valid regular expression: {cause}")
        })?;
        Ok((format!("pattern.{number}"), regex))
    };
    let patterns = (1..).zip(&rule.patterns).map(pattern).collect::<Result<_, String>>()?;
    let mut built_in = Vec::new();
    for name in &rule.detectors {
        let selected = Detector::select(name);
        if selected.is_empty() {
            return Err(format!("{name:?} is not a detector; use one of {}", Detector::names()));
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
    Ok(Compiled { patterns, detectors: detectors.map_err(|error| error.to_string())? })
}
