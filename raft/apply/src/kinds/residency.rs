//! Checks of tenants whose data must stay in a region.

use only1mcp_domain::limits;
use only1mcp_domain::model::{Principal, Tenant, Upstream};
use only1mcp_domain::state::State;

use crate::validate::{Check, ensure, invalid, text};

/// The longest tenant key as a key provider wraps it.
const KEY_BYTES_MAX: usize = 1 << 10;

/// Checks the region and key of a tenant with data residency. The region is set before the tenant has any data, and is
/// permanent: nodes elsewhere cannot forget what they have read, nor later be given what was encrypted against them.
/// Only the key that wraps the tenant's key may change.
pub(super) fn check(state: &State, old: Option<&Tenant>, new: &Tenant) -> Check {
    let region_fields = [(&new.data_region, "data_region"), (&new.encryption_key_id, "encryption_key_id")];
    let old_key = old.and_then(|old| old.key.as_ref());
    let level = state.feature_level();
    let Some(key) = &new.key else {
        ensure(old_key.is_none(), "data_region", "cannot be taken back: make another tenant")?;
        let as_it_was = old.is_some_and(|old| {
            (&old.data_region, &old.encryption_key_id) == (&new.data_region, &new.encryption_key_id)
        });
        if level < limits::release_7::RESIDENCY || as_it_was {
            return Ok(());
        }
        return match region_fields.iter().find(|(value, _)| !value.is_empty()) {
            Some(_) => Err(invalid("encryption_key_id", "goes with data_region: say both, or neither")),
            None => Ok(()),
        };
    };
    ensure(level >= limits::release_7::RESIDENCY, "feature_level", "is below 6, which data_region needs")?;
    region_fields.iter().try_for_each(|(value, field)| ensure(!value.is_empty(), field, "is missing"))?;
    ensure(!new.id.is_system(), "data_region", "is not for the operators' tenant")?;
    text("key.by", &key.by, limits::LABEL_BYTES_MAX)?;
    ensure(key.bytes.len() <= KEY_BYTES_MAX, "key", "is too long")?;
    let Some(old) = old else { return Ok(()) };
    match old_key {
        Some(known) => {
            ensure(known.id == key.id, "key", "is not the tenant's: somebody else changed it, try again")?;
            ensure(
                old.data_region == new.data_region,
                "data_region",
                "cannot be changed: make another tenant",
            )
        }
        None => {
            let records = state.count_of::<Principal>(&new.id) + state.count_of::<Upstream>(&new.id);
            ensure(
                records == 0,
                "data_region",
                "is said before a tenant has principals or upstreams: make another tenant",
            )
        }
    }
}
