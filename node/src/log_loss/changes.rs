//! Selects the lost events that an operator has to repeat.

use only1mcp_domain::audit::{AuditEvent, EventKind, EventOutcome};
use serde::Serialize;

use super::revocations::{command_for, is_revocation};

/// Prefixes of the actions that nodes and clients repeat by themselves.
const ROUTINE: [&str; 9] = [
    "duty.",
    "erasure.",
    "session.",
    "subject.add_keys",
    "subject.rewrap",
    "node.alarm",
    "node.keys",
    "node.open_incarnation",
    "node.seal_journal",
];

/// An administrative change that the cluster lacks.
#[derive(Debug, Serialize)]
pub struct LostChange {
    pub index: u64,
    pub tenant: String,
    pub action: String,
    pub resource: String,
    pub command: Option<String>,
    /// Other changes may withdraw access too, depending on their content.
    #[serde(skip)]
    pub is_revocation: bool,
}

impl LostChange {
    /// `None` for calls, reads, refused requests and routine work.
    pub fn of(index: u64, event: &AuditEvent) -> Option<Self> {
        let is_routine = ROUTINE.iter().any(|prefix| event.action.starts_with(prefix));
        if event.outcome != EventOutcome::Success || is_routine {
            return None;
        }
        let is_revocation = is_revocation(event);
        if !is_revocation && !is_change(event.kind) {
            return None;
        }
        let command = command_for(&event.action).zip(shlex::try_quote(&event.resource.id).ok());
        Some(Self {
            index,
            tenant: event.tenant.to_string(),
            action: event.action.clone(),
            resource: event.resource.id.clone(),
            command: command
                .map(|(command, id)| format!("only1mcp ctl {command} {id} --tenant {}", event.tenant)),
            is_revocation,
        })
    }
}

fn is_change(kind: EventKind) -> bool {
    matches!(
        kind,
        EventKind::PermissionChanged
            | EventKind::RoleAssigned
            | EventKind::RoleRevoked
            | EventKind::LogoutUser
            | EventKind::DataModification
            | EventKind::DataDeletion
            | EventKind::ConfigurationChange
            | EventKind::ServerAdded
            | EventKind::ServerRemoved
            | EventKind::ServerModified
            | EventKind::SecurityAlert
    )
}
