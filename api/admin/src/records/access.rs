//! The permission needed to read each kind of record.

use only1mcp_domain::model::Permission;

use crate::authority::RequiredAuthority;

/// Returns the authority to read records of a kind: the same as in the service of the kind. Unknown kinds need the most.
pub(crate) fn needed_to_read(kind: &str) -> RequiredAuthority {
    match kind {
        "upstream" | "virtual_server" | "model_alias" | "tool_pin" | "catalogue" => {
            RequiredAuthority::InTenant(Permission::ServerView)
        }
        "budget" | "price" | "metering" | "discount" | "exchange_rate" | "webhook" => {
            RequiredAuthority::InTenant(Permission::CostView)
        }
        "budget_override" | "dashboard" | "statement_policy" | "closed_month" => {
            RequiredAuthority::InTenant(Permission::CostView)
        }
        "attribution" => RequiredAuthority::Either(Permission::CostView, Permission::CostAllocate),
        "incident" => RequiredAuthority::InTenant(Permission::AuditView),
        // Alert instances and baselines reveal audit events.
        "matter" | "baseline" => RequiredAuthority::InTenant(Permission::AuditView),
        _ => RequiredAuthority::InTenant(Permission::GlobalRead),
    }
}
