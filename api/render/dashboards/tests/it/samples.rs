//! Sample data in the shapes that the specification's queries return.

use only1mcp_dashboards::{Column, DashboardView, QueryResult, WidgetView};
use only1mcp_domain::model::Widget;

/// `columns` is `NAME:TYPE,…`. Cells are separated by `|`, and `~` is NULL.
pub fn result(columns: &str, rows: impl IntoIterator<Item = impl AsRef<str>>) -> Result<QueryResult, String> {
    let columns = columns.split(',').map(|column| column.split_once(':').unwrap());
    let mut result =
        QueryResult::new(columns.map(|(name, of)| Column { name: name.into(), r#type: of.into() }).collect());
    for row in rows {
        result.push(row.as_ref().split('|').map(|cell| (cell != "~").then(|| cell.to_owned())).collect());
    }
    Ok(result)
}

pub fn widget(id: &str, kind: &str, result: Result<QueryResult, String>) -> WidgetView {
    WidgetView::new(
        &Widget { id: id.into(), r#type: kind.into(), title: String::new(), query: String::new() },
        result,
    )
}

pub fn view(widgets: Vec<WidgetView>) -> DashboardView {
    let params = [("project_id".to_owned(), "alpha".to_owned())].into();
    DashboardView {
        title: "Sample data".into(),
        tenant: "acme".into(),
        at_ms: 1_798_302_561_964,
        params,
        widgets,
    }
}

pub fn typical() -> DashboardView {
    let centers =
        ["Engineering|8210.5", "Research|4120.25", "Support|1830", "Sales|910.125", "|260.9", "Legal|12"];
    let days = (1..=30).map(|day| {
        let cents = if day == 19 {
            131_000
        } else {
            [52_000, 58_000, 61_000, 57_000, 49_000, 12_000, 9_000][day % 7]
        };
        format!("2026-11-{day:02}T00:00:00Z|{}.{:02}", (cents + day * 450) / 100, day * 450 % 100)
    });
    let users = [
        "user-1|1840|12450210|412.884",
        "user-2|922|5120400|198.2",
        "ci|15002|880100|41.07",
        "user-3|3|~|0.0004",
    ];
    let models = ["large-2|4120|512.33", "medium-3|18200|118.9", "small-1|52010|20.75", "embed|9100|0.18"];
    view(vec![
        widget("total_spend_mtd", "metric", result("spend:numeric", ["15343.775000000000"])),
        widget("spend_by_department", "pie_chart", result("cost_center:text,spend:numeric", centers)),
        widget("trend_analysis", "line_chart", result("date:timestamp,daily_spend:numeric", days)),
        widget(
            "team_spend",
            "table",
            result("user_id:text,requests:bigint,tokens:numeric,cost:numeric", users),
        ),
        widget("model_usage", "bar_chart", result("model_name:text,calls:bigint,cost:numeric", models)),
    ])
}

pub fn unusual() -> DashboardView {
    let many = (0..12).map(|number| {
        format!("{}center-{number}|{}", "long-name-".repeat(number % 3 * 3), 1_200_000 / (number + 1))
    });
    let gaps =
        ["2026-11-09|-0.002", "2026-11-01|0.004", "2026-11-02|0.007", "2026-11-03|~", "2026-11-05|0.001"];
    view(vec![
        widget("no_spend", "metric", result("spend:numeric", ["~"])),
        widget("two_values", "metric", result("calls:bigint,cost:numeric", ["1200450|0.0314"])),
        widget(
            "failed_query",
            "pie_chart",
            Err("the query needs AuditView in tenant acme (PERMISSION_DENIED)".into()),
        ),
        widget("no_rows", "bar_chart", result("model:text,cost:numeric", [""; 0])),
        widget("many_slices", "pie_chart", result("cost_center:text,spend:numeric", many)),
        widget(
            "with_refund",
            "pie_chart",
            result("kind:text,cost:numeric", ["call|120", "correction|-35.5"]),
        ),
        widget("one_slice", "pie_chart", result("cost_center:text,spend:numeric", ["all|5"])),
        widget("gaps_and_refunds", "line_chart", result("day:date,cost:numeric", gaps)),
        widget("one_point", "line_chart", result("day:date,calls:bigint", ["2026-11-01|3"])),
    ])
}
