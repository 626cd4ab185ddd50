//! The queries of the specification return the same rows as in PostgreSQL, which also does the comparison. It runs in
//! single-user mode, without a socket.

use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use only1mcp_tables::{AUDIT_LOG, CALLS, COST_RECORDS, GRANTS, Type};
use only1mcp_test_support::peers::peer;
use only1mcp_test_support::specified_queries::QUERIES;

use crate::node::{Answer, Node};

const NOBODY: u32 = 65_534;

/// The view, written independently of the product's.
const ACCESS_SUMMARY: &str = "CREATE VIEW user_access_summary AS
    SELECT g.user_id, g.role, 'last_' || days || '_days' AS period, max(c.timestamp) AS last_access,
           string_agg(DISTINCT c.tool_name, ', ') AS permissions_used
    FROM grants g CROSS JOIN unnest(ARRAY[7, 30, 90]) days
    LEFT JOIN calls c ON (c.user_id, c.role) = (g.user_id, g.role) AND c.timestamp > now() - days * INTERVAL '1 day'
    WHERE coalesce(g.expires_at > now(), true) GROUP BY 1, 2, 3";

/// Returns the statements that copy the clock and the tables of a node.
pub fn copy_of(node: &Node) -> Vec<String> {
    let mut statements: Vec<String> = [
        "SET timezone = 'UTC'",
        "SET search_path = public, pg_catalog",
        "CREATE FUNCTION now() RETURNS timestamptz LANGUAGE sql RETURN timestamptz '2027-01-14 13:20:30.5'",
    ]
    .map(str::to_owned)
    .into();
    for table in [&COST_RECORDS, &AUDIT_LOG, &CALLS, &GRANTS] {
        let columns =
            table.columns.iter().map(|column| format!("\"{}\" {}", column.name, postgres_type(column.kind)));
        statements.push(format!("CREATE TABLE {} ({})", table.name, columns.collect::<Vec<_>>().join(", ")));
        statements.push(insert(table.name, &node.query(&format!("SELECT * FROM {}", table.name))));
    }
    statements.push(ACCESS_SUMMARY.to_owned());
    statements
}

#[test]
fn extended_queries_of_the_specification_match_postgresql() {
    let node = Node { part_rows: 30, ..Node::new(3_000) };
    let mut statements = copy_of(&node);
    for (name, query) in QUERIES {
        let mut answer = node.query(query);
        assert!(!answer.rows.is_empty(), "{name}");
        let is_ordered = query.contains("ORDER BY");
        answer.columns.push(("row_position".to_owned(), Type::Bigint));
        for (row, position) in answer.rows.iter_mut().zip(1..) {
            row.push(Some(if is_ordered { position } else { 0 }.to_string()));
        }
        let position = if is_ordered { "row_number() OVER ()" } else { "0" };
        let bound = query.replace("$project_id", "'alpha'").replace("$user_id", "'ann'");
        statements.extend([
            format!("CREATE TABLE expected AS SELECT *, {position} AS row_position FROM ({bound}) query"),
            "CREATE TABLE actual (LIKE expected)".to_owned(),
            insert("actual", &answer),
        ]);
        // The queries do not define the order of the items of `jsonb_agg`.
        if query.contains("jsonb_agg") {
            statements.extend(["expected", "actual"].map(|table| {
                format!("UPDATE {table} SET line_items = (SELECT jsonb_agg(i ORDER BY i) FROM jsonb_array_elements(line_items) i)")
            }));
        }
        statements.extend([
            format!(
                "SELECT '{name} differs in ' || count(*) || ' rows' FROM
                 ((TABLE expected EXCEPT ALL TABLE actual) UNION ALL (TABLE actual EXCEPT ALL TABLE expected)) rows"
            ),
            "DROP TABLE expected, actual".to_owned(),
        ]);
    }
    let output = run_postgres(&statements);
    for (name, _) in QUERIES {
        assert!(output.contains(&format!("{name} differs in 0 rows")), "{name}: {output}");
    }
}

fn postgres_type(kind: Type) -> &'static str {
    match kind {
        Type::Timestamp => "timestamptz",
        Type::Json => "jsonb",
        Type::Numeric => "numeric(28, 12)",
        other => other.name(),
    }
}

fn insert(table: &str, answer: &Answer) -> String {
    let literal = |text: &Option<String>| {
        text.as_ref().map_or("NULL".into(), |text| format!("'{}'", text.replace('\'', "''")))
    };
    let rows =
        answer.rows.iter().map(|row| format!("({})", row.iter().map(literal).collect::<Vec<_>>().join(", ")));
    let columns = answer.columns.iter().map(|(name, _)| format!("\"{name}\""));
    format!(
        "INSERT INTO {table} ({}) VALUES {}",
        columns.collect::<Vec<_>>().join(", "),
        rows.collect::<Vec<_>>().join(", ")
    )
}

/// Runs statements in a new database, and returns what they printed.
pub fn run_postgres(statements: &[String]) -> String {
    let home = tempfile::tempdir().unwrap();
    let script = home.path().join("script.sql");
    std::fs::write(&script, statements.iter().map(|text| text.replace('\n', " ") + "\n").collect::<String>())
        .unwrap();
    let is_root = home.path().metadata().unwrap().uid() == 0;
    if is_root {
        std::os::unix::fs::chown(home.path(), Some(NOBODY), Some(NOBODY)).unwrap();
    }
    let run = |program: &str, args: &[&str], input: Stdio| {
        // PostgreSQL does not run as root. It keeps root's access to files, because the peers' directory may be private.
        let mut command = Command::new(if is_root { PathBuf::from("setpriv") } else { peer(program) });
        if is_root {
            command.args([format!("--reuid={NOBODY}"), format!("--regid={NOBODY}")]);
            command.args(["--clear-groups", "--securebits=+no_setuid_fixup"]);
            command.args(["--inh-caps=+dac_override", "--ambient-caps=+dac_override"]).arg(peer(program));
        }
        let output = command.args(args).current_dir(home.path()).stdin(input).output().unwrap();
        let errors: String = String::from_utf8_lossy(&output.stderr).chars().take(2_000).collect();
        assert!(output.status.success(), "{program}: {errors}");
        String::from_utf8(output.stdout).unwrap()
    };
    run(
        "initdb",
        &["--no-sync", "--no-locale", "--lc-ctype=C.UTF-8", "--encoding=UTF8", "--wal-segsize=1", "data"],
        Stdio::null(),
    );
    let single = ["--single", "-F", "-D", "data", "-c", "exit_on_error=on", "-c", "jit=off", "postgres"];
    run("postgres", &single, std::fs::File::open(script).unwrap().into())
}
