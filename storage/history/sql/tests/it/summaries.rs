//! Aggregations give the same result over summaries as over single records, and others never see a summary.

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_test_support::specified_queries;
use only1mcp_totals::round_down;

use crate::node::Node;
use crate::sample::NOW_MS;

#[test]
fn extended_summaries_give_the_result_of_the_records() {
    let mut node = Node { part_rows: 45, ..Node::new(4_000) };
    let dashboards =
        ["total_spend_mtd", "spend_by_department", "trend_analysis", "team_spend", "model_usage"];
    let others = [
        "SELECT count(*), count(1), sum(input_tokens), min(model_name) FROM cost_records",
        "SELECT team, count(*), sum(total_cost) FROM cost_records GROUP BY 1",
        "SELECT user_id, sum(total_cost) FROM cost_records WHERE team = 'search' GROUP BY 1",
        "SELECT team, project_id, model_name, sum(output_tokens) FROM cost_records GROUP BY 1, 2, 3",
        "SELECT backend_server, sum(total_cost) FROM cost_records GROUP BY 1",
        "SELECT cost_basis, sum(net_calls), sum(total_cost) FROM cost_records GROUP BY 1",
        "SELECT user_id, sum(total_cost) FILTER (WHERE cost_basis <> 'reported') FROM cost_records GROUP BY 1",
        "SELECT count(DISTINCT user_id), sum(total_cost), sum(total_tokens) FROM cost_records",
        "SELECT c.timestamp::date, count(DISTINCT user_id), count(*) FILTER (WHERE kind = 'correction')
         FROM cost_records c GROUP BY 1 HAVING count(*) > 50",
        "SELECT upper(tool_name), sum(total_cost) FROM cost_records
         WHERE timestamp BETWEEN '2026-12-03 07:11:00' AND '2026-12-20 18:00:00' AND project_id IS NOT NULL GROUP BY 1",
        "SELECT count(*) FROM cost_records WHERE date_trunc('month', timestamp) = '2026-12-01'",
        "SELECT (SELECT sum(total_cost) FROM cost_records WHERE now() - INTERVAL '9 days' < timestamp) * 2",
    ];
    for query in dashboards.map(specified_queries::query).into_iter().chain(others) {
        node.uses_summaries = true;
        let summarized = node.query(query);
        node.uses_summaries = false;
        let exact = node.query(query);
        assert_eq!(summarized.sorted_lines(), exact.sorted_lines(), "{query}");
        assert!(!exact.rows.is_empty() && summarized.rows_received() < exact.rows_received(), "{query}");
    }
}

/// A day has 36 combinations of project, cost center, team and model, and more with corrections.
#[test]
fn dashboards_read_only_the_combinations_that_they_need() {
    let mut node = Node::new(30_000);
    let yesterday = round_down(TimestampMs(NOW_MS), DAY_MS).0 - DAY_MS;
    node.records.retain(|record| (yesterday..yesterday + DAY_MS).contains(&record.log_time.0));
    let by_team = "SELECT team, sum(total_cost) FROM cost_records GROUP BY 1";
    let dashboards = ["total_spend_mtd", "spend_by_department", "trend_analysis", "model_usage"];
    for query in dashboards.map(specified_queries::query).into_iter().chain([by_team]) {
        let rows = node.query(query).rows_received();
        assert!((1..=13).contains(&rows), "{query}: {rows} rows");
    }
}

#[test]
fn counts_and_sums_match_the_records() {
    let node = Node::new(4_000);
    let total =
        node.records.iter().map(|record| record.amount().unwrap()).reduce(|a, b| a.checked_add(b).unwrap());
    let expected = format!("{}|{}", node.records.len(), total.unwrap());
    assert_eq!(node.query("SELECT count(*), sum(total_cost) FROM cost_records").lines(), [expected]);
    let nothing = node.query("SELECT count(*), sum(total_cost) FROM cost_records WHERE project_id = 'none'");
    assert_eq!(nothing.lines(), ["0|NULL"]);
}

#[test]
fn bounds_of_a_period_are_exact() {
    let node = Node::new(500);
    let at = node.query("SELECT timestamp FROM cost_records ORDER BY 1 LIMIT 1 OFFSET 99").lines().remove(0);
    let after = node.records.len() - 100;
    for (operator, count) in [("<", 99), ("<=", 100), ("=", 1), (">=", after + 1), (">", after)] {
        let query = format!("SELECT count(*) FROM cost_records WHERE timestamp {operator} '{at}'");
        assert_eq!(node.query(&query).lines(), [count.to_string()], "{query}");
    }
}

#[test]
fn queries_that_tell_records_apart_get_no_summaries() {
    let node = Node::new(200);
    for query in [
        "SELECT avg(total_cost) FROM cost_records",
        "SELECT max(total_cost) FROM cost_records",
        "SELECT max(timestamp) FROM cost_records",
        "SELECT count(project_id) FROM cost_records",
        "SELECT sum(DISTINCT total_cost) FROM cost_records",
        "SELECT sum(total_cost + 1) FROM cost_records",
        "SELECT count(*) FROM cost_records WHERE total_cost > 0.005",
        "SELECT count(*) FROM cost_records WHERE random() < 0.5",
        "SELECT count(*) FROM cost_records WHERE timestamp > now() - INTERVAL '1 hour' OR kind = 'correction'",
        "SELECT count(*) FILTER (WHERE timestamp > now() - INTERVAL '1 hour') FROM cost_records",
        "SELECT date_trunc('hour', timestamp), count(*) FROM cost_records GROUP BY 1",
        "SELECT (timestamp + INTERVAL '1 hour')::date, count(*) FROM cost_records GROUP BY 1",
        "SELECT count(*) FROM (SELECT * FROM cost_records LIMIT 5) cost_records",
        "SELECT count(*) FROM cost_records JOIN grants USING (user_id)",
    ] {
        let scans = node.query(query).scans;
        assert!(!scans.is_empty() && scans.iter().all(|scan| !scan.allows_summaries), "{query}");
    }
}

#[test]
fn refund_of_an_earlier_month_takes_no_call_from_this_one() {
    const JANUARY_MS: u64 = 1_798_761_600_000;
    for (corrected_from_ms, expected) in [(0, "0"), (JANUARY_MS, "-1")] {
        let mut node = Node::new(401);
        let call = node
            .records
            .iter()
            .find(|one| one.cost.is_some() && one.log_time.0 >= corrected_from_ms)
            .unwrap();
        let (position, amount) = (CostPosition::of(call), call.amount().unwrap().0);
        let refund = node.records.last_mut().unwrap();
        (refund.corrects, refund.charges[0].amount) = (Some(position), -amount);
        let query =
            "SELECT sum(net_calls) FROM cost_records WHERE kind = 'correction' AND timestamp >= '2027-01-14'";
        assert_eq!(node.query(query).lines(), [expected]);
    }
}
