//! The result of inspecting one JSON value with several rules, and what follows from it.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_detectors::{Found, mask};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::inspection::{Finding, Objection};
use only1mcp_domain::limits;
use only1mcp_domain::model::{InspectionAction, InspectionRule, Place};

use crate::cache::{Filters, SearchCache};
use crate::cause::{Cause, refuses};
use crate::duplicates::has_duplicate_member;
use crate::exemptions::Exemptions;
use crate::pointer::{bounded, without_names};
use crate::positions::Positions;
use crate::scanner::Scanner;
use crate::schema::{Schema, Verdict};
use crate::value_search::ValueSearch;
use crate::walk::{Part, Value, rewrite};

/// The kind of the finding of a rule that could not do its check.
pub(crate) const NOT_CHECKED: &str = Finding::NOT_CHECKED;
/// Begins the kinds of findings of the input schema.
const SCHEMA: &str = "schema.";
const DUPLICATE: &str = "schema.duplicate";

#[derive(Clone, Debug, Default)]
pub struct Examination {
    /// The JSON after masking; `None` if it is unchanged.
    pub changed: Option<String>,
    pub findings: Vec<Finding>,
    /// The first enforcing rule that could not do its check, and why.
    pub failed: Option<(RecordId, String)>,
    /// Those in force for the call.
    pub exemptions: Exemptions,
    /// Patterns are also tried on each string of a text that is a JSON object.
    pub reads_nested_json: bool,
    /// The protocol's ids, types and tool names. Entity recognition takes some of them for people or URLs.
    pub identifiers: BTreeSet<String>,
    /// How the arguments must change to fit the input schema.
    advice: Option<String>,
    positions: Positions,
}

impl Examination {
    pub fn new(exemptions: Exemptions) -> Self {
        Self { exemptions, ..Self::default() }
    }

    /// Returns the JSON as it is after masking, given the original.
    pub fn current<'j>(&'j self, json: &'j str) -> &'j str {
        self.changed.as_deref().unwrap_or(json)
    }

    /// Counts `count` more matches.
    pub fn add(&mut self, rule: &InspectionRule, place: Place, kind: &str, pointer: &str, count: u64) {
        let kind = recorded_kind(kind);
        // Content with very many distinct pointers must not fill the memory, so further ones count for the whole.
        let is_full = self.findings.len() >= limits::FINDINGS_MAX / 2;
        let position = |pointer: &str| {
            self.findings.iter().position(|one| {
                one.pointer == pointer && one.kind == kind && one.place == place && one.rule == rule.id
            })
        };
        let has_kind = || self.findings.iter().any(|one| one.kind == kind && one.rule == rule.id);
        let (pointer, known) = match position(bounded(pointer)) {
            None if is_full && has_kind() => ("", position("")),
            known => (bounded(pointer), known),
        };
        match known.and_then(|at| self.findings.get_mut(at)) {
            Some(finding) => finding.count = finding.count.saturating_add(count),
            None => self.findings.push(Finding {
                rule: rule.id.clone(),
                action: rule.action,
                place,
                kind: kind.into_owned(),
                pointer: pointer.to_owned(),
                count,
            }),
        }
    }

    /// Like [`Self::add`], for a search whose matches can stand for text that it did not read.
    pub(crate) fn add_matches(
        &mut self,
        rule: &InspectionRule,
        place: Place,
        kind: &str,
        pointer: &str,
        count: u64,
    ) {
        if kind == NOT_CHECKED {
            let why = "a pattern of the rule takes too many steps on this content";
            self.not_checked(rule, place, Cause::PatternBudget, why);
        } else {
            self.add(rule, place, kind, pointer, count);
        }
    }

    /// Stops the call, unless `rule` only observes. INVARIANT: P5
    pub fn fail(&mut self, rule: &InspectionRule, why: impl Into<String>) {
        if rule.enforces() && self.failed.is_none() {
            self.failed = Some((rule.id.clone(), why.into()));
        }
    }

    /// Searches `json`, or what masking has made of it, with the rules that inspect `place`. All of them see the same
    /// values, so a rule that masks hides nothing from one that refuses.
    pub fn scan(&mut self, scanners: &[Arc<Scanner>], place: Place, json: &str) {
        self.scan_with(None, scanners, place, json);
    }

