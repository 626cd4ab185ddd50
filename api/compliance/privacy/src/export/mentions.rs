//! The settings that name a person. They belong to the tenant and can name others too, so only their ids are shown.

use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Approvers, AttributionTarget, DenySubject};
use only1mcp_domain::state::State;
use serde_json::{Value, json};

use super::Person;

pub(super) fn mentions(state: &State, person: &Person) -> Vec<Value> {
    let (records, Person { tenant, id, is_own }) = (&state.plain, person);
    let mut all = Vec::new();
    let mut add = |is_named: bool, kind: &str, record: &str, role: &str| {
        if is_named {
            all.push(json!({"kind": kind, "id": record, "as": role}));
        }
    };
    let is_person = |name: &String| name == id.as_str();
    let approves = |approvers: &Approvers| approvers.principals.contains(id) || approvers.relays.contains(id);

    let keys = state.lookup.keys_of(tenant, id).map(|key| AttributionTarget::Key(key.as_str()));
    for target in std::iter::once(AttributionTarget::Principal(id.as_str())).chain(keys) {
        if let Some(found) = target.key(tenant).and_then(|key| records.attributions.get(&key)) {
            let role = format!("cost center {:?}, team {:?}", found.value.cost_center, found.value.team);
            add(true, "attribution", found.value.id.as_str(), &role);
        }
    }
    for budget in of_tenant(&state.budgets, tenant) {
        add(budget.scope.principal.as_ref() == Some(id), "budget", budget.id.as_str(), "subject");
    }
    for one in state.overrides_of(tenant, id.as_str()) {
        add(true, "budget_override", one.id.as_str(), "subject");
    }
    // A rule that only observes is monitoring.
    for rule in of_tenant(&state.denies, tenant).filter(|rule| !(*is_own && rule.observe)) {
        let is_subject = matches!(&rule.subject, DenySubject::Principal(named) if named == id);
        add(is_subject, "deny", rule.id.as_str(), "subject");
    }
    for rule in of_tenant(&state.restrictions, tenant) {
        add(approves(&rule.approvers), "restriction", rule.id.as_str(), "approver");
    }
    for rule in of_tenant(&records.inspection_rules, tenant) {
        add(approves(&rule.approvers), "inspection_rule", rule.id.as_str(), "approver");
    }
    for offer in of_tenant(&records.access_offers, tenant) {
        add(approves(&offer.approvers), "access_offer", offer.id.as_str(), "approver");
    }
    for schedule in of_tenant(&records.schedules, tenant) {
        let is_of_tenant = ["", tenant.as_str()].contains(&schedule.run_as_tenant.as_str());
        add(is_of_tenant && is_person(&schedule.run_as), "schedule", schedule.id.as_str(), "runs it");
    }
    for review in of_tenant(&records.access_reviews, tenant) {
        let is_reviewer = review.reviewers.iter().chain(review.team_reviewers.values()).any(is_person);
        add(is_reviewer, "access_review", review.id.as_str(), "reviewer");
    }
    for incident in of_tenant(&records.incidents, tenant).filter(|_| !*is_own) {
        add(is_person(&incident.principal), "incident", incident.id.as_str(), "subject");
        add(incident.legal_holds.iter().any(is_person), "incident", incident.id.as_str(), "under legal hold");
    }
    for stop in of_tenant(&records.stops, tenant) {
        add(stop.principal.as_ref() == Some(id), "stop", stop.id.as_str(), "subject");
    }
    all
}

#[cfg(test)]
mod tests {
    use only1mcp_proto::markers::Target;

    #[test]
    fn every_kind_that_names_a_principal_is_exported() {
        let here = "access_offer access_review attribution budget budget_override deny incident inspection_rule restriction schedule stop";
        // Other sections have these (the members of a group are grants), except that a provider names only a service account.
        let elsewhere =
            "api_key approval credential exposure grant group lease link provider scim_user upstream_login";
        for kind in only1mcp_files::all_kinds() {
            let names_one = kind.references().iter().any(|(_, markers)| {
                matches!(
                    markers.target,
                    Some(Target::Record("principal") | Target::Actor | Target::AttributionId)
                )
            });
            let is_listed = here.split(' ').chain(elsewhere.split(' ')).any(|name| name == kind.name);
            assert_eq!(
                names_one, is_listed,
                "{}: `mentions` must report the records that name a person",
                kind.name
            );
        }
    }
}
