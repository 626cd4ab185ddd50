//! The table `audit_log`.
//! Source: specification, `AuditEvent`, and the queries of its compliance reports.

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::data_access;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::Permission;

use crate::schema::{Row as _, Table, columns};
use crate::value::Value;

pub static AUDIT_LOG: Table = Table {
    name: "audit_log",
    description: "One row per audit event. The completion of a call has the actor and resource of its admission.",
    permissions: &[Permission::AuditView],
    columns: AuditRow::COLUMNS,
    restricted: &[
        ("ip_address", CONTEXT_PERMISSION),
        ("user_agent", CONTEXT_PERMISSION),
        ("geo_location", CONTEXT_PERMISSION),
    ],
    view: None,
};

/// An event whose personal fields are already decrypted, if the query reads them.
pub struct AuditRow {
    pub index: u64,
    pub hash: Digest,
    pub event: AuditEvent,
}

columns! { row: AuditRow;
    id: Bigint, "The index in the audit chain." => row.index;
    timestamp: Timestamp, "Log time." => row.event.log_time;
    tenant_id: Text, "The tenant whose trail holds the event." => row.event.tenant.as_str();
    event_type: Text, "The kind of event, such as AccessGranted or DataAccess." => row.event.kind.name();
    action: Text, "The same as event_type." => row.event.kind.name();
    operation: Text, "What was done, such as tools/call or role.put." => row.event.action.as_str();
    severity: Text, "info, notice, warning or critical." => row.event.severity.name();
    actor_id: Text, "The principal or node that acted." => row.event.actor.id.as_str();
    actor_tenant: Text, "The actor's tenant." => row.event.actor.tenant.as_str();
    impersonator_id: Text, "Who acted under the actor's name." => row.event.field("impersonator");
    via: Text, "The key, session or node that reported the event." => row.event.actor.via.as_str();
    resource_type: Text, "The kind of resource, such as tool, role or grant; phi_data or personal_data for a call with declared data."
        => data_access::resource_type(&row.event);
    resource_id: Text, "The resource's name." => row.event.resource.id.as_str();
    outcome: Text, "success, failure, denied or unknown." => row.event.outcome.name();
    reason: Text, "The code of a refusal, or how a call ended." => row.event.reason.as_str();
    call_id: Text, "The call that the event belongs to." => row.event.field("call");
    request_id: Text, "The id of the request." => row.event.request_id.as_str();
    session_id: Text, "The MCP session." => row.event.session_id.as_str();
    ip_address: Text, "The caller's address. NULL after erasure." => row.event.field("ip_address");
    user_agent: Text, "The caller's client. NULL after erasure." => row.event.user_agent.as_str();
    before_state: Text, "The record before a change." => row.event.before_state.as_deref();
    after_state: Text, "The record after a change." => row.event.after_state.as_deref();
    details: Json, "Further facts, as an object of strings."
        => Value::object(row.event.details.iter().map(|detail| (&detail.0, &detail.1)));
    hash: Text, "The event's hash in the chain." => row.hash.to_string();
    geo_location: Text, "The country of the caller's address, if it is known. NULL after erasure."
        => row.event.geo_location.as_deref();
    diff: Text, "The fields that a change altered, with their old and new values." => row.event.diff.as_deref();
    agent_id: Text, "The agent that acted for the caller." => row.event.field("agent");
}

/// The permission to read callers' addresses, countries and user agents.
pub const CONTEXT_PERMISSION: Permission = Permission::AuditExport;