    /// Finds the same as [`Self::scan`], faster if there is a cache. It must get the same rules for as long as they are valid.
    pub fn scan_with(
        &mut self,
        cache: Option<(&SearchCache, &TenantId)>,
        scanners: &[Arc<Scanner>],
        place: Place,
        json: &str,
    ) {
        let mut searching: Vec<&Arc<Scanner>> = Vec::new();
        for scanner in scanners.iter().filter(|scanner| scanner.rule.inspects(place)) {
            match scanner.error() {
                Some(why) => self.not_checked(&scanner.rule, place, Cause::InvalidRule, why),
                None => searching.extend(scanner.has_searches().then_some(scanner)),
            }
        }
        if searching.is_empty() {
            return;
        }
        let (before, mut found_names) = (self.changed.take(), BTreeSet::new());
        let (exemptions, unfiltered) = (self.exemptions.clone(), Filters::default());
        let cached =
            cache.and_then(|(cache, tenant)| Some((cache, cache.rule_set(tenant, &searching, &exemptions)?)));
        let filters = cached.as_ref().map_or(&unfiltered, |(_, rules)| rules.filters(&searching));
        let mut search = ValueSearch::new(&searching, filters, &exemptions, place, self.reads_nested_json);
        let of_conversation = cached.as_ref().filter(|_| self.reads_nested_json);
        let mut visit = |value: Value<'_>| {
            let known = of_conversation.and_then(|(cache, rules)| {
                Some(cache.outcome(rules.key_of(place, value)?, || search.run(value)))
            });
            let results = known.as_ref().map_or_else(|| search.run(value), |known| known.found());
            let has_matches = || results.iter().any(|(_, found)| !found.matches.is_empty());
            if value.part == Part::Name && (search.has_matched.get() || has_matches()) {
                found_names.insert(value.text.to_owned());
            }
            let mut masked = Vec::new();
            for (at, Found { matches, not_checked }) in results {
                let rule = &searching.get(at)?.rule;
                if let Some(why) = not_checked {
                    self.not_checked(rule, place, Cause::PartlyRead, &why);
                }
                for same in matches.chunk_by(|a, b| a.kind == b.kind) {
                    let kind = same.first().map_or("", |one| one.kind);
                    self.add_matches(rule, place, kind, value.pointer, same.len() as u64);
                    self.positions.add(rule, value, same);
                }
                if rule.action == InspectionAction::Mask {
                    masked.extend(matches);
                }
            }
            (!masked.is_empty()).then(|| mask(value.text, &masked))
        };
        let rewritten = rewrite(before.as_deref().unwrap_or(json), place, &mut visit);
        if let Err(why) = &rewritten {
            let is_json = serde_json::from_str::<&serde_json::value::RawValue>(json).is_ok();
            let cause = if is_json { Cause::TooLarge } else { Cause::Unreadable };
            searching
                .iter()
                .for_each(|scanner| self.not_checked(&scanner.rule, place, cause, &why.to_string()));
        }
        self.changed = rewritten.unwrap_or_default().or(before);
        if !found_names.is_empty() {
            self.hide_names(&found_names);
        }
    }

    /// Takes member names in which something was found out of all pointers, however much they look like fields.
    fn hide_names(&mut self, names: &BTreeSet<String>) {
        for finding in std::mem::take(&mut self.findings) {
            let pointer =
                finding.cause().map_or_else(|| without_names(&finding.pointer, names), str::to_owned);
            let finding = Finding { pointer, ..finding };
            match self.findings.iter_mut().find(|known| known.is_like(&finding)) {
                Some(known) => known.count = known.count.saturating_add(finding.count),
                None => self.findings.push(finding),
            }
        }
    }

    /// Checks `arguments` for the rules that ask for the input schema. Empty arguments are an empty object.
    pub fn validate(&mut self, scanners: &[Arc<Scanner>], schema: &Schema, arguments: &str) {
        let rules = scanners.iter().map(|scanner| &scanner.rule).filter(|rule| rule.input_schema);
        let verdict = schema.check(if matches!(arguments, "" | "null") { "{}" } else { arguments });
        match verdict {
            Verdict::Valid => {}
            Verdict::Breaks(violation) => {
                let kind = format!("{SCHEMA}{}", violation.keyword);
                rules.for_each(|rule| self.add(rule, Place::Arguments, &kind, &violation.pointer, 1));
                self.advice = Some(violation.advice);
                return;
            }
            Verdict::Incomplete(gap) | Verdict::Unknown(gap) => {
                let (why, refuses) = (gap.describe("input"), matches!(verdict, Verdict::Unknown(_)));
                for rule in rules.clone() {
                    self.not_checked_with(rule, Place::Arguments, gap.cause(), &why, refuses);
                }
            }
        }
        // This reads the arguments again, which rules that only observe are spared.
        if rules.clone().any(InspectionRule::enforces)
            && self.failed.is_none()
            && has_duplicate_member(arguments)
        {
            rules.for_each(|rule| self.add(rule, Place::Arguments, DUPLICATE, "", 1));
            self.advice = Some("an object in the arguments has the same member twice".to_owned());
        }
    }

    /// Records that `rule` could not do all of its check, and stops the call if the rule or else the cause says so.
    /// `why` is for the caller. INVARIANT: P5
    pub fn not_checked(&mut self, rule: &InspectionRule, place: Place, cause: Cause, why: &str) {
        self.not_checked_with(rule, place, cause, why, cause.refuses(rule));
    }

    /// Like [`Examination::not_checked`], with another default than that of the cause.
    pub fn not_checked_with(
        &mut self,
        rule: &InspectionRule,
        place: Place,
        cause: Cause,
        why: &str,
        refuses_by_default: bool,
    ) {
        let mut finding = Finding::not_checked(rule.id.clone(), place, cause.name());
        // A rule that masks has masked what its patterns did not search.
        let is_masked = cause == Cause::PatternBudget && rule.action == InspectionAction::Mask;
        let is_refused = refuses(rule, refuses_by_default && !is_masked);
        if is_refused {
            self.fail(rule, why);
        }
        if is_refused || is_masked {
            finding.action = rule.action;
        }
        match self.findings.iter_mut().find(|known| known.is_like(&finding)) {
            Some(known) => known.count = known.count.saturating_add(1),
            None => self.findings.push(finding),
        }
    }

    /// Returns what the rules hold against the call, in their order.
    pub fn objections(&self, scanners: &[Arc<Scanner>]) -> Vec<Objection> {
        scanners.iter().filter_map(|scanner| self.objection(&scanner.rule)).collect()
    }

    fn objection(&self, rule: &InspectionRule) -> Option<Objection> {
        // A checker's findings can have another action than their rule: a change masks, and a refusal cannot.
        let objects = |one: &&Finding| one.kind != NOT_CHECKED && one.action != InspectionAction::Mask;
        let found: Vec<&Finding> =
            self.findings.iter().filter(|one| one.rule == rule.id).filter(objects).collect();
        let is_of_schema = |one: &&Finding| rule.input_schema && one.kind.starts_with(SCHEMA);
        let advice = self.advice.as_ref().filter(|_| found.iter().all(is_of_schema));
        let failure = self.failed.as_ref().filter(|(id, _)| *id == rule.id);
        let reason = match found.first().map(|one| one.action) {
            _ if failure.is_some() => Reason::InspectionFailed,
            None | Some(InspectionAction::Observe | InspectionAction::Mask) => return None,
            Some(InspectionAction::RequireApproval) => Reason::ApprovalRequired,
            Some(InspectionAction::Refuse) if advice.is_some() => Reason::InvalidArguments,
            Some(InspectionAction::Refuse) => Reason::ContentNotAllowed,
        };
        let detail = failure
            .map(|(_, why)| why)
            .or(advice)
            .cloned()
            .unwrap_or_else(|| self.positions.describe(&found));
        Some(Objection { rule: InspectionRule::rule_id(&rule.id), reason, detail })
    }
}

/// Returns the kind as findings and exemptions have it. A checker can report any text.
pub(crate) fn recorded_kind(kind: &str) -> Cow<'_, str> {
    let kind = kind.get(..kind.floor_char_boundary(limits::FINDING_KIND_BYTES_MAX)).unwrap_or_default();
    let is_plain = |c: char| c.is_ascii_graphic();
    if kind.chars().all(is_plain) { kind.into() } else { kind.replace(|c| !is_plain(c), "_").into() }
}
