//! Tests that sled's file stays proportional to the rows that it holds.

use only1mcp_storage::{Engine, SledEngine};

const MIB: u64 = 1 << 20;
/// Each round writes about 4 MiB.
const ROWS_PER_ROUND: u32 = 128;
const ROW_BYTES: usize = 32 << 10;

/// Replaces the short-lived rows of the round before, and adds small rows that stay. Those keep sled from reusing the
/// space around them.
fn write_round(engine: &SledEngine, round: u32) {
    let key = |round: u32, row: u32| format!("event-{round:04}-{row:04}").into_bytes();
    let added = (0..ROWS_PER_ROUND).map(|row| (key(round, row), Some(vec![7; ROW_BYTES])));
    let deleted = (0..ROWS_PER_ROUND).map(|row| (key(round.wrapping_sub(1), row), None));
    let kept =
        (0..ROWS_PER_ROUND).map(|row| (format!("record-{round:04}-{row:04}").into_bytes(), Some(vec![1])));
    engine.write(added.chain(deleted).chain(kept).collect(), true).unwrap();
}

fn assert_rows_of(engine: &SledEngine, rounds: u32) {
    assert_eq!(
        engine.scan(b"record-", b"record-~", usize::MAX).unwrap().len() as u32,
        rounds * ROWS_PER_ROUND
    );
    let events = engine.scan(b"event-", b"event-~", usize::MAX).unwrap();
    assert_eq!(events.len() as u32, ROWS_PER_ROUND);
    assert!(events.iter().all(|(_, value)| *value == [7; ROW_BYTES]));
}

#[test]
fn file_stays_bounded_while_rows_come_and_go() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    let mut rounds = 0;
    while directory.path().join("rows-1").exists() {
        write_round(&engine, rounds);
        rounds += 1;
        assert!(engine.size_bytes() <= 96 * MIB, "{} bytes after {rounds} rounds", engine.size_bytes());
        assert!(rounds < 100, "sled reclaimed the space itself");
    }
    write_round(&engine, rounds);
    drop(engine);
    assert_rows_of(&SledEngine::open(directory.path()).unwrap(), rounds + 1);
}

#[test]
fn failed_defragmentation_loses_nothing_and_is_retried() {
    let directory = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(directory.path()).unwrap();
    // A file is in the way of the next generation's directory.
    let obstacle = directory.path().join("rows-2");
    std::fs::write(&obstacle, b"").unwrap();
    let mut rounds = 0;
    while engine.size_bytes() <= 96 * MIB {
        assert!(rounds < 100, "sled reclaimed the space itself");
        write_round(&engine, rounds);
        rounds += 1;
    }
    assert_rows_of(&engine, rounds);

    std::fs::remove_file(&obstacle).unwrap();
    write_round(&engine, rounds);
    assert!(engine.size_bytes() < 96 * MIB);
    assert_rows_of(&engine, rounds + 1);
}
