//! Recognizes the audit events that withdraw access or erase data.

use only1mcp_domain::audit::{AuditEvent, EventKind};
use serde_json::Value;

/// Revocations, and the `ctl` command that repeats each from its resource alone.
const COMMANDS: [(&str, &str); 6] = [
    ("api_key.revoke", "key revoke"),
    ("api_key.rotate", "key rotate"),
    ("grant.revoke", "grant revoke"),
    ("principal.delete", "principal delete"),
    ("principal.end_sessions", "principal logout"),
    ("subject.erase", "subject erase"),
];
/// Revocations that take more than one command, or more than their resource.
const ACTIONS: &[&str] = &[
    "access_offer.delete",
    "api_key.delete",
    "api_key.withhold_grant",
    "approval.refuse",
    "credential.change",
    "credential.delete",
    "credential.remove",
    "credential.reset",
    "link.delete",
    "node.remove",
    "principal.recover_admin",
    "project.delete",
    "provider.delete",
    "review.end",
    "role.delete",
    "schedule.delete",
    "scim_group.delete",
    "scim_user.delete",
    "sink.delete",
    "tenant.purge",
    "upstream.delete",
    "upstream_login.delete",
    "upstream_login.end",
    "virtual_server.delete",
    "webhook.delete",
    "webhook.disable",
];
/// The kinds of records that restrict access, so that adding one withdraws it.
const RESTRICTIONS: [&str; 4] = ["deny", "mask", "network_rule", "restriction"];
/// The details in which other actions list or count what they have withdrawn.
const DETAILS: [&str; 7] = [
    "deleted_grant_count",
    "ended_logins",
    "keys_revoked_by_adoption",
    "left_count",
    "revoked_key_count",
    "revoked_keys",
    "roles_taken",
];

/// Returns the `ctl` command that repeats `action` when it is given the resource.
pub(super) fn command_for(action: &str) -> Option<&'static str> {
    COMMANDS.iter().find(|(known, _)| *known == action).map(|(_, command)| *command)
}

/// Whether a successful event has withdrawn access or erased data. Edits of roles and rules are not judged.
pub(super) fn is_revocation(event: &AuditEvent) -> bool {
    let action = event.action.as_str();
    let is_withdrawal = |(name, value): &(String, String)| {
        DETAILS.contains(&name.as_str()) && !value.is_empty() && value != "0"
    };
    let is_new_restriction = event.before_state.is_none()
        && action
            .split_once('.')
            .is_some_and(|(kind, verb)| RESTRICTIONS.contains(&kind) && verb != "delete");
    let has_ended_access = match action {
        // An approval that ends by itself has a reason, and does so again.
        "approval.end" => event.reason.is_empty(),
        // The refresh token was reused, or the provider no longer confirms the user.
        "login.renew" => matches!(event.kind, EventKind::SecurityAlert | EventKind::LogoutUser),
        "tenant.set_status" => {
            event.details.iter().any(|(name, value)| name == "status" && value != "active")
        }
        _ => command_for(action).is_some() || ACTIONS.contains(&action),
    };
    has_ended_access
        || is_new_restriction
        || event.kind == EventKind::RoleRevoked
        || event.details.iter().any(is_withdrawal)
        || disables(event)
}

/// Whether the event turns off a record, or a tool of an upstream.
fn disables(event: &AuditEvent) -> bool {
    let parse = |state: Option<&str>| serde_json::from_str::<Value>(state?).ok();
    let Some((before, after)) = parse(event.before_state.as_deref()).zip(parse(event.after_state.as_deref()))
    else {
        return false;
    };
    let enabled = |state: &Value| state.get("enabled").and_then(Value::as_bool);
    let tools =
        |state: &Value| state.get("disabled_tools").and_then(Value::as_array).cloned().unwrap_or_default();
    let disabled_before = tools(&before);
    (enabled(&before), enabled(&after)) == (Some(true), Some(false))
        || tools(&after).iter().any(|tool| !disabled_before.contains(tool))
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::audit::{EventActor, EventOutcome, EventResource, Severity};
    use only1mcp_domain::ids::{NodeId, TenantId};
    use only1mcp_domain::time::TimestampMs;

    use super::*;
    use crate::log_loss::changes::LostChange;

    fn event(action: &str) -> AuditEvent {
        AuditEvent {
            kind: EventKind::ConfigurationChange,
            severity: Severity::Notice,
            tenant: TenantId::system(),
            actor: EventActor { tenant: "system".into(), id: "root".into(), via: "key".into() },
            impersonator: None,
            action: action.into(),
            resource: EventResource { kind: "record".into(), id: "one".into() },
            outcome: EventOutcome::Success,
            reason: String::new(),
            call: None,
            decision: None,
            revision: None,
            node: NodeId(1),
            observed_at: TimestampMs(1),
            log_time: TimestampMs(1),
            request_id: String::new(),
            session_id: String::new(),
            ip_address: None,
            user_agent: String::new(),
            geo_location: None,
            before_state: None,
            after_state: None,
            diff: None,
            details: Vec::new(),
            personal: Vec::new(),
            signature: None,
        }
    }

    #[test]
    fn withdrawals_are_listed_and_their_opposites_are_not() {
        let detail = |action: &str, name: &str, value: &str| AuditEvent {
            details: vec![(name.into(), value.into())],
            ..event(action)
        };
        let change = |action: &str, before: &str, after: &str| AuditEvent {
            before_state: Some(before.into()),
            after_state: Some(after.into()),
            ..event(action)
        };
        let login = |name: &str| AuditEvent {
            kind: EventKind::LoginSuccess,
            ..detail("login.create", name, "admin")
        };
        let (on, off) = (r#"{"enabled":true}"#, r#"{"enabled":false}"#);
        let (all, fewer) = (r#"{"disabled_tools":[]}"#, r#"{"disabled_tools":["echo"]}"#);
        let is_listed = |event: &AuditEvent| LostChange::of(1, event).is_some_and(|lost| lost.is_revocation);
        for (withdrawal, opposite) in [
            (event("tenant.purge"), AuditEvent { outcome: EventOutcome::Denied, ..event("tenant.purge") }),
            (event("node.remove"), event("node.register")),
            (event("deny.put"), event("deny.delete")),
            (event("approval.end"), AuditEvent { reason: "expired".into(), ..event("approval.end") }),
            (AuditEvent { kind: EventKind::SecurityAlert, ..event("login.renew") }, event("login.renew")),
            (login("roles_taken"), login("roles_given")),
            (
                detail("tenant.set_status", "status", "closed"),
                detail("tenant.set_status", "status", "active"),
            ),
            (detail("scim_group.put", "left_count", "1"), detail("scim_group.put", "left_count", "0")),
            (change("principal.update", on, off), change("principal.update", off, on)),
            (change("tool.set_enabled", all, fewer), change("tool.set_enabled", fewer, all)),
        ] {
            assert!(is_listed(&withdrawal) && !is_listed(&opposite), "{}", withdrawal.action);
        }
    }

    #[test]
    fn every_suggested_command_exists() {
        for (_, command) in COMMANDS {
            let line = format!("only1mcp ctl {command} some-id --tenant acme");
            assert!(crate::cli::command().try_get_matches_from(line.split(' ')).is_ok(), "{line}");
        }
    }

    #[test]
    fn lost_rotation_has_a_command_that_ends_the_old_key() {
        let command = LostChange::of(1, &event("api_key.rotate")).unwrap().command;
        assert_eq!(command.as_deref(), Some("only1mcp ctl key rotate one --tenant system"));
    }
}
