//! The pages that people navigate to: their place in the sidebar, and the words that find them.

use http::Method;
use only1mcp_design::{Icon, icons};

use crate::context::Context;

pub(crate) struct Entry {
    pub(crate) path: &'static str,
    pub(crate) label: &'static str,
    pub(crate) icon: Icon,
    /// What else people call the page or do on it, in lower case.
    pub(crate) keywords: &'static str,
}

impl Entry {
    pub(crate) fn is_open_to(&self, ctx: &Context) -> bool {
        ctx.may_request(&Method::GET, self.path)
    }
}

const fn entry(path: &'static str, label: &'static str, icon: Icon, keywords: &'static str) -> Entry {
    Entry { path, label, icon, keywords }
}

/// The pages of daily work, which are never folded away.
pub(crate) static PINNED: &[Entry] = &[
    entry("overview", "Overview", icons::LuGauge, "home traffic latency needs attention"),
    entry(
        "tools",
        "Tools",
        icons::LuWrench,
        "give group access allow permissions require approval set price disable",
    ),
    entry("approvals", "Approvals", icons::LuInbox, "requests inbox pending approve reject"),
    entry("audit", "Audit log", icons::LuScrollText, "logs events trail history activity refusals denied"),
    entry("costs", "Costs", icons::LuCoins, "spending usage billing tokens cost center"),
];

/// The collapsible groups of the sidebar. The first is open unless another has the current page.
pub(crate) static GROUPS: [(&str, &[Entry]); 8] = [
    (
        "Set up",
        &[
            entry("first-steps", "First steps", icons::LuListChecks, "getting started setup onboarding"),
            entry(
                "add-server",
                "Add server",
                icons::LuPlus,
                "mcp.json upstream import register connect connector",
            ),
            entry(
                "sso",
                "Single sign-on",
                icons::LuLogIn,
                "sso oidc openid connect oauth saml idp identity provider login redirect uri url callback okta microsoft entra azure ad google workspace auth0 keycloak",
            ),
            entry(
                "invite",
                "Invite a person",
                icons::LuUserPlus,
                "invitation user member colleague teammate people",
            ),
            entry("add-budget", "Add budget", icons::LuWallet, "spending limit cap"),
            entry(
                "notify",
                "Send alerts",
                icons::LuBellRing,
                "slack microsoft teams email chat webhook notifications",
            ),
            entry("records", "Configuration", icons::LuSlidersHorizontal, "settings yaml"),
        ],
    ),
    (
        "Servers and models",
        &[
            entry(
                "upstreams",
                "Upstreams",
                icons::LuServer,
                "mcp servers connectors backends integrations health",
            ),
            entry("models", "Models", icons::LuBrain, "llm ai providers openai anthropic claude gpt ollama"),
            entry("playground", "Playground", icons::LuFlaskConical, "try test call tool"),
        ],
    ),
    (
        "People and access",
        &[
            entry(
                "people",
                "People",
                icons::LuUsers,
                "users members service accounts agents offboard remove delete disable reset password",
            ),
            entry("roles", "Roles", icons::LuIdCard, "rbac permissions"),
            entry(
                "records/restriction",
                "Restrictions",
                icons::LuHand,
                "approval rules approvers rate limiting ratelimit throttle policy policies",
            ),
            entry("keys", "API keys", icons::LuKeyRound, "tokens credentials revoke rotate runs"),
            entry("access", "Access explorer", icons::LuScanSearch, "explain why who can"),
        ],
    ),
    (
        "Security",
        &[
            entry("alerts", "Alerts", icons::LuBell, "notifications alarms anomaly anomalies"),
            entry(
                "protection",
                "Protection",
                icons::LuShieldCheck,
                "guardrails dlp pii redaction masking prompt injection inspection secrets waf",
            ),
        ],
    ),
    (
        "Compliance",
        &[
            entry(
                "compliance",
                "Controls",
                icons::LuListChecks,
                "soc 2 soc2 iso 27001 hipaa gdpr frameworks",
            ),
            entry("compliance/reports", "Reports", icons::LuFileText, ""),
            entry("compliance/packs", "Evidence packs", icons::LuPackageCheck, "auditor"),
            entry(
                "compliance/reviews",
                "Access reviews",
                icons::LuUserCheck,
                "campaigns certification recertification",
            ),
            entry("compliance/privacy", "Privacy", icons::LuFileUser, "gdpr dsar erase erasure data subject"),
            entry(
                "compliance/data-access",
                "Data access",
                icons::LuUserSearch,
                "hipaa phi patient disclosures",
            ),
            entry("compliance/incidents", "Incidents", icons::LuSiren, "breach investigation"),
        ],
    ),
    (
        "Finance",
        &[
            entry("budgets", "Budgets", icons::LuWallet, "spending limits caps quotas forecast"),
            entry("records/price", "Prices", icons::LuTag, "pricing rates"),
            entry(
                "statements",
                "Statements",
                icons::LuReceiptText,
                "invoices chargeback showback billing close month",
            ),
            entry("sql", "SQL", icons::LuDatabase, "query queries analytics"),
        ],
    ),
    (
        "Operations",
        &[
            entry("cluster", "Cluster", icons::LuNetwork, "nodes health status leader upgrade version"),
            entry("tenants", "Tenants", icons::LuBuilding2, "organizations customers quotas"),
            entry(
                "sinks",
                "Sinks",
                icons::LuSend,
                "siem splunk datadog elastic syslog s3 slack teams pagerduty export logs",
            ),
        ],
    ),
    (
        "My workspace",
        &[
            entry("me/tools", "My tools", icons::LuWrench, ""),
            entry("me/models", "My models", icons::LuSparkles, ""),
            entry("me/keys", "My keys", icons::LuKeyRound, "api tokens"),
            entry("me/calls", "My usage", icons::LuActivity, "refusals"),
            entry("me/data", "My data", icons::LuDownload, "download export"),
        ],
    ),
];

