//! Derives the status of a standard's controls from the results of checks.

use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{CheckResult, CheckStatus, FrameworkControl};

use crate::check::Check;
use crate::mapping::{qualified, standard};

/// The status of one control.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ControlStatus {
    /// In the standard's numbering.
    pub id: String,
    pub title: String,
    pub status: CheckStatus,
    /// The ids of the results that it depends on.
    pub checks: Vec<String>,
    /// Its numbers in the tenant's frameworks, where they differ.
    pub also_known_as: Vec<String>,
    /// Where to look for evidence.
    pub evidence: String,
}

/// Returns the controls that the mapping has for a standard, then those that only the tenant's frameworks declare.
pub fn control_statuses(
    state: &State,
    tenant: &TenantId,
    standard_id: &str,
    results: &[CheckResult],
) -> Vec<ControlStatus> {
    let frameworks = state.frameworks_of(tenant, standard_id);
    let declared: Vec<&FrameworkControl> = frameworks.flat_map(|framework| &framework.controls).collect();
    let status = |id: &str, title: &str, deciding: &[Check], evidence: String| {
        let name = qualified(standard_id, id);
        let own: Vec<&CheckResult> =
            results.iter().filter(|result| result.controls.contains(&name)).collect();
        let is_alias = |control: &&&FrameworkControl| {
            control.id != id && control.ids_in_standard().iter().any(|one| one == id)
        };
        let mut also_known_as: Vec<String> =
            declared.iter().filter(is_alias).map(|control| control.id.clone()).collect();
        also_known_as.sort_unstable();
        also_known_as.dedup();
        ControlStatus {
            id: id.to_owned(),
            title: title.to_owned(),
            status: worst(&own, deciding),
            checks: own.iter().map(|result| result.id.to_string()).collect(),
            also_known_as,
            evidence,
        }
    };
    let mapped = standard(standard_id).map(|standard| standard.controls).unwrap_or_default();
    let mut all: Vec<ControlStatus> = mapped
        .iter()
        .map(|control| status(control.id, control.title, control.deciding, control.evidence.to_owned()))
        .collect();
    for control in &declared {
        for id in control.ids_in_standard() {
            if all.iter().all(|known| known.id != *id) {
                all.push(status(id, &control.description, &[], control.evidence.join("; ")));
            }
        }
    }
    all
}

/// Only the deciding checks make a control met. Current evidence does not, because the gateway has not read the document.
fn worst(results: &[&CheckResult], deciding: &[Check]) -> CheckStatus {
    let has = |status: CheckStatus| results.iter().any(|result| result.status() == status);
    let is_met = |check: &Check| {
        results.iter().any(|result| result.id.as_str() == check.name() && result.status() == CheckStatus::Met)
    };
    if has(CheckStatus::NotMet) {
        CheckStatus::NotMet
    } else if has(CheckStatus::Unknown) {
        CheckStatus::Unknown
    } else if !deciding.is_empty() && deciding.iter().all(is_met) {
        CheckStatus::Met
    } else {
        CheckStatus::Outside
    }
}
