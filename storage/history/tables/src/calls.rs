//! The table `calls`, and the view `user_access_summary` over it.

use std::borrow::Cow;

use only1mcp_domain::agent_session::AGENT_SESSION_DETAIL;
use only1mcp_domain::audit::{AuditEvent, EventOutcome};
use only1mcp_domain::model::Permission;
use only1mcp_domain::model::RUN_CHAIN_DETAIL;
use only1mcp_domain::time::TimestampMs;

use crate::schema::{Column, Row as _, Table, Type, columns};

pub static CALLS: Table = Table {
    name: "calls",
    description: "One row per admitted call, with its outcome. Refused calls are in audit_log.",
    permissions: &[Permission::AuditView],
    columns: CallRow::COLUMNS,
    restricted: &[],
    view: None,
};

/// The admission of a call, and its completion unless it is still running. Its getters define the columns, which
/// [scans](crate::trail) compute without rows.
pub struct CallRow {
    index: u64,
    at: TimestampMs,
    tenant: String,
    call: String,
    user: String,
    role: String,
    project: String,
    request_type: String,
    item: String,
    upstream: String,
    session: String,
    agent: String,
    agent_session: Option<String>,
    run_chain: String,
    pub completion: Option<Completion>,
}

impl CallRow {
    pub fn admitted(index: u64, event: &AuditEvent) -> Self {
        let detail = |name| event.detail(name).unwrap_or_default();
        Self {
            index,
            at: event.log_time,
            tenant: event.tenant.to_string(),
            call: event.field("call").into_owned(),
            user: user_id(event.tenant.as_str(), &event.actor.tenant, &event.actor.id).into_owned(),
            role: detail("role_path").split(" > ").next().unwrap_or_default().to_owned(),
            project: detail("project").to_owned(),
            request_type: event.resource.kind.clone(),
            item: event.resource.id.clone(),
            upstream: detail("upstream").to_owned(),
            session: event.session_id.clone(),
            agent: event.field("agent").into_owned(),
            agent_session: event.detail(AGENT_SESSION_DETAIL).map(str::to_owned),
            run_chain: detail(RUN_CHAIN_DETAIL).to_owned(),
            completion: None,
        }
    }
}

pub struct Completion {
    at: TimestampMs,
    outcome: EventOutcome,
    reason: String,
    duration_ms: Option<u64>,
    result_bytes: Option<u64>,
    argument_tokens: Option<u64>,
    result_tokens: Option<u64>,
}

impl Completion {
    /// Returns `None` if the event does not complete a call.
    pub fn of(event: &AuditEvent) -> Option<Self> {
        let number = |name| event.detail(name).and_then(|text| text.parse().ok());
        Self::is_one(event).then(|| Self {
            at: event.log_time,
            outcome: event.outcome,
            reason: event.reason.clone(),
            duration_ms: number("duration_ms"),
            result_bytes: number("result_bytes"),
            argument_tokens: number("argument_tokens"),
            result_tokens: number("result_tokens"),
        })
    }

    pub fn is_one(event: &AuditEvent<impl AsRef<str>>) -> bool {
        event.action.as_ref() == "call.complete"
    }
}

/// Names a caller as cost reports do: one from another tenant is `TENANT/PRINCIPAL`.
pub(crate) fn user_id<'a>(tenant: &str, caller_tenant: &str, principal: &'a str) -> Cow<'a, str> {
    if tenant == caller_tenant { principal.into() } else { format!("{caller_tenant}/{principal}").into() }
}

