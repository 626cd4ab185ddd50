//! A query gets PostgreSQL's answer or an error, never another answer.
//!
//! `SQL_SEEDS=1000..9000` runs other generated queries.

use bigdecimal::BigDecimal;
use only1mcp_tables::Type;
use only1mcp_tables::protocol::{Failure, FailureKind};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::node::{Answer, Node};
use crate::{generator, postgres};

/// Returns the rows of a query as JSON arrays, or its error as a JSON string.
const ANSWER: &str = "CREATE FUNCTION answer(query text) RETURNS text LANGUAGE plpgsql AS $$
    DECLARE result json;
    BEGIN
        EXECUTE 'SELECT json_agg((SELECT json_agg(value) FROM json_each(row_to_json(whole)))) FROM (' || query || ') whole' INTO result;
        RETURN replace(coalesce(result, '[]')::text, chr(10), ' ');
    EXCEPTION WHEN OTHERS THEN RETURN to_json(SQLERRM);
    END $$";

#[derive(Debug)]
enum Outcome {
    Same,
    BothFail(String),
    Refused(Failure),
    OnlyPostgresFails(String),
    Differs(String),
}

fn compare(queries: &[String]) -> Vec<(&String, Outcome)> {
    let node = Node::new(150);
    let mut statements = postgres::copy_of(&node);
    statements.extend([ANSWER, "SET exit_on_error = off"].map(str::to_owned));
    statements.extend(queries.iter().map(|query| {
        format!(
            "SELECT '<<<' || answer($query${}$query$) || '>>>'",
            query.replace("current_date", "now()::date")
        )
    }));
    let output = postgres::run_postgres(&statements);
    let answers: Vec<&str> =
        output.lines().filter_map(|line| Some(line.split_once("<<<")?.1.rsplit_once(">>>")?.0)).collect();
    assert_eq!(answers.len(), queries.len());
    let panicked =
        || Failure { kind: FailureKind::Execution.into(), message: "the engine panicked".to_owned() };
    let run = |query: &str| {
        std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| node.try_query(query, &[])))
            .unwrap_or_else(|_| Err(panicked()))
    };
    let outcomes = queries.iter().zip(answers).map(|(query, expected)| {
        match (run(query), serde_json::from_str(expected)) {
            (Ok(answer), Ok(rows)) => {
                difference(&answer, rows, is_ordered(query)).map_or(Outcome::Same, Outcome::Differs)
            }
            (Ok(_), Err(_)) => Outcome::OnlyPostgresFails(expected.to_owned()),
            (Err(failure), Ok(_)) => Outcome::Refused(failure),
            (Err(_), Err(_)) => Outcome::BothFail(expected.to_owned()),
        }
    });
    queries.iter().zip(outcomes).collect()
}

fn is_ordered(query: &str) -> bool {
    query
        .rsplit_once("ORDER BY")
        .is_some_and(|(_, rest)| rest.matches('(').count() == rest.matches(')').count())
}

fn difference(answer: &Answer, mut expected: Vec<Vec<&RawValue>>, is_ordered: bool) -> Option<String> {
    if answer.rows.len() != expected.len() {
        return Some(format!("{} rows, not {}", answer.rows.len(), expected.len()));
    }
    for row in &answer.rows {
        let is_equal = |other: &Vec<&RawValue>| {
            row.len() == other.len()
                && row
                    .iter()
                    .zip(other)
                    .zip(&answer.columns)
                    .all(|((own, other), (_, kind))| is_same(own.as_deref(), other.get(), *kind))
        };
        match expected.iter().position(is_equal).filter(|position| *position == 0 || !is_ordered) {
            Some(position) => drop(expected.remove(position)),
            None => {
                return Some(format!(
                    "{}, not {}",
                    Value::from(row.clone()),
                    serde_json::to_string(&expected[0]).unwrap()
                ));
            }
        }
    }
    None
}

