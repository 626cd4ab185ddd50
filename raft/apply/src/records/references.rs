//! Keeps a reference from passing to a later holder of an id.
//!
//! A reference never blocks a deletion, because offboarding must not wait. Nor does the deletion edit it, because an
//! empty list of approvers or askers admits more people. Instead, the id cannot be created again while a record names it.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::Principal;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{OBSERVED, Record as _, referrer};
use only1mcp_domain::state::State;

use crate::validate::Check;

/// Describes a record that observes a former holder of the id. A filter may name a principal that does not exist yet.
fn observer(state: &State, tenant: &TenantId, kind: &str, id: &str) -> Option<String> {
    let by = referrer(state, tenant, &format!("{OBSERVED} {kind}"), id)?;
    let had_holder = kind != Principal::NAME
        || PrincipalId::new(id).is_ok_and(|id| state.vacated_at(tenant, &id).is_some());
    (had_holder && state.feature_level() >= limits::release_35::SUCCESSION).then_some(by)
}

/// Checks that no record still names a former holder of a new record's id.
/// Errors: `InUse`.
pub(super) fn check_vacant(state: &State, tenant: &TenantId, kind: &str, id: String) -> Check {
    match referrer(state, tenant, kind, &id).or_else(|| observer(state, tenant, kind, &id)) {
        Some(by) if state.feature_level() >= limits::release_35::AUTHORITY => Err(Rejection::InUse {
            kind: format!("the id of the deleted {kind}"),
            id,
            by: format!("{by}: remove it there first, or choose another id"),
        }),
        _ => Ok(()),
    }
}
