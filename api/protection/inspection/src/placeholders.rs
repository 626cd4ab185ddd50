//! Finds the gateway's own placeholders in what a client sends to a tool, where they would replace the real values.

use std::ops::Range;

use only1mcp_content::{View, views};
use only1mcp_domain::State;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::inspection::{Finding, Objection};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Detector, InspectionAction, InspectionRule, Place};

use crate::pointer::bounded;
use crate::walk::{Value, rewrite};

/// Names this check in findings and refusals. It has no record.
pub const PLACEHOLDER_RULE: &str = "placeholders";
const KIND: &str = "placeholder";
/// The fields that are reported one by one. Further ones count for the whole.
const FIELDS_MAX: usize = 5;
/// A longer placeholder is quoted without its kind.
const QUOTED_BYTES_MAX: usize = 96;

const PERSONAL_DATA: &str = "personal_data";
const OF_RULES: &str = "[masked:";
const VALUES_OF_MASKS: [&str; 2] = ["[masked]", "[withheld]"];
const NOTES_OF_MASKS: [&str; 2] = ["[withheld: a mask applies", "[rows were left out: a mask"];

/// The placeholders that a tenant's callers can have received.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Placeholders {
    pub of_rules: bool,
    /// Some rule masks more than what the built-in detectors of secrets find, so any kind can be a placeholder's.
    pub of_any_kind: bool,
    pub of_masks: bool,
}

/// The placeholders in one JSON value.
#[derive(Debug)]
pub struct FoundPlaceholders {
    pub findings: Vec<Finding>,
    /// `None` if a rule allows them.
    pub objection: Option<Objection>,
}

impl Placeholders {
    /// Ignores the tools, roles and places of rules, because text moves between tools and between callers.
    pub fn of(state: &State, tenant: &TenantId) -> Self {
        let masking = || {
            let rules = of_tenant(&state.plain.inspection_rules, tenant);
            rules.filter(|rule| rule.action == InspectionAction::Mask)
        };
        Self {
            of_rules: masking().next().is_some(),
            of_any_kind: !masking().all(masks_only_secrets),
            of_masks: of_tenant(&state.plain.masks, tenant)
                .any(|mask| !mask.mask.is_empty() || !mask.remove.is_empty() || mask.rows_max > 0),
        }
    }

    pub fn is_empty(self) -> bool {
        self == Self::default()
    }

