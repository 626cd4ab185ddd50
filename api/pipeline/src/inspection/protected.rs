//! Keeps rules from changing the values that a protocol depends on, such as signatures, media and limits.

use std::collections::BTreeSet;
use std::ops::Range;

use only1mcp_domain::model::{InspectionAction, InspectionRule, Place};
use only1mcp_inspection::{Cause, Examination};
use serde_json::{Value, json};

use super::examine::{CallInspection, SCAN_IN_PLACE_BYTES_MAX};

/// A longer protected value is more than a few ids or settings.
const SETTING_BYTES: usize = 1_024;

/// Returns the protected values of a JSON text, in order and disjoint; `None` if it cannot be read. It must find the
/// same paths after the values that are not inspected are replaced by `null`.
pub type FindProtected = fn(Place, &str) -> Option<Vec<Protected>>;

/// A JSON value that no rule may change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Protected {
    /// Identifies the value after others have changed. It is never recorded.
    pub path: String,
    pub range: Range<usize>,
    pub protection: Protection,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Protection {
    /// It is inspected, and the content is refused if a rule would change it.
    Fixed,
    /// Like `Fixed`, but a rule that allows unchecked content lets it pass unmasked.
    Signed,
    /// It holds no text, and is not inspected.
    Opaque,
    /// It repeats a text in another form. It is not inspected, and is emptied if a rule changes anything.
    Derived,
}

impl Protected {
    /// Returns `json` with its derived values emptied; `None` if they are empty already.
    pub fn without_derived(json: &str, all: &[Self]) -> Option<String> {
        let changed = all
            .iter()
            .filter(|one| one.protection == Protection::Derived && one.restored(json) != one.source(json));
        let edits: Vec<_> = changed.map(|one| (one.range.clone(), one.restored(json))).collect();
        (!edits.is_empty()).then(|| replace(json, edits))
    }

    fn source<'j>(&self, json: &'j str) -> &'j str {
        json.get(self.range.clone()).unwrap_or_default()
    }

    fn inspected<'j>(&self, json: &'j str) -> &'j str {
        if matches!(self.protection, Protection::Fixed | Protection::Signed) {
            self.source(json)
        } else {
            "null"
        }
    }

    /// Returns its words that are ids, types, settings or the name of a tool.
    fn identifiers(&self, json: &str) -> Vec<String> {
        let source = self.source(json);
        if self.protection != Protection::Fixed || source.len() > SETTING_BYTES || source.contains('\\') {
            return Vec::new();
        }
        let is_identifier = |word: &&str| {
            word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-./".contains(&byte))
                && (self.path.ends_with("/name")
                    || word.chars().find(char::is_ascii_alphabetic).is_some_and(char::is_lowercase))
        };
        source.split('"').skip(1).step_by(2).filter(is_identifier).map(str::to_owned).collect()
    }

    fn restored<'j>(&self, json: &'j str) -> &'j str {
        match self.protection {
            Protection::Fixed | Protection::Signed | Protection::Opaque => self.source(json),
            Protection::Derived if self.source(json).starts_with('[') => "[]",
            Protection::Derived => "null",
        }
    }
}

impl CallInspection {
    pub(super) async fn examine_protected(
        &self,
        find: FindProtected,
        place: Place,
        json: &str,
        asks_checkers: bool,
    ) -> Examination {
        let Some(protected) = self.find_protected(find, place, json).await else {
            if place == Place::Errors {
                return Box::pin(self.examine_text(place, json, asks_checkers)).await;
            }
            // What a rule lets pass unchecked still gets the checks that are possible.
            let mut examination = self.examine_all(place, json, false, BTreeSet::new()).await;
            for rule in self.rules().filter(|rule| rule.scans_values() && rule.inspects(place)) {
                examination.not_checked(
                    rule,
                    place,
                    Cause::Unreadable,
                    "it is not JSON, or has too many parts",
                );
            }
            if examination.changed.take().is_some() {
                self.refuse_change(place, &mut examination);
            }
            return examination;
        };
        let inspected = replace(json, protected.iter().map(|one| (one.range.clone(), one.inspected(json))));
        let identifiers = if asks_checkers && self.checkers.is_some() {
            protected.iter().flat_map(|one| one.identifiers(json)).collect()
        } else {
            BTreeSet::new()
        };
        let mut examination = self.examine_all(place, &inspected, asks_checkers, identifiers).await;
        drop(inspected);
        if let Some(changed) = examination.changed.take() {
            let moved = self.find_protected(find, place, &changed).await;
            match moved.and_then(|moved| restore(json, protected, &changed, moved)) {
                Some((restored, has_unmasked)) => {
                    examination.changed = Some(restored);
                    if has_unmasked {
                        self.leave_signed(place, &mut examination);
                    }
                }
                None => self.refuse_change(place, &mut examination),
            }
        }
        examination
    }

