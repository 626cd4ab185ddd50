//! Which cost records a figure leads to.

use only1mcp_dashboards::{CostSource, Row, parameter_names, table_names};

use crate::samples::{result, widget};

/// 2026-12-26T16:29:21.964Z.
const NOW_MS: u64 = 1_798_302_561_964;

/// Describes the records behind a row, whose cells are separated by `|`. `~` is NULL.
fn rows(query: &str, row: &str) -> Option<String> {
    let params = [("project".to_owned(), "alpha".to_owned())].into();
    let row: Row = row.split('|').map(|cell| (cell != "~").then(|| cell.to_owned())).collect();
    let rows = CostSource::of(query, &params, NOW_MS)?.rows(&row)?;
    let time = |ms: u64| only1mcp_text::time::utc(ms, "%F %R");
    let filter: String = rows.filter.iter().map(|(name, value)| format!(" {name}={value}")).collect();
    Some(format!("{}..{}{filter}", time(rows.from_ms), rows.to_ms.map(time).unwrap_or_default()))
}

#[test]
fn row_leads_to_the_records_of_its_conditions_and_groups() {
    for (query, row, expected) in [
        ("SELECT SUM(total_cost) AS spend FROM cost_records;", "1", "1970-01-01 00:00.."),
        (
            "SELECT team, sum(total_cost) FROM cost_records -- this month
             WHERE project_id = $project AND timestamp >= DATE_TRUNC('month', NOW()) GROUP BY 1 ORDER BY 2 DESC LIMIT 5",
            "~|1",
            "2026-12-01 00:00.. project=alpha team=",
        ),
        (
            "SELECT date_trunc('day', timestamp) AS day, count(*) FROM cost_records
             WHERE timestamp > now() - INTERVAL '2 days' AND user_id = 'O''Neil' GROUP BY day",
            "2026-12-24T00:00:00Z|1",
            "2026-12-24 16:29..2026-12-25 00:00 principal=O'Neil",
        ),
        (
            "SELECT model_name, model_provider, sum(total_cost) FROM cost_records
             WHERE timestamp >= date_trunc('month', now()) - interval '1 month' AND timestamp < '2026-12-01'
             GROUP BY model_name, 2",
            "big|maker|1",
            "2026-11-01 00:00..2026-12-01 00:00 model=maker/big provider=maker",
        ),
    ] {
        assert_eq!(rows(query, row).as_deref(), Some(expected), "{query}");
    }
}

#[test]
fn query_that_a_report_cannot_repeat_has_no_records() {
    for query in [
        "SELECT team FROM cost_records",
        "SELECT team, count(*) FROM calls GROUP BY 1",
        "SELECT team, sum(total_cost) FROM cost_records GROUP BY 1, user_id",
        "SELECT model_name, sum(total_cost) FROM cost_records GROUP BY 1",
        "SELECT upper(team), sum(total_cost) FROM cost_records GROUP BY 1",
        "SELECT sum(total_cost) FROM cost_records JOIN principals USING (user_id)",
        "SELECT sum(total_cost) FROM cost_records WHERE team = 'a' OR team = 'b'",
        "SELECT sum(total_cost) FROM cost_records WHERE team != 'a'",
        "SELECT sum(total_cost) FROM cost_records WHERE team = ''",
        "SELECT sum(total_cost) FROM cost_records WHERE total_cost > 1",
        "SELECT sum(total_cost) FROM cost_records WHERE timestamp >= '2026-12-01 10:00'",
        "SELECT sum(total_cost) FILTER (WHERE unpriced) FROM cost_records",
        "SELECT sum(total_cost) FROM cost_records UNION ALL SELECT 1",
    ] {
        assert_eq!(rows(query, "a|1"), None, "{query}");
    }
}

#[test]
fn strings_and_comments_name_no_parameter_or_table() {
    let query =
        "SELECT '$no' AS calls, $$ $nor $$ /* FROM grants */ FROM cost_records WHERE é = $Yes -- $never";
    assert_eq!(Vec::from_iter(parameter_names(query)), ["Yes"]);
    assert_eq!(Vec::from_iter(table_names(query)), ["cost_records"]);
}

#[test]
fn each_value_links_to_its_own_row_after_sorting() {
    for kind in ["pie_chart", "line_chart", "bar_chart", "table"] {
        let widget = widget("w", kind, result("day:date,n:bigint", ["2026-11-02|1", "2026-11-01|2"]));
        let html =
            widget.linked_figure(&|row| row.and_then(|row| row[0].clone()).unwrap_or_default()).into_string();
        for day in ["2026-11-01", "2026-11-02"] {
            assert!(html.contains(&format!(r#"<a href="{day}">{day}</a>"#)), "{html}");
        }
    }
}
