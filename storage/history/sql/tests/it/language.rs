//! What a query may say, and what its values are.

use only1mcp_tables::protocol::FailureKind;
use only1mcp_tables::{TABLES, Type};
use only1mcp_test_support::specified_queries::QUERIES;

use crate::node::{MEMORY_BYTES, Node, ROW_BYTES_MAX};

fn assert_fails(node: &Node, query: &str, kind: FailureKind, text: &str) {
    let failure = node.try_query(query, &[]).map(|answer| answer.rows.len()).expect_err(query);
    assert!(failure.kind() == kind && failure.message.to_lowercase().contains(text), "{query}: {failure:?}");
}

#[test]
fn queries_of_the_specification_return_rows() {
    let node = Node::new(600);
    for (name, query) in QUERIES {
        assert!(!node.query(query).rows.is_empty(), "{name}");
    }
}

#[test]
fn every_table_has_the_columns_that_it_describes() {
    let node = Node::new(50);
    for table in TABLES {
        let described: Vec<_> =
            table.columns.iter().map(|column| (column.name.to_owned(), column.kind)).collect();
        assert_eq!(node.query(&format!("SELECT * FROM {}", table.name)).columns, described);
    }
}

#[test]
fn everything_but_one_select_is_refused() {
    let (node, directory) = (Node::new(1), tempfile::tempdir().unwrap());
    let file = directory.path().join("own.csv").display().to_string();
    std::fs::write(&file, "a\n1\n").unwrap();
    for query in [
        "",
        "SELECT 1; SELECT 2",
        "INSERT INTO grants SELECT * FROM grants",
        "UPDATE grants SET role = 'admin'",
        "DELETE FROM audit_log",
        "DROP TABLE audit_log",
        "CREATE TABLE t AS SELECT 1",
        "CREATE VIEW v AS SELECT 1",
        "SELECT 1 INTO t",
        "SELECT * FROM grants FOR UPDATE",
        "WITH gone AS (DELETE FROM grants RETURNING *) SELECT * FROM gone",
        "EXPLAIN SELECT 1",
        "SET datafusion.execution.batch_size = 1",
        "SHOW ALL",
        "PREPARE p AS SELECT 1",
        "BEGIN",
        &format!("COPY (SELECT 2) TO '{file}'"),
    ] {
        assert_fails(&node, query, FailureKind::Invalid, "exactly one select");
    }
    for (query, text) in [
        (format!("CREATE EXTERNAL TABLE t STORED AS CSV LOCATION '{file}'"), ""),
        (format!("SELECT * FROM '{file}'"), "there is no table"),
        (format!("SELECT * FROM read_csv('{file}')"), "read_csv"),
        ("SELECT * FROM information_schema.df_settings".into(), "the tables are cost_records"),
        ("WITH RECURSIVE r AS (SELECT 1 UNION ALL SELECT * FROM r) SELECT * FROM r".into(), "recursive"),
        ("SELECT cost FROM cost_records".into(), "no field named cost"),
        ("SELECT 1 +".into(), "syntax error"),
        ("SELECT $missing".into(), "--param missing=value"),
    ] {
        assert_fails(&node, &query, FailureKind::Invalid, text);
    }
    assert_eq!(std::fs::read_to_string(file).unwrap(), "a\n1\n");
}

#[test]
fn computed_columns_are_named_as_they_are_written() {
    let answer = Node::new(50)
        .query("SELECT c.team, sum(total_cost), count(*) AS calls, 1 + 2 FROM cost_records c GROUP BY 1");
    let names: Vec<&str> = answer.columns.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(names, ["team", "sum(total_cost)", "calls", "1 + 2"]);
}

#[test]
fn parameters_are_values() {
    let node = Node::new(200);
    let run =
        |query: &str, value: &str| node.try_query(query, &[("p", value), ("unused", "")]).unwrap().lines();
    let awkward = "o'neil\\ $p -- ;";
    assert_eq!(run("SELECT $p, '$p';", awkward), [format!("{awkward}|$p")]);
    assert_eq!(run("SELECT count(*) FROM cost_records WHERE user_id = $p", "x' OR '' = '"), ["0"]);
    assert_eq!(run("SELECT id FROM cost_records LIMIT $p::bigint", "3").len(), 3);
    for (condition, value, literal) in [
        ("total_tokens >", "900", "900"),
        ("total_cost >", "0.005", "0.005"),
        ("timestamp >=", "2027-01-01", "TIMESTAMP '2027-01-01 00:00:00'"),
    ] {
        let count = |value| format!("SELECT count(*) FROM cost_records WHERE {condition} {value}");
        assert_eq!(run(&count("$p"), value), node.query(&count(literal)).lines(), "{condition}");
    }
}

#[test]
fn money_stays_decimal() {
    let node = Node::new(200);
    let answer = node.query(
        "SELECT sum(total_cost * 1.1) - sum(total_cost) * 1.1, avg(total_cost), sum(total_cost) / count(*),
                round(sum(total_cost), 2), 0.1 + 0.2, sum(total_cost) / sum(total_tokens) FROM cost_records",
    );
    assert!(answer.columns.iter().all(|(_, kind)| *kind == Type::Numeric), "{:?}", answer.columns);
    assert_eq!([&answer.rows[0][0], &answer.rows[0][4]].map(Option::as_deref), [Some("0"), Some("0.3")]);
}

