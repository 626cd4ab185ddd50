//! The records that say who read the audit trail.

use only1mcp_domain::activity::{AuditRead, AuditReadKind};

use super::messages::messages;
use super::parts::wire_enum;
use crate::log;

wire_enum!(
    AuditReadKind,
    log::AuditReadKind,
    "AuditReadKind",
    [Query, Verify, Export, Watch, CostReport, CostExport, EvidencePack, Recording]
);

messages! {
    AuditRead <=> log::AuditRead {
        kind: enumeration, caller: message, tenant: text, everyone, asked, events, count,
        first_at as first_at_ms: number, last_at as last_at_ms: number,
    }
}
