//! The parts of an export: their names in JSON, and their tables in HTML.

/// The column that shows every field that no other column does.
pub(super) const OTHER_FIELDS: &str = "*";

pub struct Section {
    /// The name in JSON.
    pub(super) key: &'static str,
    pub(super) title: &'static str,
    /// Headings with JSON pointers. Of several pointers, separated by `|`, the first that finds a value counts.
    pub(super) columns: &'static [(&'static str, &'static str)],
}

const DETAILS: (&str, &str) = ("Details", OTHER_FIELDS);

pub(super) const SUBJECT: Section = Section { key: "subject", title: "Encryption and erasure", columns: &[] };
pub(super) const PRINCIPAL: Section = Section { key: "principal", title: "Account", columns: &[] };
pub(super) const CREDENTIAL: Section =
    Section { key: "credential", title: "Password and second factors", columns: &[] };
pub(super) const SCIM: Section =
    Section { key: "scim", title: "SCIM profile from the identity provider", columns: &[] };
pub(super) const RETENTION: Section =
    Section { key: "retention_days", title: "Retention of events and costs, in days", columns: &[] };
pub(super) const PURPOSES: Section = Section {
    key: "purposes",
    title: "Why this data is processed",
    columns: &[("Purpose", "/purpose"), ("Legal basis", "/legal_basis"), ("Contact", "/contact"), DETAILS],
};
pub(super) const GRANTS: Section = Section {
    key: "grants",
    title: "Roles",
    columns: &[
        ("Role", "/role"),
        ("Granted", "/created_at"),
        ("By", "/created_by"),
        ("Expires", "/expires_at"),
        DETAILS,
    ],
};
pub(super) const KEYS: Section = Section {
    key: "keys",
    title: "API keys and logins, without their secrets",
    columns: &[
        ("Key", "/id"),
        ("Created", "/created_at"),
        ("Last used", "/last_used_at"),
        ("Revoked", "/revoked_at"),
        DETAILS,
    ],
};
pub(super) const ACCOUNTS: Section = Section {
    key: "linked_accounts",
    title: "Linked accounts at identity providers and upstreams",
    columns: &[("Kind", "/kind"), ("At", "/at")],
};
pub(super) const APPROVALS: Section = Section {
    key: "approvals",
    title: "Requests for approval",
    columns: &[("Requested", "/asked_at"), ("For", "/wanted"), ("Status", "/status"), DETAILS],
};
pub(super) const MENTIONS: Section = Section {
    key: "mentions",
    title: "Settings that name the person",
    columns: &[("Kind", "/kind"), ("Id", "/id"), ("As", "/as")],
};
pub(super) const USAGE: Section = Section {
    key: "usage",
    title: "Use of personal limits",
    columns: &[("Limit", "/limit"), ("Since", "/since"), ("Used", "/used"), ("Unit", "/unit")],
};
pub(super) const MONITORING: Section = Section {
    key: "monitoring",
    title: "Security monitoring",
    columns: &[("Kind", "/kind"), ("Id", "/id"), DETAILS],
};
pub const EVENTS: Section = Section {
    key: "events",
    title: "Calls, their outcomes, logins and changes",
    columns: &[
        ("Time", "/time"),
        ("Action", "/action"),
        ("Item", "/called_item|/resource"),
        ("Outcome", "/outcome"),
        ("Reason", "/reason"),
        ("By", "/impersonator|/actor"),
        ("IP address", "/personal/0/ip_address|/event/ip_address"),
    ],
};
pub const COSTS: Section = Section {
    key: "costs",
    title: "Costs",
    columns: &[
        ("Time", "/time"),
        ("Tool", "/tool"),
        ("Model", "/model"),
        ("Project", "/project"),
        ("Cost center", "/cost_center"),
        ("USD", "/cost_usd"),
    ],
};
pub const RECORDINGS: Section = Section {
    key: "recordings",
    title: "Recorded content of calls",
    columns: &[
        ("Time", "/admitted_at"),
        ("Item", "/item"),
        ("Arguments", "/arguments/text|/arguments/explanation"),
        ("Result", "/result/text|/result/explanation"),
    ],
};
