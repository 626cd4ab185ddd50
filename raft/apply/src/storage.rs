//! Counts the bytes that each tenant's records take, so that a quota can limit them.
//!
//! Counted are the tenant itself and the records that its administrators create: principals, keys, roles, grants,
//! rules, upstreams, budgets, prices, meterings, discounts and webhooks. Accounts, cost records and the audit trail are
//! not counted, because nobody could delete them to free space. The size of a record is that of its texts and a fixed
//! overhead.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Quota;
use only1mcp_domain::outcome::Rejection;

use crate::change::Change;

const MIB: u64 = 1 << 20;

/// Checks the storage quota of a tenant that a command has changed. A tenant that did not grow is never refused, so one
/// above its quota can get below it. The operators' tenant has no quota, because nobody could raise it there.
/// Errors: `QuotaExceeded` if `tenant` grew from `before` bytes and now takes more than its quota.
pub(super) fn within_quota(change: &Change<'_>, tenant: &TenantId, before: u64) -> Result<(), Rejection> {
    let Some(record) = change.state.tenants.get(tenant) else { return Ok(()) };
    let Quota::AtMost(max) = record.value.quotas.storage_mib else { return Ok(()) };
    let after = change.state.storage_bytes(tenant);
    if tenant.is_system() || after <= before || after <= max.saturating_mul(MIB) {
        return Ok(());
    }
    Err(Rejection::QuotaExceeded { quota: "storage_mib".to_owned(), max })
}
