//! Finds the external checkers that a change touches, and whether calls depend on them.

use std::collections::BTreeMap;

use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, Checker, NotChecked, RecordName};
use only1mcp_domain::state::State;

/// A checker, and how calls depend on it.
pub struct CheckerUse {
    pub checker: Checker,
    pub is_required: bool,
    /// No call depended on it with this address, protocol and secret before.
    pub is_new: bool,
}

impl CheckerUse {
    pub fn of(checker: &Checker, before: &State, after: &State) -> Self {
        let was_required = before.checker(&checker.tenant, checker.id.as_str()).is_some_and(|old| {
            old.url == checker.url
                && old.r#type == checker.r#type
                && old.secret == checker.secret
                && is_required(before, old)
        });
        Self { checker: checker.clone(), is_required: is_required(after, checker), is_new: !was_required }
    }
}

/// Whether a rule refuses calls when the checker fails.
fn is_required(state: &State, checker: &Checker) -> bool {
    of_tenant(&state.plain.inspection_rules, &checker.tenant).any(|rule| {
        rule.checker == checker.id.as_str()
            && rule.enforces()
            && rule.not_checked.map_or(!checker.fail_open, |choice| choice == NotChecked::Refuse)
    })
}

/// Returns the checkers among the changed records, and those of changed rules. The caller must be allowed to make all
/// changes, because nodes will contact the addresses in them.
pub fn checkers_of_change<'c>(
    changed: impl Iterator<Item = &'c RecordName>,
    before: &State,
    after: &State,
) -> Vec<CheckerUse> {
    let mut found = BTreeMap::new();
    for name in changed.filter(|name| matches!(name.kind.as_str(), "checker" | "inspection_rule")) {
        let id = match after.record(name).map(|record| record.value) {
            Some(AnyRecord::InspectionRule(rule)) => rule.checker,
            _ if name.kind == "checker" => name.name.clone(),
            _ => continue,
        };
        let Some(checker) = after.checker(&name.tenant, &id) else { continue };
        let mut used = CheckerUse::of(checker, before, after);
        // A stored secret goes to a new address only once the audit trail has that change.
        if before
            .checker(&name.tenant, &id)
            .is_some_and(|old| old.url != checker.url && old.secret == checker.secret)
        {
            used.checker.secret.clear();
        }
        found.insert((&name.tenant, id), used);
    }
    found.into_values().collect()
}
