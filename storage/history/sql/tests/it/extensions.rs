//! What a query may say beyond PostgreSQL, and the conditions by which the node skips rows.

use crate::node::Node;

#[test]
fn expression_for_local_days_applies_to_columns() {
    let node = Node::new(100);
    let local = |time: &str| node.query(&format!("SELECT ({time})::date FROM cost_records")).lines();
    let expected = local("timestamp + INTERVAL '9 hours'");
    assert_eq!(local("timestamp AT TIME ZONE 'UTC' AT TIME ZONE 'Asia/Tokyo'"), expected);
    for form in ["date(?)", "date_trunc('day', ?)", "to_char(?, '%F')"] {
        assert_eq!(
            local(&form.replace('?', "timestamp AT TIME ZONE 'UTC' AT TIME ZONE 'Asia/Tokyo'")),
            expected
        );
    }
    assert_eq!(local("timestamp AT TIME ZONE 'Asia/Tokyo'"), expected);
}

#[test]
fn extended_forms_that_postgresql_lacks_have_their_evident_meaning() {
    let node = Node::new(1);
    for (query, expected) in [
        (
            "to_char(now(), '%Y-%m'), to_char(current_date, '%d.%m.'), to_date('3.2.2026', '%d.%m.%Y')",
            "2027-01|14.01.|2026-02-03",
        ),
        (
            "1000000 * 1000000, round(2.345::float8, 2), nvl(NULL, 1), TRY_CAST('x' AS int), TRY_CAST('2' AS int)",
            "1000000000000|2.35|1|NULL|2",
        ),
        (
            "to_unixtime(now()), from_unixtime(60), date_bin('1 hour', now())",
            "1799932830|1970-01-01T00:01:00Z|2027-01-14T13:00:00Z",
        ),
        (
            "median(n), median(n * 1.5), approx_distinct(n), first_value(n ORDER BY n DESC) FROM (VALUES (1), (2)) v (n)",
            "1.5|2.25|2|2",
        ),
        ("to_char(now(), '%Y %Z %z %%z'), now() > '2026-01-01'::text", "2027 UTC +0000 %z|true"),
        (
            "date_bin('1 month', now())::date, date_bin('3 months', now(), '2030-01-20')::date",
            "2027-01-01|2026-10-20",
        ),
        (
            "to_time('13:30:00'), to_unixtime(to_timestamp_nanos(2000000000)), to_timestamp_seconds('2026-01-01')::date",
            "13:30:00|2|2026-01-01",
        ),
        (
            "nth_value(n, 2 ORDER BY n DESC), var_sample(n), covar(n, n) FROM (VALUES (1), (2)) v (n)",
            "1|0.5|0.5",
        ),
        ("approx_percentile_cont_with_weight(1.5, 2, 0.5), approx_percentile_cont(1.5, 0.5, 100)", "1.5|1.5"),
        ("max(j), max(length(j)), max(coalesce(j, '')) FROM (VALUES ('[1]'::jsonb)) v (j)", "[1]|3|[1]"),
        ("1 AS a UNION BY NAME SELECT 3 AS b, 2 AS a ORDER BY a DESC LIMIT 1", "2|3"),
        ("1::tinyint, NULL <=> 1, log(2, 8::float8) + true::float8 = 4, count(1, NULL)", "1|false|true|0"),
        ("* FROM (VALUES (1), (2)) a (n) LEFT ANTI JOIN (VALUES (1)) b (n) USING (n)", "2"),
        ("* FROM (VALUES (1), (2)) a (n) LEFT SEMI JOIN (VALUES (1), (1)) b (m) ON n = m", "1"),
        ("role, count(*) AS n FROM grants GROUP BY ALL HAVING n > 5", "developer|6"),
        ("version() LIKE 'Only1MCP 0.%', max(n) FROM generate_series(1, 1000000) n", "true|1000000"),
        ("id FROM grants QUALIFY row_number() OVER (ORDER BY id) = 2", "g1"),
    ] {
        assert_eq!(node.query(&format!("SELECT {query}")).lines(), [expected], "{query}");
    }
}

#[test]
fn computed_bounds_limit_the_scan() {
    const NEW_YEAR_MS: u64 = 1_798_761_600_000;
    let node = Node::new(50);
    for condition in [
        "timestamp >= TIMESTAMP '2027-01-01 09:00' AT TIME ZONE 'Asia/Tokyo'",
        "timestamp >= current_date - 13",
        "timestamp >= date_trunc('day', now()) - 13 * INTERVAL '1 day'",
        "timestamp BETWEEN to_date('2027', 'YYYY') AND now()",
        "extract(year FROM timestamp) = 2027",
        "date_part('year', timestamp) > 2026",
    ] {
        let scans = node
            .query(&format!(
                "SELECT sum(total_cost) / count(*) FROM cost_records WHERE team = 'ads' AND {condition}"
            ))
            .scans;
        assert_eq!(
            (scans[0].from_ms, scans[0].allows_summaries, scans[0].equals.len()),
            (NEW_YEAR_MS, true, 1),
            "{condition}"
        );
    }
}

#[test]
fn columns_with_the_same_name_are_told_apart() {
    let answer = Node::new(1).query("SELECT a.id, b.id, role, 1, 1 FROM grants a JOIN grants b USING (role)");
    assert_eq!(
        answer.columns.iter().map(|(name, _)| name).collect::<Vec<_>>(),
        ["a.id", "b.id", "role", "1", "1:5"]
    );
}
