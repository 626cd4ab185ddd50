//! Warns about inspection rules that would act on ordinary text.

use only1mcp_domain::model::{InspectionAction, InspectionRule};
use only1mcp_inspection::{OrdinaryMatch, ordinary_matches};

use super::check::{Code, Lint, LintFinding};

/// What compiling one pattern costs, in comparisons.
const STEPS_PER_PATTERN: usize = 1_000;

impl Lint<'_> {
    pub(super) fn of_inspection_rule(&self, rule: &InspectionRule) -> Vec<LintFinding> {
        let effect = match rule.action {
            InspectionAction::Observe => return Vec::new(),
            InspectionAction::Mask => "be masked",
            InspectionAction::RequireApproval => "need an approval",
            InspectionAction::Refuse => "be refused",
        };
        if !self.spend(rule.patterns.len() * STEPS_PER_PATTERN) {
            return Vec::new();
        }
        let warning = |OrdinaryMatch { pattern, examples }| {
            let examples: Vec<String> = examples.iter().map(|text| format!("{text:?}")).collect();
            let text = format!(
                "the pattern `{pattern}` matches ordinary text, such as {}, so harmless calls will {effect}: narrow it, \
                 limit the rule with `tools`, or start with `action: observe`",
                examples.join(", ")
            );
            (Code::OrdinaryText, text, Vec::new())
        };
        ordinary_matches(rule).into_iter().map(warning).collect()
    }
}