    /// Searches the strings and member names of `json`. `allowed_by`: the rule that allows placeholders in it.
    pub fn find(self, json: &str, allowed_by: Option<&RecordId>) -> Option<FoundPlaceholders> {
        if self.is_empty() {
            return None;
        }
        let (mut counts, mut places) = (Vec::<(String, u64)>::new(), Vec::new());
        let mut search = |pointer: &str, text: &str| {
            let Some((count, first)) = self.in_value(text) else { return };
            let is_listed = |pointer: &str| counts.iter().any(|(known, _)| known == pointer);
            let pointer = bounded(pointer);
            let pointer = if counts.len() < FIELDS_MAX || is_listed(pointer) { pointer } else { "" };
            match counts.iter_mut().find(|(known, _)| known == pointer) {
                Some((_, known)) => *known += count,
                None => {
                    counts.push((pointer.to_owned(), count));
                    places.push(if pointer.is_empty() { first } else { format!("{first} at {pointer}") });
                }
            }
        };
        let mut visit = |value: Value<'_>| {
            search(value.pointer, value.text);
            None
        };
        if rewrite(json, Place::Arguments, &mut visit).is_err() {
            search("", json);
        }
        if counts.is_empty() {
            return None;
        }
        let (rule, action) = match allowed_by {
            Some(rule) => (rule.clone(), InspectionAction::Observe),
            None => (RecordId::new(PLACEHOLDER_RULE).ok()?, InspectionAction::Refuse),
        };
        let total: u64 = counts.iter().map(|(_, count)| count).sum();
        let more = if total > places.len() as u64 { format!("; {total} in all") } else { String::new() };
        let objection = allowed_by.is_none().then(|| Objection {
            rule: InspectionRule::rule_id(&rule),
            reason: Reason::PlaceholderNotAllowed,
            detail: format!("found {}{more}", places.join(", ")),
        });
        let finding = |(pointer, count)| Finding {
            rule: rule.clone(),
            action,
            place: Place::Arguments,
            kind: KIND.to_owned(),
            pointer,
            count,
        };
        Some(FoundPlaceholders { findings: counts.into_iter().map(finding).collect(), objection })
    }

    /// Counts the placeholders in all decoded forms of `text`, and describes the first.
    fn in_value(self, text: &str) -> Option<(u64, String)> {
        if VALUES_OF_MASKS.iter().all(|shortest| text.len() < shortest.len()) {
            return None;
        }
        let (mut starts, mut first) = (Vec::new(), None);
        // Masking has the same bounds, so it puts no placeholder beyond them.
        let _ = views(text, &mut |view: &View<'_>| {
            let brackets = memchr::memchr_iter(b'[', view.text.as_bytes());
            let colons = memchr::memchr_iter(b':', view.text.as_bytes()).filter(|_| self.of_rules);
            let colons = colons.filter(|at| self.can_have(view.text.get(at + 1..).unwrap_or_default()));
            let parsed = colons.filter_map(|at| without_brackets(view.text, at));
            for range in brackets.filter_map(|at| self.starting_at(view.text, at)).chain(parsed) {
                let source = view.to_source(range.clone());
                starts.push(source.start);
                first.get_or_insert_with(|| describe(view.text.get(range).unwrap_or_default(), text, source));
            }
        });
        starts.sort_unstable();
        starts.dedup();
        Some((starts.len() as u64, first?))
    }

    /// Whether a placeholder's kind can start like `text`. Documentation mentions others, such as `[masked:KIND]`.
    fn can_have(self, text: &str) -> bool {
        let name = text.split(|c: char| !c.is_ascii_lowercase() && c != '_').next().unwrap_or_default();
        let mut secrets = Detector::ALL.iter().filter(|detector| detector.group() != PERSONAL_DATA);
        self.of_any_kind || (!name.is_empty() && secrets.any(|detector| detector.name().starts_with(name)))
    }

    fn starting_at(self, text: &str, at: usize) -> Option<Range<usize>> {
        let (before, rest) = text.split_at_checked(at)?;
        if let Some(kind) = rest.strip_prefix(OF_RULES) {
            // `rows[masked:]` is source code. A placeholder that was cut short is still one.
            let has_kind = kind.starts_with(|c: char| c.is_alphanumeric() || c == '_') && self.can_have(kind);
            let end =
                rest.bytes().take(QUOTED_BYTES_MAX).position(|byte| !byte.is_ascii_graphic() || byte == b']');
            let end = end.filter(|end| rest.as_bytes().get(*end) == Some(&b']'));
            return (self.of_rules && has_kind).then(|| at..at + end.map_or(OF_RULES.len(), |end| end + 1));
        }
        let known = VALUES_OF_MASKS.iter().chain(&NOTES_OF_MASKS).find(|known| rest.starts_with(**known))?;
        // A mask replaces whole values, so `rows[masked]` is source code too.
        let is_index = VALUES_OF_MASKS.contains(known)
            && before.ends_with(|c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | ')' | ']'));
        (self.of_masks && !is_index).then(|| at..at + known.len())
    }
}

fn masks_only_secrets(rule: &InspectionRule) -> bool {
    let mut detectors = rule.detectors.iter().flat_map(|name| Detector::select(name));
    rule.patterns.is_empty()
        && rule.custom_detectors.is_empty()
        && rule.checker.is_empty()
        && detectors.all(|detector| detector.group() != PERSONAL_DATA)
}

/// Returns the element `masked:KIND` around a colon, which is left after YAML has read a placeholder as a list.
fn without_brackets(text: &str, colon: usize) -> Option<Range<usize>> {
    let (before, rest) = (text.get(..colon)?.strip_suffix("masked")?, text.get(colon + 1..)?);
    let after = rest.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "_.-".contains(c));
    let kind = rest.get(..rest.len() - after.len())?;
    let is_element = match before.strip_suffix(['"', '\'']) {
        Some(lead) => lead.trim_end().ends_with(['[', '-']) && after.starts_with(['"', '\'']),
        None => {
            (before.is_empty() || before.ends_with("- ") || before.ends_with("[ "))
                && (after.is_empty() || after.starts_with(['\r', '\n']) || after.starts_with(" ]"))
        }
    };
    let is_kind = kind.starts_with(char::is_alphabetic)
        && kind.len() <= QUOTED_BYTES_MAX
        && !matches!(kind, "true" | "false" | "yes" | "no");
    (is_element && is_kind).then_some(before.len()..text.len() - after.len())
}

/// Says where in `text` the caller finds the placeholder.
fn describe(placeholder: &str, text: &str, source: Range<usize>) -> String {
    let ending = if placeholder.ends_with(']') || !placeholder.starts_with('[') { "" } else { "...]" };
    let form = if text.get(source.clone()) == Some(placeholder) { "" } else { " in encoded form" };
    let line = text.bytes().take(source.start).filter(|byte| *byte == b'\n').count() + 1;
    let line = if text.contains('\n') { format!(" on line {line}") } else { String::new() };
    format!("{placeholder}{ending}{form}{line}")
}
