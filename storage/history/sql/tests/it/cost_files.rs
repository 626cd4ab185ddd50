//! The files behind `cost_records` are reused, rebuilt and deleted, and a restricted scan reveals nothing of others.

use std::sync::atomic::Ordering;

use only1mcp_domain::limits::SQL_COLUMN_DAYS;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{DAY_MS, HOUR_MS, is_obsolete, round_down};

use crate::node::Node;
use crate::sample::NOW_MS;

/// Reads a column that is too large for the head of a part.
const IDS: &str = "SELECT count(DISTINCT call_id), max(total_cost) FROM cost_records";
const TOTAL: &str = "SELECT count(*), sum(total_cost) FROM cost_records";

/// Returns a node with a few days of more than two hundred records each.
fn busy_node() -> Node {
    let mut node = Node::new(15_000);
    node.records.retain(|record| record.log_time.0 > NOW_MS - 3 * DAY_MS);
    node
}

/// Returns the result, and the number of records that were decoded for it.
fn run(node: &Node, query: &str) -> (Vec<String>, usize) {
    let lines = node.query(query).lines();
    (lines, node.records_read.swap(0, Ordering::Relaxed))
}

fn remove_obsolete(node: &Node) -> usize {
    let mut files = node.files.lock().unwrap();
    let before = files.len();
    files.retain(|key, _| !is_obsolete(key, &node.state));
    before - files.len()
}

#[test]
fn files_are_reused_and_rebuilt() {
    let node = busy_node();
    let (expected, first) = run(&node, IDS);
    let (again, second) = run(&node, IDS);
    let count_since = |length_ms| {
        let start = round_down(TimestampMs(NOW_MS), length_ms);
        node.records.iter().filter(|record| record.log_time >= start).count()
    };
    assert_eq!((&again, second), (&expected, count_since(HOUR_MS / 12)), "only the last five minutes");
    assert!(second < count_since(HOUR_MS));
    assert!(first >= node.records.len());

    let intact = node.files.lock().unwrap().clone();
    let damages: [fn(&mut Vec<u8>); 3] =
        [Vec::clear, |file| file[0] ^= 1, |file| file.truncate(file.len() - 1)];
    for (round, damage) in damages.into_iter().enumerate() {
        node.files.lock().unwrap().values_mut().skip(round).step_by(2).for_each(damage);
        let (rebuilt, read) = run(&node, IDS);
        assert!(rebuilt == expected && read > second, "{rebuilt:?} after {read} records");
        *node.files.lock().unwrap() = intact.clone();
    }
}

#[test]
fn files_end_with_their_day_after_sql_column_days_and_by_retention() {
    let mut node = busy_node();
    let (ids, total) = (run(&node, IDS).0, run(&node, TOTAL).0);
    assert_eq!(remove_obsolete(&node), 0);
    node.state.log_time = TimestampMs(NOW_MS + DAY_MS);
    assert!(remove_obsolete(&node) >= 13, "the hours of the day that ended");

    node.state.log_time = TimestampMs(NOW_MS + (SQL_COLUMN_DAYS - 3) * DAY_MS);
    assert_eq!(run(&node, IDS).0, ids);
    assert_eq!((run(&node, IDS), remove_obsolete(&node) > 0), ((ids.clone(), 0), false));
    node.state.log_time = TimestampMs(NOW_MS + (SQL_COLUMN_DAYS - 1) * DAY_MS);
    assert!(remove_obsolete(&node) > 0, "the columns of the oldest days");
    let (old, read) = run(&node, IDS);
    assert!(old == ids && read > 0);
    assert_eq!(
        (run(&node, TOTAL), remove_obsolete(&node)),
        ((total, 0), 0),
        "summaries stay, and columns do not return"
    );

    let today = round_down(TimestampMs(NOW_MS), DAY_MS);
    node.state.retention.costs_expired_before = today;
    let left = node.records.iter().filter(|record| record.log_time >= today).count();
    assert_eq!(run(&node, "SELECT count(*) FROM cost_records").0, [left.to_string()]);
    node.state.retention.costs_expired_before = node.state.log_time;
    remove_obsolete(&node);
    assert!(node.files.lock().unwrap().is_empty());
}

#[test]
fn restricted_scan_returns_one_principal() {
    let mut node = Node::new(600);
    for query in ["SELECT count(*), sum(total_cost) FROM cost_records", "SELECT * FROM cost_records"] {
        node.only_principal = None;
        let expected = node.query(&format!("{query} WHERE user_id = 'ann'"));
        node.only_principal = Some("ann".to_owned());
        let own = node.query(query);
        assert_eq!(own.lines(), expected.lines());
        let mut texts =
            own.batches.iter().flat_map(|batch| &batch.vectors).flat_map(|vector| &vector.dictionary);
        assert!(own.rows_received() > 0 && texts.all(|text| text != "bob"));
    }
}

#[test]
fn correction_has_the_attributes_of_its_original() {
    let query = "SELECT count(*), bool_and(c.user_id = o.user_id AND c.total_cost = -o.total_cost AND c.total_tokens = 0)
                 FROM cost_records c JOIN cost_records o ON o.id = c.corrects";
    let node = Node::new(600);
    let corrections = node.records.iter().filter(|record| record.corrects.is_some()).count();
    assert_eq!(node.query(query).lines(), [format!("{corrections}|true")]);
}
