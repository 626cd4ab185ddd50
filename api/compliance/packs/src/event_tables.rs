//! The tables that are computed from audit events. The server writes them and the verifier recomputes them with the same
//! function, [`EventTable::row`], so its output is frozen for a format of packs.
//!
//! A row uses only what the event's digest covers in plain text, and so has no personal data that could be erased later.

use std::borrow::Cow;

use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_files::values::time_text;
use only1mcp_text::csv_line;
use serde_json::Value;

use crate::manifest::Manifest;

/// The names of these tables begin with it, and no other file's does.
pub(crate) const PREFIX: &str = "events-";
const CALLS: &str = "events-calls";
const COMPLETION: &str = "call.complete";

enum Filter {
    /// Events of these kinds, without the completions of calls.
    Kinds(&'static [EventKind]),
    /// Events whose action begins with one of these.
    Actions(&'static [&'static str]),
    /// Events about these kinds of resources.
    Resources(&'static [&'static str]),
    /// Admissions and completions of calls with declared data.
    DeclaredData,
}

pub(crate) struct EventTable {
    pub(crate) name: &'static str,
    pub(crate) title: &'static str,
    filter: Filter,
    /// The names of [`AuditEvent::field`], and `details` for all details as JSON.
    fields: &'static [&'static str],
}

const EVENT: &[&str] = &[
    "kind",
    "actor_tenant",
    "actor",
    "via",
    "impersonator",
    "action",
    "resource_kind",
    "item",
    "outcome",
    "reason",
    "details",
];
const CHANGE: &[&str] = &[
    "kind",
    "actor_tenant",
    "actor",
    "via",
    "impersonator",
    "action",
    "resource_kind",
    "item",
    "outcome",
    "reason",
    "details",
    "before_state",
    "after_state",
];
const CALL: &[&str] =
    &["call", "actor_tenant", "actor", "via", "impersonator", "action", "item", "outcome", "details.grant"];
const DECLARED: &[&str] =
    &["call", "actor", "action", "item", "outcome", "details.data_class", "details.purpose"];

const fn table(
    name: &'static str,
    title: &'static str,
    filter: Filter,
    fields: &'static [&'static str],
) -> EventTable {
    EventTable { name, title, filter, fields }
}

static TABLES: [EventTable; 13] = {
    use EventKind::{
        AccessDenied, AccessGranted, AnomalyDetected, AuditLogAccess, AuditLogExport, BackupCreated,
        BackupRestored, ComplianceCheck, ConfigurationChange, DataAccess, DataDeletion, DataExport,
        DataImport, DataModification, LoginFailure, LoginSuccess, LogoutUser, MfaFailure, MfaSuccess,
        PermissionChanged, PolicyViolation, RoleAssigned, RoleRevoked, SecurityAlert, ServerAdded,
        ServerModified, ServerRemoved, SessionExpired, SystemShutdown, SystemStartup,
    };
    use Filter::{Actions, DeclaredData, Kinds, Resources};
    const LOGINS: &[EventKind] =
        &[LoginSuccess, LoginFailure, LogoutUser, SessionExpired, MfaSuccess, MfaFailure];
    const PERMISSIONS: &[EventKind] = &[PermissionChanged, RoleAssigned, RoleRevoked];
    const CONFIGURATION: &[EventKind] = &[ConfigurationChange, ServerAdded, ServerRemoved, ServerModified];
    const OTHER: &[EventKind] = &[
        DataAccess,
        DataModification,
        DataDeletion,
        DataExport,
        DataImport,
        ComplianceCheck,
        SystemStartup,
        SystemShutdown,
        BackupCreated,
        BackupRestored,
    ];
    [
        table("events-logins", "Logins, second factors and MCP sessions", Kinds(LOGINS), EVENT),
        table(
            "events-accounts",
            "Events about principals and API keys",
            Resources(&["principal", "api_key"]),
            CHANGE,
        ),
        table("events-permissions", "Changes of roles, grants and rules", Kinds(PERMISSIONS), CHANGE),
        table("events-configuration", "Changes of configuration and upstreams", Kinds(CONFIGURATION), CHANGE),
        table(CALLS, "Admitted calls", Kinds(&[AccessGranted]), CALL),
        table("events-refusals", "Refused calls and requests", Kinds(&[AccessDenied]), EVENT),
        table("events-declared-data", "Calls with declared health or personal data", DeclaredData, DECLARED),
        table(
            "events-alerts",
            "Alerts, violations and anomalies",
            Kinds(&[SecurityAlert, PolicyViolation, AnomalyDetected]),
            EVENT,
        ),
        table("events-incidents", "Incidents", Actions(&["incident."]), CHANGE),
        table(
            "events-access-reviews",
            "Access reviews and their decisions",
            Actions(&["review.", "admin.review."]),
            EVENT,
        ),
        table("events-controls", "Checks of controls", Actions(&["admin.control."]), EVENT),
        table(
            "events-audit-reads",
            "Reads and exports of the audit trail",
            Kinds(&[AuditLogAccess, AuditLogExport]),
            EVENT,
        ),
        table("events-other", "Events of all other kinds", Kinds(OTHER), CHANGE),
    ]
};