    async fn find_protected(&self, find: FindProtected, place: Place, json: &str) -> Option<Vec<Protected>> {
        if json.len() <= SCAN_IN_PLACE_BYTES_MAX {
            return find(place, json);
        }
        let json = json.to_owned();
        self.offload(move || find(place, &json)).await.flatten()
    }

    /// A signed block keeps its match only if every rule that has masked something allows that. INVARIANT: P5
    fn leave_signed(&self, place: Place, examination: &mut Examination) {
        let masking: Vec<_> = self.rules().filter(|rule| has_masked(rule, examination)).collect();
        if masking.is_empty() {
            self.refuse_change(place, examination);
        }
        for rule in masking {
            examination.not_checked(rule, place, Cause::SignedBlock, "masking would change a signed block");
        }
    }

    /// Inspects a body, such as a proxy's error page, as one text.
    async fn examine_text(&self, place: Place, text: &str, asks_checkers: bool) -> Examination {
        let json = json!({"text": text}).to_string();
        let mut examination =
            self.examine_all(place, &json, asks_checkers && !text.is_empty(), BTreeSet::new()).await;
        if let Some(changed) = examination.changed.take() {
            let changed: Value = serde_json::from_str(&changed).unwrap_or_default();
            examination.changed = changed.get("text").and_then(Value::as_str).map(str::to_owned);
            if examination.changed.is_none() {
                self.refuse_change(place, &mut examination);
            }
        }
        examination
    }

    /// INVARIANT: P5
    fn refuse_change(&self, place: Place, examination: &mut Examination) {
        let enforcing = self.rules().filter(|rule| rule.enforces() && rule.inspects(place));
        let masking = enforcing.min_by_key(|rule| !has_masked(rule, examination));
        if let Some(rule) = masking {
            examination.fail(rule, "masking would change a signed block, a file, an id or a setting");
        }
    }
}

fn has_masked(rule: &InspectionRule, examination: &Examination) -> bool {
    examination.findings.iter().any(|one| one.rule == rule.id && one.action == InspectionAction::Mask)
}

/// Returns `changed` with the protected values of `original`, and whether that undid a change to a signed one.
/// `None` if another was changed, added or removed.
fn restore(
    original: &str,
    mut before: Vec<Protected>,
    changed: &str,
    mut after: Vec<Protected>,
) -> Option<(String, bool)> {
    if before.len() != after.len() {
        return None;
    }
    // A checker may reorder members, and spell values differently.
    before.sort_by(|a, b| a.path.cmp(&b.path));
    after.sort_by(|a, b| a.path.cmp(&b.path));
    let (mut edits, mut has_unmasked) = (Vec::new(), false);
    for (old, new) in before.iter().zip(after) {
        let is_changed = !is_same(old.inspected(original), new.source(changed));
        has_unmasked |= is_changed;
        if old.path != new.path || (is_changed && old.protection != Protection::Signed) {
            return None;
        }
        edits.push((new.range, old.restored(original)));
    }
    edits.sort_by_key(|(range, _)| range.start);
    Some((replace(changed, edits), has_unmasked))
}

fn is_same(old: &str, new: &str) -> bool {
    // A tree takes many times the memory of its text.
    let parse = |json: &str| {
        let is_small = json.starts_with('"') || json.len() <= SCAN_IN_PLACE_BYTES_MAX;
        is_small.then(|| serde_json::from_str::<Value>(json).ok()).flatten()
    };
    // A tree has only the last member of a name, so it would not show a placeholder in an earlier one.
    let placeholders = |json: &str| json.matches("[masked:").count();
    old == new
        || (placeholders(old) == placeholders(new) && parse(old).is_some_and(|old| Some(old) == parse(new)))
}

fn replace<'v>(json: &str, edits: impl IntoIterator<Item = (Range<usize>, &'v str)>) -> String {
    let (mut changed, mut copied) = (String::new(), 0);
    for (range, value) in edits {
        changed.extend([json.get(copied..range.start).unwrap_or_default(), value]);
        copied = range.end;
    }
    changed + json.get(copied..).unwrap_or_default()
}
