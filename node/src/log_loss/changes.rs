//! Selects the lost events that an operator has to repeat.

use only1mcp_domain::audit::{AuditEvent, EventKind, EventOutcome};
use serde::Serialize;

/// Actions that withdraw access or data, and the `ctl` command that repeats each from its resource alone.
const REVOCATIONS: [(&str, Option<&str>); 12] = [
    ("api_key.revoke", Some("key revoke")),
    ("grant.revoke", Some("grant revoke")),
    ("principal.delete", Some("principal delete")),
    ("principal.end_sessions", Some("principal logout")),
    ("subject.erase", Some("subject erase")),
    ("api_key.delete", None),
    ("api_key.rotate", None),
    ("credential.reset", None),
    ("principal.recover_admin", None),
    ("role.delete", None),
    ("scim_group.delete", None),
    ("scim_user.delete", None),
];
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
        if event.outcome != EventOutcome::Success || !is_change(event.kind) || is_routine {
            return None;
        }
        let revocation = REVOCATIONS.iter().find(|(action, _)| *action == event.action);
        let command =
            revocation.and_then(|(_, command)| *command).zip(shlex::try_quote(&event.resource.id).ok());
        Some(Self {
            index,
            tenant: event.tenant.to_string(),
            action: event.action.clone(),
            resource: event.resource.id.clone(),
            command: command
                .map(|(command, id)| format!("only1mcp ctl {command} {id} --tenant {}", event.tenant)),
            is_revocation: revocation.is_some() || event.kind == EventKind::RoleRevoked,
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_suggested_command_exists() {
        for command in REVOCATIONS.iter().filter_map(|(_, command)| *command) {
            let line = format!("only1mcp ctl {command} some-id --tenant acme");
            assert!(crate::cli::command().try_get_matches_from(line.split(' ')).is_ok(), "{line}");
        }
    }
}
