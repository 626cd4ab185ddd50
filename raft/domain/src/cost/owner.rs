//! Finds the cost center and team that pay for a call.

use crate::agent::AgentId;
use crate::groups::CallGroups;
use crate::ids::{ApiKeyId, PrincipalId, ProjectId, TenantId};
use crate::limits::{FEATURE_LEVEL_DEFAULTS, LABEL_BYTES_MAX, RELEASE_36};
use crate::model::{Attribution, AttributionTarget, Tags};
use crate::state::State;

/// The cost center and team of a call. Each is empty if no source sets it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CostOwner {
    pub cost_center: String,
    pub team: String,
    /// See [`State::first_key`].
    pub key: Option<ApiKeyId>,
    /// See [`State::runs_of_call`].
    pub runs: Vec<ApiKeyId>,
    /// Replaces the caller's agent in the cost record. No decision reads it. Feature level 37.
    pub declared_agent: Option<AgentId>,
    /// The caller's only project, if the call names none. It counts for costs, never for access. Feature level 37.
    pub implied_project: Option<ProjectId>,
    /// See [`State::groups_to_record`]. No decision reads it.
    pub groups: Option<CallGroups>,
}

/// A caller, as far as attribution depends on it.
#[derive(Clone, Copy, Debug)]
pub struct Spender<'a> {
    pub tenant: &'a TenantId,
    pub principal: &'a PrincipalId,
    pub project: Option<&'a ProjectId>,
    pub key: Option<&'a ApiKeyId>,
    /// See [`State::groups_of`].
    pub groups: &'a [String],
}

impl CostOwner {
    /// Returns the owner of a call that `payer` pays for. For each field the first source that sets it wins: key,
    /// project, principal, its groups, its attribute, and last the tenant's cost center. `attributes` is called only if
    /// the tenant uses attributes, because they may have to be decrypted.
    pub fn of(
        state: &State,
        payer: &TenantId,
        spender: Spender<'_>,
        attributes: impl FnOnce() -> Option<Tags>,
    ) -> Self {
        let key = spender.key.filter(|_| state.feature_level() >= RELEASE_36);
        let implies = spender.project.is_none()
            && spender.tenant == payer
            && state.feature_level() >= FEATURE_LEVEL_DEFAULTS;
        let caller =
            implies.then(|| state.principals.get(&(payer.clone(), spender.principal.clone()))).flatten();
        let implied =
            caller.filter(|one| one.value.projects.len() == 1).and_then(|one| one.value.projects.first());
        let mut owner = Self {
            implied_project: implied.cloned(),
            key: key.and_then(|key| state.first_key(payer, key)).cloned(),
            runs: state.runs_of_call(key),
            ..Self::default()
        };
        let find = |target: AttributionTarget<'_>| -> Option<&Attribution> {
            Some(&state.plain.attributions.get(&target.key(payer)?)?.value)
        };
        // A caller from another tenant may have the same id as one of the payer's own. INVARIANT: P7
        if spender.tenant == payer && !state.plain.attributions.is_empty() {
            let targets = [
                spender.key.map(|key| AttributionTarget::Key(state.root_key(key).as_str())),
                spender.project.or(implied).map(|project| AttributionTarget::Project(project.as_str())),
                Some(AttributionTarget::Principal(spender.principal.as_str())),
            ];
            let groups =
                state.references_to_groups(payer, spender.groups).into_iter().map(AttributionTarget::Group);
            for attribution in targets.into_iter().flatten().chain(groups).filter_map(find) {
                owner.fill(&attribution.cost_center, &attribution.team);
            }
            if let Some(names) = find(AttributionTarget::Tenant) {
                let attributes = attributes().unwrap_or_default();
                let value = |name: &String| {
                    attributes
                        .get(name)
                        .map(String::as_str)
                        .filter(|value| is_label(value))
                        .unwrap_or_default()
                };
                owner.fill(value(&names.cost_center_attribute), value(&names.team_attribute));
            }
        }
        owner.fill(state.tenants.get(payer).map_or("", |tenant| &tenant.value.cost_center), "");
        owner
    }

    /// Sets the fields that are still empty.
    fn fill(&mut self, cost_center: &str, team: &str) {
        for (field, value) in [(&mut self.cost_center, cost_center), (&mut self.team, team)] {
            if field.is_empty() {
                value.clone_into(field);
            }
        }
    }
}

/// An attribute may be longer than a cost record allows.
fn is_label(value: &str) -> bool {
    value.len() <= LABEL_BYTES_MAX && !value.chars().any(char::is_control)
}