/// The pages that only a search lists.
static UNLISTED: &[Entry] = &[
    entry("me/access", "Request access", icons::LuHand, "break glass emergency temporary"),
    entry("me/connect", "Connect a client", icons::LuPlug, "mcp endpoint url claude cursor vs code vscode"),
    entry("me/logins", "My logins", icons::LuLogIn, "sessions connections"),
    entry("me/spend", "My spend", icons::LuCoins, "rate limits budget"),
    entry("approvals/history", "History of approvals", icons::LuHistory, ""),
    entry("people/-/new", "Add a service account", icons::LuUserPlus, "bot agent"),
    entry("models/-/new", "Add a model provider", icons::LuPlus, "llm"),
    entry("groups", "Groups", icons::LuUsersRound, "teams scim provisioning"),
    entry("audit/live", "Live audit events", icons::LuScrollText, "tail"),
    entry("audit/chain", "Audit log integrity", icons::LuScrollText, "verify hash proof checkpoint"),
    entry("dashboards", "Dashboards", icons::LuChartColumn, "charts"),
    entry("sinks/schedules", "Scheduled reports", icons::LuSend, "cron parquet"),
    entry("secrets", "Secret references", icons::LuKeyRound, "vault manager"),
    entry("cluster/backups", "Backups", icons::LuDatabase, "restore recovery"),
    entry("cluster/keys", "Encryption keys", icons::LuKeyRound, "kms hsm"),
    entry("cluster/capacity", "Capacity", icons::LuGauge, "disk"),
    entry(
        "records/login_policy",
        "Login policy",
        icons::LuLogIn,
        "mfa 2fa two second factor passkey totp session timeout branding logo",
    ),
    entry("records/provider", "Identity providers", icons::LuLogIn, "ldap active directory scim password"),
    entry(
        "records/network_rule",
        "Network rules",
        icons::LuNetwork,
        "ip address allowlist whitelist blocklist cidr firewall country",
    ),
    entry("records/deny", "Deny rules", icons::LuHand, "block tool blocklist denylist policy policies"),
    entry("records/sender", "Mail and SMS senders", icons::LuSend, "smtp email server"),
    entry(
        "records/tenant",
        "Tenant settings",
        icons::LuBuilding2,
        "quotas reporting time zone timezone fiscal year residency",
    ),
];

/// Returns the entries of the sidebar.
pub(crate) fn listed() -> impl Iterator<Item = &'static Entry> {
    PINNED.iter().chain(GROUPS.iter().flat_map(|(_, entries)| *entries))
}

/// Returns the entries that a search can find.
pub(crate) fn all() -> impl Iterator<Item = &'static Entry> {
    listed().chain(UNLISTED)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_entry_leads_to_a_page() {
        for entry in all() {
            let (_, params) = crate::route::find(&Method::GET, entry.path).expect(entry.path);
            for (name, value) in params.iter() {
                assert!(name == "kind" && only1mcp_files::kind_named(value).is_ok(), "{}", entry.path);
            }
        }
    }
}
