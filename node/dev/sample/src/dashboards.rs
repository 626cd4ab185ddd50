//! The company's dashboards, and one saved query.

use anyhow::Result;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::WidgetType::{BarChart, LineChart, Metric, PieChart, Table};
use only1mcp_domain::model::{Dashboard, Widget, WidgetType};

use crate::defaults;
use crate::people::ALPHA;

const SPEND: &str = "sum(total_cost) AS spend";
const THIS_MONTH: &str = "timestamp >= date_trunc('month', now())";
const LAST_MONTH: &str =
    "timestamp >= date_trunc('month', now()) - INTERVAL '1 month' AND timestamp < date_trunc('month', now())";
const RECENT_DAYS: &str = "timestamp >= date_trunc('day', now()) - INTERVAL '59 days'";
const BY_DAY: &str = "date_trunc('day', timestamp) AS day, sum(total_cost) AS spend";

fn widget(id: &str, kind: WidgetType, title: &str, [columns, condition, rest]: [&str; 3]) -> Widget {
    let query =
        format!("SELECT {columns}\nFROM cost_records\nWHERE {condition}\n{rest}").trim_end().to_owned();
    Widget { id: id.to_owned(), r#type: kind.name().to_owned(), title: title.to_owned(), query }
}

fn basis(condition: &str) -> Widget {
    let columns = "cost_basis AS basis, sum(net_calls) AS calls, nullif(sum(total_cost), 0) AS spend";
    widget("basis", Table, "Basis of this month's spend", [columns, condition, "GROUP BY 1\nORDER BY 2 DESC"])
}

fn company() -> Vec<Widget> {
    let (ranked, top) = ("GROUP BY 1\nORDER BY 2 DESC", "GROUP BY 1\nORDER BY 2 DESC\nLIMIT 7");
    let usage = "project_id AS project, count(DISTINCT user_id) AS people, count(*) AS records, \
                 sum(total_tokens) AS tokens, sum(total_cost) AS spend";
    vec![
        widget("this_month", Metric, "This month", [SPEND, THIS_MONTH, ""]),
        widget("last_month", Metric, "Last month", [SPEND, LAST_MONTH, ""]),
        widget("tokens", Metric, "Model usage this month", ["sum(total_tokens) AS tokens", THIS_MONTH, ""]),
        widget("daily", LineChart, "The last 60 days", [BY_DAY, RECENT_DAYS, "GROUP BY 1"]),
        widget(
            "cost_centers",
            PieChart,
            "Cost centers this month",
            [&format!("cost_center, {SPEND}"), THIS_MONTH, ranked],
        ),
        widget(
            "tools",
            BarChart,
            "Top tools this month",
            [&format!("tool_name AS tool, {SPEND}"), THIS_MONTH, top],
        ),
        widget("projects", Table, "Projects this month", [usage, THIS_MONTH, "GROUP BY 1\nORDER BY 5 DESC"]),
        basis(THIS_MONTH),
    ]
}

fn project() -> Vec<Widget> {
    let [month, days] = [THIS_MONTH, RECENT_DAYS].map(|period| format!("project_id = $project AND {period}"));
    let top = "GROUP BY 1\nORDER BY 2 DESC\nLIMIT 7";
    vec![
        widget(
            "this_month",
            Metric,
            "This month",
            [&format!("{SPEND}, count(DISTINCT user_id) AS people"), &month, ""],
        ),
        widget("teams", PieChart, "Teams this month", [&format!("team, {SPEND}"), &month, "GROUP BY 1"]),
        widget("daily", LineChart, "The last 60 days", [BY_DAY, &days, "GROUP BY 1"]),
        widget(
            "tools",
            BarChart,
            "Top tools this month",
            [&format!("tool_name AS tool, {SPEND}"), &month, top],
        ),
        basis(&month),
    ]
}

pub fn records(tenant: &TenantId) -> Result<Vec<Command>> {
    let dashboard = |id: &str, title: &str, params: &[(&str, &str)], widgets: Vec<Widget>| {
        let params = params.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let (tenant, id, title) = (tenant.clone(), RecordId::new(id)?, title.to_owned());
        anyhow::Ok(defaults::put(Dashboard { tenant, id, title, params, widgets }))
    };
    let unpriced = [
        "tool_name, model_name, count(*) AS calls, sum(total_tokens) AS tokens",
        "unpriced",
        "GROUP BY 1, 2",
    ];
    let saved = "Usage without a price";
    Ok(vec![
        dashboard("company", "Company spend", &[], company())?,
        dashboard("project", "Project spend", &[("project", ALPHA)], project())?,
        dashboard("query-usage-without-a-price", saved, &[], vec![widget("query", Table, saved, unpriced)])?,
    ])
}