/// Returns the event tables of a pack.
pub(crate) fn tables(manifest: &Manifest) -> Vec<&'static EventTable> {
    TABLES.iter().filter(|table| manifest.has_calls || table.name != CALLS).collect()
}

/// Whether an event belongs in the pack. An event of the period that is older than the pack does, whatever index range
/// the manifest states.
pub(crate) fn is_covered(manifest: &Manifest, index: u64, event: &AuditEvent) -> bool {
    event.tenant.as_str() == manifest.tenant
        && (manifest.from_ms..manifest.to_ms).contains(&event.log_time.0)
        && (index <= manifest.last_index || event.log_time.0 < manifest.created_ms)
}

impl EventTable {
    pub(crate) fn columns(&self) -> Vec<&'static str> {
        let fields = self.fields.iter().copied().map(|field| field.trim_start_matches("details."));
        ["index", "time"].into_iter().chain(fields).collect()
    }

    /// Returns the line of an event, if it has one in this table. It has no line break but the last.
    pub(crate) fn row(&self, index: u64, event: &AuditEvent) -> Option<String> {
        let is_selected = match self.filter {
            Filter::Kinds(kinds) => kinds.contains(&event.kind) && event.action != COMPLETION,
            Filter::Actions(prefixes) => prefixes.iter().any(|prefix| event.action.starts_with(*prefix)),
            Filter::Resources(kinds) => kinds.contains(&event.resource.kind.as_str()),
            Filter::DeclaredData => event.detail("data_class").is_some(),
        };
        is_selected.then(|| {
            let first: [Cow<'_, str>; 2] = [index.to_string().into(), time_text(event.log_time.0).into()];
            csv_line(first.into_iter().chain(self.fields.iter().map(|field| cell(event, field))))
        })
    }

    /// Returns the query that selects the same events in `ctl sql`.
    pub(crate) fn query(&self, manifest: &Manifest) -> String {
        let condition = match self.filter {
            Filter::Kinds(kinds) => {
                let names: Vec<&str> = kinds.iter().map(|kind| kind.name()).collect();
                format!("event_type IN ('{}') AND operation <> '{COMPLETION}'", names.join("', '"))
            }
            Filter::Actions(prefixes) => {
                format!("(operation LIKE '{}%')", prefixes.join("%' OR operation LIKE '"))
            }
            Filter::Resources(kinds) => format!("resource_type IN ('{}')", kinds.join("', '")),
            Filter::DeclaredData => "resource_type IN ('phi_data', 'personal_data')".to_owned(),
        };
        let (from, to, last) = (time_text(manifest.from_ms), time_text(manifest.to_ms), manifest.last_index);
        format!(
            "SELECT * FROM audit_log WHERE timestamp >= '{from}' AND timestamp < '{to}' AND id <= {last} AND {condition}"
        )
    }
}

fn cell<'e>(event: &'e AuditEvent, field: &str) -> Cow<'e, str> {
    if field == "details" {
        let members = event.details.iter().map(|(name, value)| (name.clone(), Value::from(value.as_str())));
        return Value::Object(members.collect()).to_string().into();
    }
    let text = event.field(field);
    if text.contains(['\n', '\r']) { text.replace('\n', "\\n").replace('\r', "\\r").into() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_event_has_exactly_one_table_of_kinds() {
        for kind in EventKind::ALL {
            let has_it =
                |table: &&EventTable| matches!(table.filter, Filter::Kinds(kinds) if kinds.contains(kind));
            assert_eq!(TABLES.iter().filter(has_it).count(), 1, "{kind:?}");
        }
        assert!(TABLES.iter().all(|table| table.name.starts_with(PREFIX)));
    }
}
