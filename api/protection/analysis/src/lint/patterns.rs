//! Warns about inspection rules that would act on ordinary text, or that rewrite arguments.

use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::model::{InspectedCalls, InspectionAction, InspectionRule, Place};
use only1mcp_inspection::{OrdinaryMatch, compile_cost, ordinary_matches};

use super::check::{Code, Lint, LintFinding};

/// What one inspection rule may cost to compile.
pub const RULE_COST_BYTES_MAX: usize = 64 << 20;

/// Compiling this much takes about as long as one comparison.
const COST_BYTES_PER_STEP: usize = 64;

impl Lint<'_> {
    pub(super) fn of_inspection_rule(&self, rule: &InspectionRule) -> Vec<LintFinding> {
        let mut warnings = self.of_patterns(rule);
        let id = rule.tools.named_upstream().and_then(|id| UpstreamId::new(id).ok());
        let upstream = id.and_then(|id| upstream_in(self.state, self.tenant, &id));
        let covers_tools =
            rule.covers(InspectedCalls::Mcp) && upstream.is_none_or(|upstream| !upstream.is_model_provider());
        if covers_tools && rule.action == InspectionAction::Mask && rule.inspects(Place::Arguments) {
            let text = "the rule rewrites arguments, so a tool that writes would store a placeholder instead of the value: \
                        set `places: [results, errors, progress]`, and add a rule for `arguments` that refuses or requires approval";
            warnings.push((Code::RewritesArguments, text.to_owned(), Vec::new()));
        }
        warnings
    }

    fn of_patterns(&self, rule: &InspectionRule) -> Vec<LintFinding> {
        let effect = match rule.action {
            InspectionAction::Observe => return Vec::new(),
            InspectionAction::Mask => "be masked",
            InspectionAction::RequireApproval => "need an approval",
            InspectionAction::Refuse => "be refused",
        };
        // A stored rule can be older than the limit.
        let steps =
            || compile_cost(rule, RULE_COST_BYTES_MAX).map_or(usize::MAX, |cost| cost / COST_BYTES_PER_STEP);
        if rule.patterns.is_empty() || self.is_exhausted() || !self.spend(steps()) {
            return Vec::new();
        }
        let warning = |OrdinaryMatch { pattern, examples }| {
            let examples: Vec<String> = examples.iter().map(|text| format!("{text:?}")).collect();
            let text = format!(
                "the pattern `{pattern}` matches ordinary text, such as {}, so harmless calls will {effect}: narrow it, \
                 limit the rule with `tools`, or start with `action: observe`{}",
                examples.join(", "),
                self.matched_items(&rule.tools)
                    .filter(|_| rule.only.is_none())
                    .map(|items| format!(". It covers {items}"))
                    .unwrap_or_default()
            );
            (Code::OrdinaryText, text, Vec::new())
        };
        ordinary_matches(rule).into_iter().map(warning).collect()
    }
}
