//! The queries of the specification, unchanged.

pub const QUERIES: [(&str, &str); 9] = [
    (
        "access_review",
        "SELECT user_id, role, last_access, permissions_used
FROM user_access_summary
WHERE period = 'last_30_days'",
    ),
    (
        "phi_access",
        "SELECT * FROM audit_log
WHERE resource_type = 'phi_data'
AND timestamp > NOW() - INTERVAL '7 days'",
    ),
    (
        "data_access",
        "SELECT * FROM audit_log
WHERE actor_id = $user_id
AND action IN ('DataAccess', 'DataExport')",
    ),
    (
        "total_spend_mtd",
        "SELECT SUM(total_cost) as spend
FROM cost_records
WHERE timestamp >= DATE_TRUNC('month', NOW())",
    ),
    (
        "spend_by_department",
        "SELECT cost_center, SUM(total_cost) as spend
FROM cost_records
WHERE timestamp >= DATE_TRUNC('month', NOW())
GROUP BY cost_center",
    ),
    (
        "trend_analysis",
        "SELECT DATE_TRUNC('day', timestamp) as date,
       SUM(total_cost) as daily_spend
FROM cost_records
WHERE timestamp >= NOW() - INTERVAL '30 days'
GROUP BY date
ORDER BY date",
    ),
    (
        "team_spend",
        "SELECT user_id,
       COUNT(*) as requests,
       SUM(total_tokens) as tokens,
       SUM(total_cost) as cost
FROM cost_records
WHERE project_id = $project_id
AND timestamp >= DATE_TRUNC('week', NOW())
GROUP BY user_id
ORDER BY cost DESC",
    ),
    (
        "model_usage",
        "SELECT model_name,
       COUNT(*) as calls,
       SUM(total_cost) as cost
FROM cost_records
WHERE project_id = $project_id
GROUP BY model_name",
    ),
    (
        "department_invoice",
        "SELECT cost_center,
       SUM(total_cost) as total,
       jsonb_agg(jsonb_build_object(
         'date', timestamp,
         'project', project_id,
         'cost', total_cost
       )) as line_items
FROM cost_records
WHERE timestamp >= DATE_TRUNC('month', NOW() - INTERVAL '1 month')
AND timestamp < DATE_TRUNC('month', NOW())
GROUP BY cost_center",
    ),
];

pub fn query(name: &str) -> &'static str {
    QUERIES.into_iter().find(|(known, _)| *known == name).unwrap().1
}
