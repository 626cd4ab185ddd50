//! Audit events, in their readable form and in the sealed form of the chain.

use only1mcp_domain::audit::{
    AuditEvent, ChainedEvent, EventActor, EventKind, EventOutcome, EventResource, Severity,
};
use only1mcp_domain::model::{EncryptedSlot, SlotPart};

use crate::codec::error::DecodeError;
use crate::codec::messages::{codecs, messages, pairs};
use crate::codec::parts::{record, required, wire_enum};
use crate::model;

wire_enum!(Severity, model::Severity, "Severity", [Info, Notice, Warning, Critical]);
wire_enum!(EventOutcome, model::EventOutcome, "EventOutcome", [Success, Failure, Denied, Unknown]);
wire_enum!(
    EventKind,
    model::EventKind,
    "EventKind",
    [
        LoginSuccess,
        LoginFailure,
        LogoutUser,
        SessionExpired,
        MfaSuccess,
        MfaFailure,
        AccessGranted,
        AccessDenied,
        PermissionChanged,
        RoleAssigned,
        RoleRevoked,
        DataAccess,
        DataModification,
        DataDeletion,
        DataExport,
        DataImport,
        ConfigurationChange,
        ServerAdded,
        ServerRemoved,
        ServerModified,
        SecurityAlert,
        PolicyViolation,
        AnomalyDetected,
        AuditLogAccess,
        AuditLogExport,
        ComplianceCheck,
        SystemStartup,
        SystemShutdown,
        BackupCreated,
        BackupRestored,
    ]
);

/// Encodes a sealed part without its content, which a node with the key can add.
fn write_part((part, slot): &(SlotPart, EncryptedSlot)) -> model::SealedPart {
    model::SealedPart {
        part: part.number().into(),
        slot: Some(slot.into()),
        status: String::new(),
        inside: Vec::new(),
    }
}

fn read_part(wire: model::SealedPart) -> Result<(SlotPart, EncryptedSlot), DecodeError> {
    let number = u8::try_from(wire.part).ok().and_then(SlotPart::from_number);
    Ok((required("SealedPart.part", number)?, record("SealedPart.slot", wire.slot)?))
}

codecs! {
    slots[] Vec<(SlotPart, EncryptedSlot)> => Vec<model::SealedPart>,
        |value| value.iter().map(write_part).collect(),
        |_, wire| wire.into_iter().map(read_part).collect();
}

pairs! {
    (String, String): model::EventDetail { name: identity, value: identity }
}

messages! {
    EventActor <=> model::EventActor { tenant, id, via }
    EventResource <=> model::EventResource { kind, id }
    AuditEvent <=> model::AuditEvent {
        resource: message, kind: enumeration, severity: enumeration, tenant: text, actor: message,
        impersonator: optional_message, action, outcome: enumeration, reason, call: optional_raw,
        decision: optional_raw, revision: optional_number, node: number, observed_at as observed_at_ms: number,
        log_time as log_time_ms: number, request_id, session_id, ip_address: optional_parsed, user_agent,
        geo_location, before_state, after_state, diff, details: message_list, personal: slots,
        signature: optional_byte_vec,
    }
    ChainedEvent <=> model::SealedEvent { index: number, bytes as canonical: byte_vec, digest: raw, hash: raw }
}
