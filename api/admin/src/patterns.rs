//! Checks that the regular expressions of a record compile, which `apply` leaves to the proposer. Compiling takes
//! thousands of times the memory of the text, so sizes are checked first and nothing compiled is kept.

use only1mcp_analysis::lint::RULE_COST_BYTES_MAX;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::{ARGUMENT_CONDITIONS_MAX, CONDITION_TEXT_BYTES_MAX};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{CallConditions, InspectionRule, Pattern};
use only1mcp_domain::state::State;
use only1mcp_inspection::{Scanner, compile_cost};

use crate::error::AdminError;

/// What all inspection rules of a tenant may cost to compile.
const TENANT_COST_BYTES_MAX: usize = 256 << 20;

/// Conditions beyond the limits are skipped, because `apply` refuses them.
pub(crate) fn check_conditions(conditions: &CallConditions) -> Result<(), AdminError> {
    let arguments = conditions.arguments.iter().take(ARGUMENT_CONDITIONS_MAX);
    let texts = arguments.filter_map(|one| one.pattern.as_ref()).map(Pattern::as_str);
    texts
        .filter(|text| text.len() <= CONDITION_TEXT_BYTES_MAX)
        // The record's own pattern would keep its compiled form.
        .try_for_each(|text| Pattern::new(text).check())
        .map_err(|why| AdminError::invalid("pattern", why))
}

/// Whether `rule` has a pattern or custom detector that `stored` lacks. Only then is its cost checked, so that a stored
/// rule beyond the limits can still be switched off or reduced.
pub(crate) fn adds_patterns(rule: &InspectionRule, stored: Option<&InspectionRule>) -> bool {
    fn adds<T: PartialEq>(new: &[T], old: Option<&Vec<T>>) -> bool {
        let count = |all: &[T], wanted: &T| all.iter().filter(|one| *one == wanted).count();
        new.iter().any(|one| old.is_none_or(|old| count(new, one) > count(old, one)))
    }
    adds(&rule.patterns, stored.map(|stored| &stored.patterns))
        || adds(&rule.custom_detectors, stored.map(|stored| &stored.custom_detectors))
}

pub(crate) fn check_rule_cost(rule: &InspectionRule) -> Result<(), AdminError> {
    check_cost([rule], RULE_COST_BYTES_MAX, "its patterns")
}

pub(crate) fn check_tenant_cost(state: &State, tenant: &TenantId) -> Result<(), AdminError> {
    let rules = of_tenant(&state.plain.inspection_rules, tenant);
    check_cost(rules, TENANT_COST_BYTES_MAX, "the patterns of all rules of the tenant")
}

fn check_cost<'r>(
    rules: impl IntoIterator<Item = &'r InspectionRule>,
    max: usize,
    subject: &str,
) -> Result<(), AdminError> {
    let left = rules.into_iter().try_fold(max, |left, rule| Some(left - compile_cost(rule, left)?));
    left.map(drop).ok_or_else(|| {
        let advice = r"use fewer patterns and keywords, smaller repetition counts, or narrow classes such as [a-z0-9_] for \w";
        AdminError::invalid("inspection_rule", format!("{subject} would take more than {} MiB to compile: {advice}", max >> 20))
    })
}

/// Compiles a rule whose size and cost were accepted.
/// Errors: `Invalid`; `Overloaded` once the result is no longer wanted.
pub(crate) fn check_inspection_rule(
    rule: &InspectionRule,
    is_wanted: &dyn Fn() -> bool,
) -> Result<(), AdminError> {
    // The patterns share one memory limit, but each custom detector has its own.
    let patterns = InspectionRule { custom_detectors: Vec::new(), ..rule.clone() };
    let detectors = rule.custom_detectors.iter().map(|one| InspectionRule {
        custom_detectors: vec![one.clone()],
        ..InspectionRule::new(rule.tenant.clone(), rule.id.clone(), rule.tools.clone())
    });
    for part in std::iter::once(patterns).chain(detectors) {
        if !is_wanted() {
            return Err(AdminError::Overloaded);
        }
        if let Some(why) = Scanner::new(&part, &[]).error() {
            return Err(AdminError::invalid("inspection_rule", why));
        }
    }
    Ok(())
}