columns! { row: CallRow;
    call_id: Text, "The call." => row.call.as_str();
    timestamp: Timestamp, "When the call was admitted." => row.at;
    tenant_id: Text, "The tenant in which it ran." => row.tenant.as_str();
    user_id: Text, "The caller; TENANT/PRINCIPAL for one of another tenant." => row.user.as_str();
    role: Text, "The granted role that allowed it." => row.role.as_str();
    project_id: Text, "The project that the caller named." => row.project.as_str();
    request_type: Text, "tool, prompt, resource or model." => row.request_type.as_str();
    tool_name: Text, "The tool, prompt, resource or model." => row.item.as_str();
    backend_server: Text, "The upstream." => row.upstream.as_str();
    session_id: Text, "The MCP session." => row.session.as_str();
    audit_id: Bigint, "The admission's id in audit_log." => row.index;
    completed_at: Timestamp, "When the outcome was recorded. NULL while the call runs, like the next columns."
        => row.completion.as_ref().map(|end| end.at);
    outcome: Text, "success, failure, denied or unknown." => row.completion.as_ref().map(|end| end.outcome.name());
    reason: Text, "How it ended, such as success, tool_error or timed_out."
        => row.completion.as_ref().map(|end| end.reason.as_str());
    duration_ms: Bigint, "How long it took." => row.completion.as_ref().and_then(|end| end.duration_ms);
    result_bytes: Bigint, "The size of its result." => row.completion.as_ref().and_then(|end| end.result_bytes);
    argument_tokens: Bigint, "The estimated tokens of its arguments. NULL if they were not counted."
        => row.completion.as_ref().and_then(|end| end.argument_tokens);
    result_tokens: Bigint, "The same for the result that the client received."
        => row.completion.as_ref().and_then(|end| end.result_tokens);
    agent_id: Text, "The agent that acted for the caller." => row.agent.as_str();
    agent_session: Text, "The agent session, as USER_ID/ID."
        => row.agent_session.as_ref().map(|id| format!("{}/{id}", row.user));
    run_id: Text, "The outermost run that the call counts against." => row.run_chain.split('/').next();
    run_chain: Text, "The ids of all its runs, outermost first, joined by /." => row.run_chain.as_str();
}

/// Source: specification, the report `access_review`.
pub static USER_ACCESS_SUMMARY: Table = Table {
    name: "user_access_summary",
    description: "One row per period and role that a principal holds, with the MCP calls that the role allowed.",
    permissions: &[Permission::AuditView, Permission::GlobalRead],
    columns: &[
        Column { name: "user_id", kind: Type::Text, description: "The principal." },
        Column { name: "role", kind: Type::Text, description: "A role that it is granted now." },
        Column {
            name: "period",
            kind: Type::Text,
            description: "last_7_days, last_30_days or last_90_days.",
        },
        Column {
            name: "last_access",
            kind: Type::Timestamp,
            description: "The last call. NULL if there was none.",
        },
        Column { name: "calls", kind: Type::Bigint, description: "The number of calls." },
        Column {
            name: "permissions_used",
            kind: Type::Text,
            description: "The tools, prompts and resources that were called, sorted and separated by commas.",
        },
    ],
    restricted: &[],
    view: Some(access_summary),
};

fn access_summary() -> String {
    let period = |days: u32| {
        format!(
            "SELECT held.user_id, held.role, 'last_{days}_days' AS period, used.last_access,
                    coalesce(used.calls, 0) AS calls, used.permissions_used
             FROM (SELECT DISTINCT user_id, role FROM grants WHERE expires_at IS NULL OR expires_at > now()) AS held
             LEFT JOIN (
                 SELECT user_id, role, max(last_access) AS last_access, CAST(sum(calls) AS bigint) AS calls,
                        string_agg(tool_name, ', ' ORDER BY tool_name) AS permissions_used
                 FROM (SELECT user_id, role, tool_name, max(timestamp) AS last_access, count(*) AS calls
                       FROM calls WHERE timestamp > now() - INTERVAL '{days} days'
                       GROUP BY user_id, role, tool_name) AS tools
                 GROUP BY user_id, role
             ) AS used ON used.user_id = held.user_id AND used.role = held.role"
        )
    };
    [7, 30, 90].map(period).join(" UNION ALL ")
}
