//! Describes how rules changed a call's arguments: for its caller, and for a later run with the changed arguments.

use only1mcp_domain::decide::Reason;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::inspection::{ArgumentReport, Finding, Objection};
use only1mcp_domain::model::{InspectionAction, InspectionRule};
use serde::{Deserialize, Serialize};

use super::examine::CallInspection;

/// The summary must fit into the id of a task.
const SUMMARY_BYTES_MAX: usize = 200;

/// The outcome of an inspection that changed the arguments. Nodes of different versions read it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ArgumentChanges {
    /// Kinds and pointers, without values.
    pub summary: String,
    /// A digest of the rules and their revisions.
    rules: String,
    /// The rules that require an approval.
    asking: Vec<String>,
}

impl CallInspection {
    /// `None` if the arguments are sent as they were received.
    pub fn argument_changes(&self) -> Option<ArgumentChanges> {
        self.changed.as_ref()?;
        let ArgumentReport { rules, findings, objections } = &*self.report;
        let asking = objections.iter().filter(|one| one.reason == Reason::ApprovalRequired);
        let asking = asking.map(|one| one.rule.to_string()).collect();
        Some(ArgumentChanges { summary: summarize(findings), rules: digest(rules), asking })
    }
}

impl ArgumentChanges {
    /// Whether exactly these rules made the changes. They need not inspect their own output.
    pub(super) fn are_by(&self, rules: &[(RecordId, u64)]) -> bool {
        self.rules == digest(rules)
    }

    /// Returns the approvals that the original arguments need. Masking may have removed what the rules found.
    pub(super) fn objections(&self, rules: &[(RecordId, u64)]) -> Vec<Objection> {
        let rules = rules.iter().map(|(id, _)| InspectionRule::rule_id(id));
        let asking = rules.filter(|rule| self.asking.iter().any(|known| known == rule.as_str()));
        let detail = "found in the arguments before they were changed";
        asking
            .map(|rule| Objection { rule, reason: Reason::ApprovalRequired, detail: detail.to_owned() })
            .collect()
    }
}

fn digest(rules: &[(RecordId, u64)]) -> String {
    let lines: Vec<String> = rules.iter().map(|(id, revision)| format!("{id} {revision}")).collect();
    let text: &str = &lines.join("\n");
    Sha3::digest(text).to_string()
}

fn summarize(findings: &[Finding]) -> String {
    let describe = |one: &Finding| match one.pointer.as_str() {
        "" => one.kind.clone(),
        cause if one.cause().is_some() => format!("text that was not checked because of {cause}"),
        pointer => format!("{} at {pointer}", one.kind),
    };
    let changes: Vec<_> =
        findings.iter().filter(|one| one.action == InspectionAction::Mask).map(describe).collect();
    let mut summary = changes.join(", ");
    if summary.len() > SUMMARY_BYTES_MAX {
        summary.truncate(summary.floor_char_boundary(SUMMARY_BYTES_MAX));
        summary.push_str("...");
    }
    summary
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::model::Place;

    use super::*;

    #[test]
    fn a_cause_is_not_described_as_a_location() {
        let finding = Finding::not_checked(RecordId::new("r").unwrap(), Place::Arguments, "pattern_budget");
        let summary = summarize(&[Finding { action: InspectionAction::Mask, ..finding }]);
        assert_eq!(summary, "text that was not checked because of pattern_budget");
    }
}