/// Numbers may differ in their last digits, as the manual says. A query compares all digits by casting to text.
fn is_same(own: Option<&str>, json: &str, kind: Type) -> bool {
    let Some(own) = own else { return json == "null" };
    let time = |text: &str| text.trim_matches(['"', 'Z']).parse::<jiff::civil::DateTime>().ok();
    match (kind, own.parse::<BigDecimal>(), json.parse::<BigDecimal>()) {
        (Type::Numeric | Type::Double, Ok(own), Ok(other)) => {
            (own - &other).abs() * 10_i64.pow(12) <= other.abs()
        }
        (Type::Timestamp, ..) => json.contains('T') && time(own) == time(json),
        (Type::Text | Type::Date, ..) => serde_json::from_str::<Value>(json).unwrap() == own,
        (Type::Json, ..) => serde_json::from_str::<Value>(own).ok() == serde_json::from_str(json).ok(),
        _ => own == json.trim_matches('"') && (kind == Type::Double || own == json),
    }
}

fn names_the_difference(failure: &Failure) -> bool {
    failure.kind() == FailureKind::Invalid
        && failure.message.strip_prefix("not supported: ").is_some_and(|rest| rest.contains(": "))
}

fn assert_all(outcomes: &[(&String, Outcome)], is_expected: impl Fn(&Outcome) -> bool) {
    let others =
        outcomes.iter().filter(|(_, outcome)| !is_expected(outcome)).map(|(query, outcome)| match outcome {
            Outcome::Same => format!("{query}\n  is answered\n"),
            Outcome::BothFail(error) => format!("{query}\n  fails in both: {error}\n"),
            Outcome::Refused(failure) => format!("{query}\n  is refused: {}\n", failure.message),
            Outcome::OnlyPostgresFails(error) => format!("{query}\n  fails only in PostgreSQL: {error}\n"),
            Outcome::Differs(how) => format!("{query}\n  differs: {how}\n"),
        });
    let others: String = others.collect();
    assert!(others.is_empty(), "{others}");
}

fn written(file: &str) -> Vec<String> {
    file.lines().filter(|line| !line.is_empty() && !line.starts_with("--")).map(str::to_owned).collect()
}

#[test]
fn extended_written_queries_get_the_answer_of_postgresql() {
    let queries = written(include_str!("queries/answered.sql"));
    assert!(queries.len() >= 200);
    assert_all(&compare(&queries), |outcome| matches!(outcome, Outcome::Same));
}

#[test]
fn extended_written_errors_of_postgresql_are_errors() {
    assert_all(&compare(&written(include_str!("queries/failing.sql"))), |outcome| {
        matches!(outcome, Outcome::BothFail(_))
    });
}

#[test]
fn extended_written_refusals_name_the_difference() {
    assert_all(
        &compare(&written(include_str!("queries/refused.sql"))),
        |outcome| matches!(outcome, Outcome::Refused(failure) if names_the_difference(failure)),
    );
}

#[test]
fn extended_generated_queries_never_get_another_answer() {
    let seeds = std::env::var("SQL_SEEDS").unwrap_or_else(|_| "0..400".to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    let queries: Vec<String> = (first.parse().unwrap()..end.parse().unwrap()).map(generator::query).collect();
    let outcomes = compare(&queries);
    let same = outcomes.iter().filter(|(_, outcome)| matches!(outcome, Outcome::Same)).count();
    let refused = outcomes.iter().filter(|(_, outcome)| matches!(outcome, Outcome::Refused(_))).count();
    println!("of {} queries, {same} have the same answer and {refused} are refused", queries.len());
    // Neither defines which operands it leaves unevaluated, so only one of them may meet a value that is out of range.
    assert_all(&outcomes, |outcome| match outcome {
        Outcome::Same | Outcome::BothFail(_) => true,
        Outcome::Refused(failure) => {
            names_the_difference(failure)
                || ["overflow", "too large"].iter().any(|known| failure.message.contains(known))
        }
        Outcome::OnlyPostgresFails(error) => {
            ["out of range", "overflow", "FULL JOIN is only"].iter().any(|known| error.contains(known))
        }
        Outcome::Differs(_) => false,
    });
    assert!(same * 100 >= queries.len() * 90 && refused * 100 <= queries.len() * 4);
}
