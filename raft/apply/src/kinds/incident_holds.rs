//! Keeps the principals that open incidents list under a legal hold.
//!
//! A person has one hold, with one reason. An incident replaces no other reason, and lifts only its own hold. If another
//! open incident lists the person, the hold passes to that one.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Incident, Subject};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::kinds::tenant::not_found;
use crate::validate::{Check, distinct, invalid, list_of};

fn reason(incident: &Incident) -> String {
    format!("incident {}", incident.id)
}

pub(crate) fn open_incidents<'s>(
    state: &'s State,
    tenant: &'s TenantId,
) -> impl Iterator<Item = &'s Incident> {
    of_tenant(&state.plain.incidents, tenant).filter(|incident| incident.is_open())
}

pub(super) fn check(state: &State, incident: &Incident, old: Option<&Incident>) -> Check {
    list_of("legal_holds", incident.legal_holds.len(), limits::INCIDENT_HOLDS_MAX)?;
    distinct("legal_holds", &incident.legal_holds)?;
    for name in &incident.legal_holds {
        let id = PrincipalId::new(name).map_err(|error| invalid("legal_holds", error.to_string()))?;
        let is_new = incident.is_open() && old.is_none_or(|old| !old.legal_holds.contains(name));
        if is_new && !state.can_be_held(&incident.tenant, &id) {
            return Err(not_found("principal", name));
        }
    }
    Ok(())
}

/// Places and lifts holds after `incident` was stored. Returns how many were placed, and how many were lifted.
pub(super) fn update(change: &mut Change<'_>, incident: &Incident, old: Option<&Incident>) -> (usize, usize) {
    let (tenant, own_reason) = (&incident.tenant, reason(incident));
    let versions = old.into_iter().chain([incident]).filter(|version| version.is_open());
    let listed: BTreeSet<&String> = versions.flat_map(|version| &version.legal_holds).collect();
    let mut reasons: BTreeMap<String, String> = BTreeMap::new();
    for open in open_incidents(change.state, tenant) {
        for name in open.legal_holds.iter().filter(|name| listed.contains(name)) {
            reasons.entry(name.clone()).or_insert_with(|| reason(open));
        }
    }
    let (mut placed, mut released) = (0, 0);
    for id in listed.into_iter().filter_map(|name| PrincipalId::new(name).ok()) {
        if !change.state.can_be_held(tenant, &id) {
            continue;
        }
        let hold = reasons.remove(id.as_str()).unwrap_or_default();
        let person = (tenant.clone(), id);
        let known = change.state.subjects.get(&person).cloned().unwrap_or_default();
        if known.hold != hold && (known.hold.is_empty() || known.hold == own_reason) {
            placed += usize::from(known.hold.is_empty());
            released += usize::from(hold.is_empty());
            change.put_subject(person, Subject { hold, ..known });
        }
    }
    (placed, released)
}

/// Refuses every erasure in the tenant while an open incident's list is full, because it cannot name all its principals.
pub(crate) fn check_erasure(state: &State, tenant: &TenantId, id: &PrincipalId) -> Check {
    let holder = open_incidents(state, tenant)
        .find(|incident| incident.legal_holds.len() >= limits::INCIDENT_HOLDS_MAX);
    holder.map_or(Ok(()), |incident| {
        let by = format!("the open incident {}, which holds the whole tenant: close it first", incident.id);
        Err(Rejection::InUse { kind: "subject".to_owned(), id: id.to_string(), by })
    })
}

/// Refuses to lift the hold of a principal that an open incident lists.
pub(crate) fn check_release(state: &State, tenant: &TenantId, id: &PrincipalId) -> Check {
    let holder = open_incidents(state, tenant)
        .find(|incident| incident.legal_holds.iter().any(|name| name == id.as_str()));
    holder.map_or(Ok(()), |incident| {
        let by = format!("the open incident {}: close it, or edit its legal_holds", incident.id);
        Err(Rejection::InUse { kind: "subject".to_owned(), id: id.to_string(), by })
    })
}
