//! The dashboard that every tenant has: what fills the context of models, and what the spend returns.
//! Source: specification, "ROI metrics".

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::WidgetType::{BarChart, Metric, Table};
use only1mcp_domain::model::{Dashboard, Widget, WidgetType};

const ID: &str = Dashboard::BUILT_IN_ID;
const RECENT: &str = "timestamp >= now() - INTERVAL '30 days'";

/// In the queries, `RECENT` stands for [`RECENT`].
const WIDGETS: [(&str, WidgetType, &str, &str); 8] = [
    (
        "returns",
        Metric,
        "What the spend returns",
        "SELECT spend,
       round(spend / nullif(successful_calls, 0), 6) AS cost_per_successful_call,
       round(spend / nullif(active_people, 0), 6) AS cost_per_active_person,
       successful_calls, active_people
FROM (SELECT sum(total_cost) AS spend FROM cost_records WHERE RECENT) AS costs
CROSS JOIN (
  SELECT count(CASE WHEN outcome = 'success' THEN 1 END) AS successful_calls,
    count(DISTINCT CASE WHEN coalesce(p.kind, gone.kind, 'person') = 'person' AND c.user_id NOT LIKE 'system/%'
      THEN c.user_id END) AS active_people
  FROM calls c LEFT JOIN principals p ON p.user_id = c.user_id
  LEFT JOIN (
    SELECT resource_id, min(before_state::jsonb ->> 'kind') AS kind FROM audit_log
    WHERE event_type = 'DataDeletion' AND resource_type = 'principal' AND RECENT GROUP BY 1
  ) AS gone ON gone.resource_id = c.user_id
  WHERE RECENT
) AS activity",
    ),
    (
        "tokens",
        Metric,
        "Estimated tokens of calls",
        "SELECT sum(argument_tokens) AS arguments, sum(result_tokens) AS results,
       count(completed_at) - count(result_tokens) AS calls_not_counted
FROM calls WHERE RECENT",
    ),
    (
        "context",
        BarChart,
        "Tools that fill the context most",
        "SELECT tool, sum(tokens) AS tokens
FROM (
  SELECT tool_name AS tool, argument_tokens + result_tokens AS tokens FROM calls WHERE RECENT
  UNION ALL
  SELECT tool_name, tokens FROM delivered_tokens WHERE RECENT
) AS counted
WHERE tokens > 0
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
    ),
    (
        "definitions",
        BarChart,
        "Tool definitions by upstream",
        "SELECT backend_server AS server, sum(tokens) AS tokens
FROM delivered_tokens WHERE kind = 'definitions' AND RECENT
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
    ),
    (
        "results",
        Table,
        "Largest results",
        "SELECT tool_name AS tool, count(*) AS calls, CAST(round(avg(result_tokens)) AS bigint) AS average_tokens,
       max(result_tokens) AS most_tokens
FROM calls WHERE result_tokens > 0 AND RECENT
GROUP BY 1 ORDER BY 3 DESC, 1 LIMIT 10",
    ),
    (
        "failed",
        Table,
        "Spend on failed calls",
        "SELECT reason, count(*) AS calls, sum(spend) AS spend
FROM (SELECT call_id, reason FROM calls WHERE outcome <> 'success' AND RECENT) AS failed
LEFT JOIN (
  SELECT r.call_id, r.total_cost + coalesce(refund, 0) AS spend
  FROM (
    SELECT corrects, sum(total_cost) AS refund FROM cost_records WHERE kind = 'correction' AND RECENT GROUP BY 1
  ) AS refunds
  RIGHT JOIN cost_records r ON r.id = refunds.corrects
  WHERE kind = 'call' AND RECENT
) AS costs ON costs.call_id = failed.call_id
GROUP BY 1 ORDER BY 3 DESC NULLS LAST, 1",
    ),
    (
        "basis",
        Table,
        "What the spend is based on",
        "SELECT cost_basis AS basis, coalesce(sum(net_calls) FILTER (WHERE kind = 'call'), 0) AS original_calls,
  sum(total_cost) AS spend
FROM cost_records WHERE RECENT
GROUP BY 1 ORDER BY 3 DESC, 1",
    ),
    (
        "unused",
        Table,
        "Unused upstreams",
        "SELECT u.backend_server AS server, u.created_at AS added, definition_tokens
FROM upstreams u
LEFT JOIN (SELECT DISTINCT backend_server FROM calls WHERE RECENT) AS used
  ON used.backend_server = u.backend_server
LEFT JOIN (
  SELECT backend_server, sum(tokens) AS definition_tokens FROM delivered_tokens
  WHERE kind = 'definitions' AND RECENT GROUP BY 1
) AS listed ON listed.backend_server = u.backend_server
WHERE u.enabled AND used.backend_server IS NULL
ORDER BY 3 DESC NULLS LAST, 1",
    ),
];

/// Returns the built-in dashboard with this id. A tenant's own dashboard of the same id replaces it.
pub fn built_in(tenant: &str, id: &str) -> Option<Dashboard> {
    let id = RecordId::new(id).ok().filter(|id| id.as_str() == ID)?;
    let widgets = WIDGETS.map(|(id, kind, title, query)| Widget {
        id: id.to_owned(),
        r#type: kind.name().to_owned(),
        title: title.to_owned(),
        query: query.replace("RECENT", RECENT),
    });
    Some(Dashboard {
        tenant: TenantId::new(tenant).ok()?,
        id,
        title: "Context and ROI, last 30 days".to_owned(),
        params: Default::default(),
        widgets: widgets.into(),
    })
}

/// Returns a tenant's dashboards, followed by the built-in one.
pub fn with_built_in(tenant: &str, mut own: Vec<Dashboard>) -> Vec<Dashboard> {
    if own.iter().all(|dashboard| dashboard.id.as_str() != ID) {
        own.extend(built_in(tenant, ID));
    }
    own
}
