//! The permission needed to read each kind of record.

use only1mcp_domain::model::Permission;

use crate::authority::Need;

/// Returns the authority to read records of a kind: the same as in the service of the kind. Unknown kinds need the most.
pub(super) fn needed_to_read(kind: &str) -> Need {
    match kind {
        "upstream" | "virtual_server" | "tool_pin" | "catalogue" => Need::InTenant(Permission::ServerView),
        "budget" | "price" | "metering" | "discount" | "exchange_rate" | "webhook" => {
            Need::InTenant(Permission::CostView)
        }
        // Alert instances reveal audit events.
        "matter" => Need::InTenant(Permission::AuditView),
        _ => Need::InTenant(Permission::GlobalRead),
    }
}
