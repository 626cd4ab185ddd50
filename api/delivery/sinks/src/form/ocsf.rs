//! The Open Cybersecurity Schema Framework. Fields without an OCSF equivalent go under `unmapped`.

use std::net::IpAddr;

use only1mcp_domain::audit::{AuditEvent, EventKind, EventOutcome};
use serde_json::{Value, json};

use super::{Json as _, or, own};

const FINDING: u32 = 2004;
const AUTHENTICATION: u32 = 3002;
const ENTITY: u32 = 3004;
const API: u32 = 6003;
const OTHER: u32 = 99;
/// Native fields that every class can represent.
const MAPPED: [&str; 8] =
    ["audit_index", "event_hash", "time", "severity", "tenant", "action", "reason", "call"];

/// Returns class and activity.
pub(crate) fn class(event: &AuditEvent) -> (u32, u32) {
    use EventKind::*;
    match event.kind {
        LoginSuccess | LoginFailure | MfaSuccess | MfaFailure => (AUTHENTICATION, 1),
        LogoutUser | SessionExpired => (AUTHENTICATION, 2),
        AccessGranted | AccessDenied | DataAccess | ComplianceCheck | SystemStartup | SystemShutdown => {
            (API, OTHER)
        }
        DataExport | AuditLogAccess | AuditLogExport | BackupCreated => (API, 2),
        SecurityAlert | PolicyViolation | AnomalyDetected => match event.action.as_str() {
            "incident.put" => match event.detail("step") {
                Some("open") => (FINDING, 1),
                Some("close" | "amend") => (FINDING, 3),
                _ => (FINDING, 2),
            },
            "alert.repeat" => (FINDING, 2),
            "alert.resolve" => (FINDING, 3),
            _ => (FINDING, 1),
        },
        DataDeletion | RoleRevoked | ServerRemoved => (ENTITY, 4),
        PermissionChanged | RoleAssigned | DataModification | DataImport | ConfigurationChange
        | ServerAdded | ServerModified | BackupRestored => match (&event.before_state, &event.after_state) {
            (None, Some(_)) => (ENTITY, 1),
            (Some(_), None) => (ENTITY, 4),
            _ => (ENTITY, 3),
        },
    }
}

pub(crate) fn document(event: &AuditEvent, own: &Value, version: &str) -> Value {
    let (class, activity) = class(event);
    let (actor, kind, item) = (own.text("/actor"), own.text("/resource_kind"), or(own.text("/item"), "-"));
    let address = own.text("/personal/ip_address");
    let source = if address.parse::<IpAddr>().is_ok() {
        json!({"ip": address})
    } else {
        json!({"name": or(address, "unknown")})
    };
    let resources = json!([{"uid": item, "type": if ["tool", "prompt", "resource"].contains(&kind) { format!("mcp.{kind}") } else { kind.to_owned() }}]);
    let of_class = match class {
        API => {
            json!({"api": {"operation": own.at("/action")}, "src_endpoint": source, "resources": resources})
        }
        AUTHENTICATION => json!({
            "user": {"uid": if kind == "principal" { item } else if event.action == "authenticate" { "unknown" } else { actor }},
            "service": {"name": "Only1MCP"},
            "src_endpoint": source,
        }),
        ENTITY => json!({"entity": {"uid": item, "type": kind}}),
        _ => {
            let uid = super::Notice::of(event)
                .map_or_else(|| own.text("/event_hash").to_owned(), |notice| notice.key);
            let title = or(own.text("/details/title"), own.text("/action"));
            json!({"finding_info": {"uid": uid, "title": title}, "resources": resources})
        }
    };
    let status = match (class, event.outcome) {
        (FINDING, _) if activity == 3 => 4,
        (FINDING, _) | (_, EventOutcome::Success) => 1,
        (_, EventOutcome::Failure | EventOutcome::Denied) => 2,
        (_, EventOutcome::Unknown) => 0,
    };
    let rest = own.as_object().into_iter().flatten().filter(|(name, _)| !MAPPED.contains(&name.as_str()));
    let unmapped: Value = rest.map(|(name, value)| (name, value.clone())).collect();
    let common = json!({
        "class_uid": class,
        "category_uid": class / 1_000,
        "activity_id": activity,
        "activity_name": (activity == OTHER).then(|| own.at("/action")),
        "type_uid": class * 100 + activity,
        "time": event.log_time.0,
        // Informational, low, medium; and critical, which is 5 there.
        "severity_id": event.severity.number() + event.severity.number() / 4,
        "status_id": status,
        "status_code": own.at("/reason"),
        "message": own::summary(own),
        "actor": {"user": {"uid": actor}, "session": {"uid": own.at("/session_id")}},
        "metadata": {
            "version": version,
            // It has `actor` for every class.
            "profiles": [(class != API).then_some("host")],
            "product": {"name": "Only1MCP", "vendor_name": "Only1MCP"},
            "uid": own.at("/event_hash"),
            "sequence": own.at("/audit_index"),
            "tenant_uid": own.at("/tenant"),
            "correlation_uid": own.at("/call"),
            "event_code": own.at("/action"),
        },
        "unmapped": unmapped,
    });
    common.with(of_class).tidy()
}
