//! The files behind `cost_records` are reused, rebuilt and deleted, and a restricted scan reveals nothing of others.

use std::sync::atomic::Ordering;

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::limits::SQL_COLUMN_DAYS;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_tables::costs::{ColumnLocator, build_ahead};
use only1mcp_totals::{Attribute, Condition, Dimension, Selection, first_position, is_obsolete, round_down};

use crate::node::{Node, block_on};
use crate::sample::{NOW_MS, tenant};

/// Reads a column that has a file of its own.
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

/// Builds the days of [`busy_node`] ahead. Returns the number of records that this read.
fn build(node: &Node) -> usize {
    let tenant = tenant();
    for back in 0..4 {
        let day = round_down(TimestampMs(NOW_MS - back * DAY_MS), DAY_MS);
        let mut from = first_position(day);
        while block_on(build_ahead(&node.history(&tenant), day, &mut from)).unwrap() {}
    }
    node.records_read.swap(0, Ordering::Relaxed)
}

fn apply_up_to(node: &mut Node, count: usize) {
    let last = &node.records[count - 1];
    (node.state.log_time, node.state.chain.index) = (last.log_time, last.audit_index);
}

fn remove_obsolete(node: &Node) -> usize {
    let mut files = node.files.lock();
    let before = files.len();
    files.retain(|key, _| !is_obsolete(key, &node.state));
    before - files.len()
}

#[test]
fn files_are_reused_and_rebuilt() {
    let node = busy_node();
    let (expected, first) = run(&node, IDS);
    let (again, second) = run(&node, IDS);
    assert_eq!((&again, second), (&expected, 0));
    assert!(first >= node.records.len());

    let intact = node.files.lock().clone();
    let damages: [fn(&mut Vec<Vec<u8>>); 3] = [Vec::clear, |file| file[0][1] ^= 1, |file| file.truncate(1)];
    for damage in damages {
        node.files.lock().values_mut().for_each(damage);
        let (rebuilt, read) = run(&node, IDS);
        assert!(rebuilt == expected && read > second, "{rebuilt:?} after {read} records");
        assert!(*node.files.lock() == intact);
    }
}

#[test]
fn files_end_after_sql_column_days_and_by_retention() {
    let mut node = busy_node();
    let (ids, total) = (run(&node, IDS).0, run(&node, TOTAL).0);
    assert_eq!(remove_obsolete(&node), 0);
    node.state.log_time = TimestampMs(NOW_MS + DAY_MS);
    build(&node);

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
    assert!(node.files.lock().is_empty());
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
        let mut texts = own
            .batches
            .iter()
            .flat_map(|batch| &batch.vectors)
            .flat_map(|vector| vector.dictionary.texts().unwrap());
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

#[test]
fn growing_parts_equal_the_records_in_older_and_newer_states() {
    let [mut node, mut plain] = [(); 2].map(|()| Node { part_rows: 50, ..busy_node() });
    for node in [&mut node, &mut plain] {
        node.records.drain(..node.records.len() - 110);
    }
    // After an open part, a scan reads the records.
    apply_up_to(&mut plain, 1);
    build(&plain);
    for (built, seen, since) in [(10, 20, 0), (40, 30, 0), (70, 70, 5), (110, 80, 60), (110, 110, 0)] {
        apply_up_to(&mut node, built);
        build(&node);
        for node in [&mut node, &mut plain] {
            apply_up_to(node, seen);
            node.since = node.records[since].log_time;
        }
        let ids = "SELECT id FROM cost_records";
        assert_eq!(run(&node, ids).0.len(), seen - since);
        for query in [TOTAL, ids, "SELECT * FROM cost_records"] {
            assert_eq!(run(&node, query).0, run(&plain, query).0, "{query}: {built}, {seen}");
        }
    }
    assert_eq!(
        (build(&node), run(&node, "SELECT user_id, max(total_cost) FROM cost_records GROUP BY 1").1),
        (0, 0)
    );
}

#[test]
fn correction_loses_its_attributes_when_its_original_expires() {
    let [mut node, mut fresh] = [(); 2].map(|()| busy_node());
    for node in [&mut node, &mut fresh] {
        let call = node.records.iter().find(|record| record.cost.is_some()).map(CostPosition::of);
        node.records.iter_mut().rfind(|record| record.corrects.is_some()).unwrap().corrects = call;
    }
    build(&node);
    let [kept, expected] = [&mut node, &mut fresh].map(|node| {
        node.state.retention.costs_expired_before = round_down(TimestampMs(NOW_MS), DAY_MS);
        run(node, "SELECT count(*) FROM cost_records WHERE user_id IS NULL").0
    });
    assert!(kept == expected && kept != ["0"], "{kept:?}");
}

#[test]
fn list_reads_only_the_records_that_the_columns_locate() {
    let (mut node, tenant) = (Node { part_rows: 90, ..busy_node() }, tenant());
    node.records.retain(|record| record.corrects.is_none());
    let count = node.records.len();
    for position in [3, 200, 201, 450, count - 2] {
        node.records[position].cost.as_mut().unwrap().principal = PrincipalId::new("rare").unwrap();
    }
    apply_up_to(&mut node, count - 5);
    build(&node);
    apply_up_to(&mut node, count);
    let (history, start) = (node.history(&tenant), round_down(node.records[0].log_time, DAY_MS));
    for (value, reads_max) in [("rare", 20), ("nobody", 5), ("ann", usize::MAX)] {
        let filter = [Condition { dimension: Dimension::Attribute(Attribute::Principal), value }];
        let is_own = |record: &CostRecord| record.cost.as_ref().unwrap().principal.as_str() == value;
        let expected: Vec<_> = node.records.iter().filter(|record| is_own(record)).cloned().collect();
        let (mut next, mut listed) = (Some(first_position(start)), Vec::new());
        node.records_read.store(0, Ordering::Relaxed);
        while let Some(from) = next {
            let selection = Selection {
                from,
                to: TimestampMs(u64::MAX),
                filter: &filter,
                limit: None,
                unpriced_only: false,
            };
            let page = block_on(history.page_with(&selection, 2, &mut ColumnLocator::new(&filter))).unwrap();
            listed.extend(page.records.into_iter().map(|(record, _)| record));
            next = page.next;
        }
        assert!(listed == expected && node.records_read.load(Ordering::Relaxed) <= reads_max, "{value}");
        let mut scan = history.scan_located(TimestampMs(0), ColumnLocator::new(&filter));
        assert!(std::iter::from_fn(|| block_on(scan.page()).unwrap()).flatten().filter(is_own).eq(expected));
    }
}
