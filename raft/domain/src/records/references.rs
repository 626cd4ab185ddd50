//! Indexes the principals and roles that records name, so that a reference never passes to a later holder of an id.

use std::collections::BTreeMap;

use crate::ids::{PrincipalId, TenantId};
use crate::lookup::{self, Lookup, set_member};
use crate::model::{Approvers, Principal, Role};
use crate::records::{Key as _, Record};
use crate::state::State;

/// The tenant of a referenced record, and `KIND ID`.
pub type Reference = (TenantId, String);

/// Precedes the kind in the references of records that only observe. Those count since release 35.
pub const OBSERVED: &str = "observed";
/// The fields of filters that contain a principal's id.
const PRINCIPAL_FIELDS: [&str; 3] = ["actor", "impersonator", "principal"];

pub fn index<T: Record>(lookup: &mut Lookup, old: Option<&T>, new: Option<&T>) {
    for (record, is_stored) in [(old, false), (new, true)] {
        let Some(record) = record else { continue };
        for (tenant, target) in record.references() {
            let by = format!("{} {} of {}", T::NAME, record.key().name(), record.tenant());
            set_member(&mut lookup.references, (tenant, target, by), is_stored);
        }
    }
}

/// Describes a record that names the principal or role.
pub fn referrer(state: &State, tenant: &TenantId, kind: &str, id: &str) -> Option<String> {
    lookup::of(&state.lookup.references, tenant, &format!("{kind} {id}")).next().cloned()
}

fn to<T: Record>(tenant: &TenantId, ids: impl IntoIterator<Item = impl AsRef<str>>) -> Vec<Reference> {
    ids.into_iter().map(|id| (tenant.clone(), format!("{} {}", T::NAME, id.as_ref()))).collect()
}

pub fn to_roles(tenant: &TenantId, ids: impl IntoIterator<Item = impl AsRef<str>>) -> Vec<Reference> {
    to::<Role>(tenant, ids)
}

pub fn to_principals(tenant: &TenantId, ids: impl IntoIterator<Item = impl AsRef<str>>) -> Vec<Reference> {
    to::<Principal>(tenant, ids)
}

pub fn to_approvers(
    tenant: &TenantId,
    Approvers { roles, principals, relays }: &Approvers,
) -> Vec<Reference> {
    [to::<Role>(tenant, roles), to::<Principal>(tenant, principals.iter().chain(relays))].concat()
}

/// Marks the references of a record that only observes.
pub fn observed(references: Vec<Reference>) -> Vec<Reference> {
    references.into_iter().map(|(tenant, target)| (tenant, format!("{OBSERVED} {target}"))).collect()
}

/// Returns the principals that a filter selects or exempts. A wildcard, for an id or a tenant, names nobody.
pub fn to_filtered(own: &TenantId, tenants: &[String], filter: &BTreeMap<String, String>) -> Vec<Reference> {
    let conditions = PRINCIPAL_FIELDS.iter().filter_map(|field| filter.get(*field));
    let patterns = conditions.flat_map(|text| text.strip_prefix('!').unwrap_or(text).split('|'));
    let ids: Vec<PrincipalId> = patterns.filter_map(|text| PrincipalId::new(text.trim()).ok()).collect();
    let tenants = tenants.iter().filter_map(|id| TenantId::new(id).ok()).chain([own.clone()]);
    observed(tenants.flat_map(|tenant| to::<Principal>(&tenant, &ids)).collect())
}