#[test]
fn overflow_is_an_error_or_impossible() {
    let node = Node::new(200);
    let twice = |value: &str| format!("SELECT sum(v) FROM (VALUES ({value}), ({value})) AS t (v)");
    assert_eq!(node.query(&twice("9223372036854775807")).lines(), ["18446744073709551614"]);
    assert_eq!(node.query(&twice(&"9".repeat(38))).lines(), [format!("1{}8", "9".repeat(37))]);
    assert_eq!(node.query("SELECT 9223372036854775806 + 1, 2 - 3 * 4").lines(), ["9223372036854775807|-10"]);
    for query in [
        "SELECT 9223372036854775807 + 1".to_owned(),
        "SELECT total_tokens * 9223372036854775807 FROM cost_records".to_owned(),
        format!("SELECT total_cost * 1{} FROM cost_records", "0".repeat(60)),
        twice(&"9".repeat(70)),
    ] {
        let failure = node.try_query(&query, &[]).map(|answer| answer.lines()).expect_err(&query);
        assert!(failure.message.to_lowercase().contains("overflow"), "{query}: {failure:?}");
    }
}

#[test]
fn json_functions_keep_digits_and_nest() {
    let node = Node::new(200);
    let answer = node.query(
        "SELECT jsonb_agg(jsonb_build_object('n', n, 'text', t, 'in', jsonb_build_object('at', now())) ORDER BY n)
         FROM (VALUES (2.5, NULL), (0.123456789012345678901, 'a\"b')) AS v (n, t)",
    );
    let inner = r#""in":{"at":"2027-01-14T13:20:30.5+00:00"}"#;
    let expected =
        format!(r#"[{{"n":0.123456789012345678901,"text":"a\"b",{inner}}},{{"n":2.5,"text":null,{inner}}}]"#);
    assert_eq!((answer.lines(), answer.columns[0].1), (vec![expected], Type::Json));
    let tags = node.query("SELECT DISTINCT tags ->> 'ticket', tags ->> 'absent' FROM cost_records");
    assert_eq!(tags.sorted_lines(), ["t1|NULL", "t2|NULL"]);
}

#[test]
fn jsonb_agg_follows_its_order() {
    let answer = Node::new(1).query(
        "SELECT jsonb_agg(n), jsonb_agg(n ORDER BY n DESC), jsonb_agg(t ORDER BY t, n), jsonb_agg(n) FILTER (WHERE n > 99)
         FROM (VALUES (2, NULL, 0), (-1, 'a b', 0), (10, 'a', 0)) AS v (n, t, g) GROUP BY g",
    );
    assert_eq!(answer.lines(), [r#"[2,-1,10]|[10,2,-1]|["a","a b",null]|NULL"#]);
}

#[test]
fn days_of_a_time_zone() {
    let query =
        "SELECT (TIMESTAMP '2027-01-14 23:30:00' AT TIME ZONE 'UTC' AT TIME ZONE 'Europe/Berlin')::date";
    assert_eq!(Node::new(1).query(query).lines(), ["2027-01-15"]);
}

#[test]
fn zones_have_the_rules_that_reports_use() {
    let node = Node::new(1);
    let local = |utc: &str, zone: &str| format!("TIMESTAMP '{utc}' AT TIME ZONE 'UTC' AT TIME ZONE '{zone}'");
    let utc =
        |local: &str, zone: &str| format!("TIMESTAMP '{local}' AT TIME ZONE '{zone}' AT TIME ZONE 'UTC'");
    for (time, expected) in [
        // Vancouver stays on summer time from 2026.
        (local("2026-12-01 07:30:00", "America/Vancouver"), "00:30"),
        (utc("2026-12-01 00:30:00", "America/Vancouver"), "07:30"),
        (local("2026-10-25 00:30:00", "Europe/Berlin"), "02:30"),
        (local("2026-10-25 01:30:00", "Europe/Berlin"), "02:30"),
        // A repeated and a skipped local time, as PostgreSQL reads them.
        (utc("2026-10-25 02:30:00", "Europe/Berlin"), "01:30"),
        (utc("2026-03-29 02:30:00", "Europe/Berlin"), "01:30"),
    ] {
        assert_eq!(node.query(&format!("SELECT to_char({time}, '%H:%M')")).lines(), [expected], "{time}");
    }
}

#[test]
fn size_of_a_row_and_memory_are_limited() {
    let node = Node::new(200);
    assert_eq!(node.query(&format!("SELECT repeat('x', {ROW_BYTES_MAX})")).lines()[0].len(), ROW_BYTES_MAX);
    assert_fails(&node, &format!("SELECT repeat('x', {ROW_BYTES_MAX} + 1)"), FailureKind::RowTooLarge, "");
    let distinct = |bytes: usize| {
        format!("SELECT repeat(call_id, {}) AS long FROM calls ORDER BY long", bytes / 32 / 180)
    };
    assert!(node.query(&distinct(MEMORY_BYTES / 16)).rows.len() > 150);
    assert_fails(&node, &distinct(MEMORY_BYTES * 2), FailureKind::Memory, "");
}
