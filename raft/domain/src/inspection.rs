//! What inspecting a call yields: findings for the audit trail, and objections for its admission. Neither contains the
//! value that was found.

use std::fmt;

use crate::decide::Reason;
use crate::ids::{RecordId, RuleId};
use crate::limits;
use crate::model::{InspectionAction, Place};

/// The name of a finding's detail in an audit event, before its number.
const DETAIL_PREFIX: &str = "finding ";

/// The matches of one kind that one rule found at one pointer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    pub rule: RecordId,
    pub action: InspectionAction,
    pub place: Place,
    /// A detector's name, `pattern.N` or `schema.KEYWORD`. It has no spaces.
    pub kind: String,
    /// A JSON pointer; empty for the whole value. `*` replaces list indexes, and member names that could be data.
    /// A `not_checked` finding is always about the whole value, and has its cause here.
    pub pointer: String,
    pub count: u64,
}

impl Finding {
    /// The kind of a finding that is neither a match nor a pass: the check could not be done.
    pub const NOT_CHECKED: &str = "not_checked";

    /// Returns the finding for content that passed unchecked.
    pub fn not_checked(rule: RecordId, place: Place, cause: &str) -> Self {
        let (kind, pointer) = (Self::NOT_CHECKED.to_owned(), cause.to_owned());
        Self { rule, action: InspectionAction::Observe, place, kind, pointer, count: 1 }
    }

    /// Why the check could not be done, which older events leave empty; `None` for a match.
    pub fn cause(&self) -> Option<&str> {
        (self.kind == Self::NOT_CHECKED).then_some(&self.pointer)
    }

    /// The JSON pointer, without a cause.
    pub fn json_pointer(&self) -> &str {
        if self.cause().is_some() { "" } else { &self.pointer }
    }

    /// Returns the findings as details of an audit event.
    pub fn to_details(findings: &[Self]) -> impl Iterator<Item = (String, String)> {
        (1u32..).zip(findings).map(|(number, one)| (format!("{DETAIL_PREFIX}{number}"), one.to_string()))
    }

    /// Reads the findings among the details of an audit event.
    pub fn of_details(details: &[(String, String)]) -> impl Iterator<Item = Self> {
        details.iter().filter_map(|(name, value)| Self::of_detail(name, value))
    }

    /// `None` if the detail is not a finding.
    pub fn of_detail(name: &str, value: &str) -> Option<Self> {
        name.strip_prefix(DETAIL_PREFIX)?;
        let mut fields = value.splitn(6, ' ');
        let mut field = |name: &str| fields.next()?.strip_prefix(name)?.strip_prefix('=');
        Some(Self {
            rule: RecordId::new(field("rule")?).ok()?,
            action: InspectionAction::parse(field("action")?)?,
            place: Place::parse(field("place")?)?,
            kind: field("kind")?.to_owned(),
            count: field("count")?.parse().ok()?,
            pointer: field("pointer")?.to_owned(),
        })
    }

    /// Whether the two differ at most in their counts.
    pub fn is_like(&self, other: &Self) -> bool {
        (&self.rule, self.place, &self.kind, &self.pointer)
            == (&other.rule, other.place, &other.kind, &other.pointer)
    }

    /// Keeps as many findings as one audit event holds, preferring those of the strictest rules.
    pub fn bound(findings: &mut Vec<Self>) {
        if findings.len() > limits::FINDINGS_MAX {
            let strictness =
                |one: &Self| InspectionAction::ALL.iter().position(|action| *action == one.action);
            // Without one of these, the call would look fully checked.
            let gap = findings.iter().find(|one| one.cause().is_some()).cloned();
            let is_first_gap = |one: &Self| gap.as_ref() == Some(one);
            findings.sort_by_key(|one| std::cmp::Reverse((is_first_gap(one), strictness(one))));
            findings.truncate(limits::FINDINGS_MAX);
        }
    }
}

/// The form in audit events, which is frozen.
impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rule, action, place, kind, pointer, count } = self;
        let (action, place) = (action.name(), place.name());
        write!(f, "rule={rule} action={action} place={place} kind={kind} count={count} pointer={pointer}")
    }
}

/// Why a call that policy allows is not admitted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Objection {
    /// With the prefix of its kind, as `inspection:no-secrets`.
    pub rule: RuleId,
    /// An approval under the rule satisfies [`Reason::ApprovalRequired`]. Any other reason refuses the call.
    pub reason: Reason,
    /// For the caller.
    pub detail: String,
}

/// The result of inspecting a call's arguments.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ArgumentReport {
    /// The rules that the call passes through, with their revisions.
    pub rules: Vec<(RecordId, u64)>,
    pub findings: Vec<Finding>,
    /// In the order in which the rules ran.
    pub objections: Vec<Objection>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(action: InspectionAction, pointer: &str) -> Finding {
        Finding {
            rule: RecordId::new("cards").unwrap(),
            action,
            place: Place::Results,
            kind: "payment_card".to_owned(),
            pointer: pointer.to_owned(),
            count: 2,
        }
    }

    #[test]
    fn findings_are_read_back_from_details() {
        let findings = ["/rows/*/card number", ""].map(|pointer| finding(InspectionAction::Mask, pointer));
        let mut details: Vec<_> = Finding::to_details(&findings).collect();
        let text =
            "rule=cards action=mask place=results kind=payment_card count=2 pointer=/rows/*/card number";
        assert_eq!(details[0], ("finding 1".to_owned(), text.to_owned()));
        details.push(("why".to_owned(), text.to_owned()));
        assert_eq!(Finding::of_details(&details).collect::<Vec<_>>(), findings);
    }

    #[test]
    fn findings_max_keeps_the_strictest() {
        let mut findings = vec![finding(InspectionAction::Observe, "/a"); limits::FINDINGS_MAX];
        Finding::bound(&mut findings);
        assert_eq!(findings.len(), limits::FINDINGS_MAX);
        findings.push(finding(InspectionAction::Refuse, "/b"));
        Finding::bound(&mut findings);
        assert_eq!((findings.len(), findings[0].action), (limits::FINDINGS_MAX, InspectionAction::Refuse));
        let gap = Finding::not_checked(findings[0].rule.clone(), Place::Results, "too_large");
        findings.push(gap.clone());
        Finding::bound(&mut findings);
        assert!(findings.contains(&gap));
    }
}
