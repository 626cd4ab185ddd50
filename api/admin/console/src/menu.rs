//! The entries of the sidebar, the pages that belong to each, and the words that find them.

use http::Method;
use only1mcp_design::{Icon, icons};

use crate::context::Context;

pub(crate) struct Entry {
    pub(crate) path: &'static str,
    pub(crate) label: &'static str,
    /// What else people call the page or do on it, in lower case.
    pub(crate) keywords: &'static str,
}

impl Entry {
    pub(crate) fn is_open_to(&self, ctx: &Context) -> bool {
        ctx.may_request(&Method::GET, self.path)
    }
}

/// One entry of the sidebar. It leads to the first of its tabs that the caller may open.
pub(crate) struct Section {
    pub(crate) label: &'static str,
    pub(crate) icon: Icon,
    pub(crate) tabs: &'static [Entry],
    /// Further pages, which a search finds.
    pub(crate) others: &'static [Entry],
}

const fn page(path: &'static str, label: &'static str, keywords: &'static str) -> Entry {
    Entry { path, label, keywords }
}

pub(crate) static SECTIONS: [Section; 18] = [
    Section {
        label: "Overview",
        icon: icons::LuGauge,
        tabs: &[page("overview", "Overview", "home traffic latency needs attention")],
        others: &[],
    },
    Section {
        label: "First steps",
        icon: icons::LuListChecks,
        tabs: &[page("first-steps", "First steps", "getting started setup onboarding")],
        others: &[],
    },
    Section {
        label: "Tools and models",
        icon: icons::LuWrench,
        tabs: &[
            page(
                "tools",
                "Tools and models",
                "give access allow permissions require approval approvers set price disable",
            ),
            page("playground", "Playground", "try test call tool"),
        ],
        others: &[],
    },
    Section {
        label: "Upstreams",
        icon: icons::LuServer,
        tabs: &[page("upstreams", "Upstreams", "mcp servers connectors backends integrations health")],
        others: &[page("add-server", "Add an upstream", "mcp.json server import register connect connector")],
    },
    Section {
        label: "Model providers",
        icon: icons::LuBrain,
        tabs: &[page("models", "Model providers", "llm ai openai anthropic claude gpt ollama aliases")],
        others: &[page("models/-/new", "Add a model provider", "llm")],
    },
    Section {
        label: "People and login",
        icon: icons::LuUsers,
        tabs: &[
            page(
                "people",
                "People",
                "users members service accounts offboard remove delete disable reset password",
            ),
            page(
                "sso",
                "Single sign-on",
                "sso oidc openid connect oauth saml idp identity provider login redirect uri url callback okta microsoft entra azure ad google workspace auth0 keycloak",
            ),
            page("keys", "API keys", "tokens credentials revoke rotate own keys self-service"),
            page("runs", "Runs", "agents tasks stop"),
        ],
        others: &[
            page("invite", "Invite a person", "invitation user member colleague teammate people"),
            page("people/-/new", "Add a service account", "bot agent"),
        ],
    },
    Section {
        label: "Groups and roles",
        icon: icons::LuUsersRound,
        tabs: &[
            page("groups", "Groups", "teams departments members scim provisioning"),
            page("roles", "Roles", "rbac permissions"),
            page("access", "Access explorer", "explain why who can"),
        ],
        others: &[],
    },
    Section {
        label: "Approvals",
        icon: icons::LuInbox,
        tabs: &[page("approvals", "Approvals", "requests inbox pending approve reject")],
        others: &[
            page("me/access", "Request access", "break glass emergency temporary"),
            page("approvals/history", "History of approvals", ""),
        ],
    },
    Section {
        label: "Costs",
        icon: icons::LuCoins,
        tabs: &[
            page("costs", "Costs", "spending usage billing tokens cost center"),
            page("dashboards", "Dashboards", "charts"),
            page("statements", "Statements", "invoices chargeback showback billing close month"),
            page("sql", "SQL", "query queries analytics"),
        ],
        others: &[],
    },
    Section {
        label: "Budgets and prices",
        icon: icons::LuWallet,
        tabs: &[
            page("budgets", "Budgets", "spending limits caps quotas forecast"),
            page("prices", "Prices", "pricing rates history"),
        ],
        others: &[page("add-budget", "Add a budget", "spending limit cap")],
    },
    Section {
        label: "Audit trail",
        icon: icons::LuScrollText,
        tabs: &[page("audit", "Audit trail", "logs events history activity refusals denied")],
        others: &[
            page("audit/live", "Live audit events", "tail"),
            page("audit/chain", "Integrity of the audit trail", "verify hash proof checkpoint"),
        ],
    },
    Section {
        label: "Protection",
        icon: icons::LuShieldCheck,
        tabs: &[page(
            "protection",
            "Protection",
            "guardrails dlp pii redaction masking prompt injection inspection secrets waf",
        )],
        others: &[],
    },
    Section {
        label: "Alerts and sinks",
        icon: icons::LuBell,
        tabs: &[
            page("alerts", "Alerts", "notifications alarms anomaly anomalies"),
            page("notify", "Send alerts", "slack microsoft teams email chat webhook notifications"),
            page("sinks", "Sinks", "siem splunk datadog elastic syslog s3 slack teams pagerduty export logs"),
            page("sinks/schedules", "Scheduled reports", "cron parquet"),
        ],
        others: &[],
    },
    Section {
        label: "Compliance",
        icon: icons::LuFileText,
        tabs: &[
            page("compliance", "Controls", "soc 2 soc2 iso 27001 hipaa gdpr frameworks"),
            page("compliance/reports", "Reports", ""),
            page("compliance/packs", "Evidence packs", "auditor"),
            page("compliance/reviews", "Access reviews", "campaigns certification recertification"),
            page("compliance/privacy", "Privacy", "gdpr dsar erase erasure data subject"),
            page("compliance/data-access", "Data access", "hipaa phi patient disclosures"),
            page("compliance/incidents", "Incidents", "breach investigation"),
        ],
        others: &[],
    },
    Section {
        label: "Cluster",
        icon: icons::LuNetwork,
        tabs: &[page("cluster", "Cluster", "nodes health status leader upgrade version")],
        others: &[
            page("cluster/backups", "Backups", "restore recovery"),
            page("cluster/keys", "Encryption keys", "kms hsm"),
            page("cluster/capacity", "Capacity", "disk"),
        ],
    },
    Section {
        label: "Tenants",
        icon: icons::LuBuilding2,
        tabs: &[page("tenants", "Tenants", "organizations customers quotas")],
        others: &[],
    },
    Section {
        label: "My workspace",
        icon: icons::LuUserRound,
        tabs: &[
            page("me/tools", "My tools", ""),
            page("me/models", "My models", ""),
            page("me/connect", "Connect a client", "mcp endpoint url claude cursor vs code vscode"),
            page("me/keys", "My keys", "api tokens"),
            page("me/logins", "My logins", "sessions connections"),
            page("me/runs", "My runs", ""),
            page("me/calls", "My calls", "refusals usage"),
            page("me/spend", "My spend", "allowance budget"),
            page("me/data", "My data", "download export"),
        ],
        others: &[],
    },
    Section {
        label: "Advanced",
        icon: icons::LuSlidersHorizontal,
        tabs: &[page("records", "Advanced", "configuration settings yaml")],
        others: &[
            page("secrets", "Secret references", "vault manager"),
            page(
                "records/restriction",
                "Restrictions",
                "approval rules rate limiting ratelimit throttle policy policies",
            ),
            page(
                "records/login_policy",
                "Login policy",
                "mfa 2fa two second factor passkey totp session timeout branding logo",
            ),
            page("records/provider", "Identity providers", "ldap active directory scim password"),
            page(
                "records/network_rule",
                "Network rules",
                "ip address allowlist whitelist blocklist cidr firewall country",
            ),
            page("records/deny", "Deny rules", "block tool blocklist denylist policy policies"),
            page("records/sender", "Mail and SMS senders", "smtp email server"),
            page(
                "records/tenant",
                "Tenant settings",
                "quotas reporting time zone timezone fiscal year residency",
            ),
        ],
    },
];

/// Returns every page that a search can find, with its section.
pub(crate) fn all() -> impl Iterator<Item = (&'static Section, &'static Entry)> {
    SECTIONS
        .iter()
        .flat_map(|section| section.tabs.iter().chain(section.others).map(move |entry| (section, entry)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_entry_leads_to_a_page() {
        for (_, entry) in all() {
            let (_, params) = crate::route::find(&Method::GET, entry.path).expect(entry.path);
            for (name, value) in params.iter() {
                assert!(name == "kind" && only1mcp_files::kind_named(value).is_ok(), "{}", entry.path);
            }
        }
    }
}
