//! Checks that the regular expressions of a record compile, which `apply` leaves to the proposer. Compiling takes
//! thousands of times the memory of the text, so sizes are checked first and nothing compiled is kept.

use only1mcp_domain::limits::{ARGUMENT_CONDITIONS_MAX, CONDITION_TEXT_BYTES_MAX};
use only1mcp_domain::model::{AnyRecord, CallConditions, InspectionRule, Pattern};
use only1mcp_inspection::Scanner;

use crate::error::AdminError;

pub(crate) fn conditions_of(record: &AnyRecord) -> Option<&CallConditions> {
    match record {
        AnyRecord::Tenant(tenant) => tenant.constraints.calls.as_deref(),
        AnyRecord::Role(role) => role.constraints.calls.as_deref(),
        AnyRecord::Grant(grant) => grant.conditions.calls.as_deref(),
        AnyRecord::Deny(rule) => rule.when.as_deref(),
        AnyRecord::Restriction(rule) => rule.when.as_deref(),
        _ => None,
    }
}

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

/// Compiles a rule whose size a dry run has accepted.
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
