//! Records each reading of the audit trail, or of a tenant's costs, as an event before any of the data is sent.

use only1mcp_domain::State;
use only1mcp_domain::activity::{AuditRead, AuditReadKind};
use only1mcp_domain::free_text::{OMITTED, without_addresses};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use super::Trail;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;

/// Records a reading of `trail`.
/// Errors: `Overloaded` if the node can take no more records. Then nothing may be read.
pub(super) fn record_trail_read(
    core: &Core,
    call: &AdminCall,
    kind: AuditReadKind,
    trail: &Trail,
    asked: String,
    events: u64,
) -> Result<(), AdminError> {
    record_read(core, call, kind, (trail.authority(), *trail == Trail::Everyone), asked, events)
}

/// Records a reading of one tenant's cost records.
/// Errors: as [`record_trail_read`].
pub(crate) fn record_cost_read(
    core: &Core,
    call: &AdminCall,
    kind: AuditReadKind,
    tenant: &TenantId,
    asked: String,
    records: u64,
) -> Result<(), AdminError> {
    record_read(core, call, kind, (tenant.clone(), false), asked, records)
}

pub(crate) fn record_read(
    core: &Core,
    call: &AdminCall,
    kind: AuditReadKind,
    (tenant, everyone): (TenantId, bool),
    asked: String,
    events: u64,
) -> Result<(), AdminError> {
    let now = TimestampMs(core.ports.host.now_ms());
    let read = AuditRead {
        kind,
        caller: call.caller(),
        tenant,
        everyone,
        asked: without_addresses(&asked),
        events,
        count: 1,
        first_at: now,
        last_at: now,
    };
    if core.ports.host.record_audit_read(read) { Ok(()) } else { Err(AdminError::Overloaded) }
}

/// Fields whose values the product defines or generates.
const CODED_FIELDS: [&str; 10] = [
    "action",
    "call",
    "decision",
    "kind",
    "node",
    "outcome",
    "resource_kind",
    "session_id",
    "severity",
    "via",
];

/// Whether a search term is a code or an id. Any other can be a name, which nothing could erase from the event.
fn is_recordable(state: &State, trail: &Trail, field: &str, term: &str) -> bool {
    let is_principal = || {
        PrincipalId::new(term).is_ok_and(|id| {
            let person = (trail.authority(), id);
            state.principals.contains_key(&person) || state.subjects.contains_key(&person)
        })
    };
    let is_tool = term.contains("__") && term.chars().all(|c| c.is_ascii_alphanumeric() || "_-*".contains(c));
    !term.contains('@')
        && match field {
            "principal" | "actor" | "impersonator" => is_principal(),
            "item" => is_tool || is_principal(),
            _ => CODED_FIELDS.contains(&field),
        }
}

/// Formats the fields of a filter that are set.
pub(super) fn filter_text(state: &State, trail: &Trail, filter: &pb::AuditFilter) -> String {
    let texts = [
        ("principal", &filter.principal),
        ("kind", &filter.kind),
        ("outcome", &filter.outcome),
        ("item", &filter.item),
    ];
    let numbers = [
        ("from_ms", filter.from_ms),
        ("to_ms", filter.to_ms),
        ("from_index", filter.from_index),
        ("to_index", filter.to_index),
    ];
    let texts = texts.into_iter().filter(|(_, text)| !text.is_empty());
    let numbers = numbers.into_iter().filter(|(_, number)| *number != 0);
    let set: Vec<String> = texts
        .chain(filter.fields.iter().map(|(name, pattern)| (name.as_str(), pattern)))
        .map(|(name, text)| {
            format!(
                "{name}={}",
                if is_recordable(state, trail, name, text) { text.as_str() } else { OMITTED }
            )
        })
        .chain((!filter.text.is_empty()).then(|| "text=…".to_owned()))
        .chain(numbers.map(|(name, number)| format!("{name}={number}")))
        .collect();
    if set.is_empty() { "all".to_owned() } else { set.join(" ") }
}

/// Formats the range of indexes `from ..= to`.
pub(super) fn range_text(from: u64, to: u64) -> String {
    format!("index {from} to {to}")
}
