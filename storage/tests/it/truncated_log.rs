//! P6: a Raft log remembers that it lost its end, and keeps its vote.

use std::path::Path;

use only1mcp_storage::{FileRaftLog, LogDamage, LogPosition, LogRecord, RaftLog, RaftLogOptions, SavedVote};
use tempfile::TempDir;

use crate::support::{copy_directory, durably, files, records_end};

fn open(directory: &Path) -> FileRaftLog {
    FileRaftLog::open(directory, RaftLogOptions::default()).unwrap()
}

fn append(log: &FileRaftLog, index: u64, bytes: usize) {
    let record =
        LogRecord { position: LogPosition { term: 1, node: 1, index }, payload: vec![7; bytes].into() };
    durably(|flushed| log.append(vec![record], flushed));
}

/// Copies a directory. If its log is open, the copy is what a killed process leaves.
fn copy(directory: &TempDir) -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    copy_directory(directory.path(), copy.path());
    copy
}

fn newest(directory: &TempDir) -> std::path::PathBuf {
    files(&directory.path().join("wal"), ".wal").pop().unwrap()
}

fn truncate(directory: &TempDir, length: usize) {
    std::fs::OpenOptions::new().write(true).open(newest(directory)).unwrap().set_len(length as u64).unwrap();
}

#[test]
fn truncation_is_remembered_until_cleared_and_keeps_the_vote() {
    let directory = tempfile::tempdir().unwrap();
    let log = open(directory.path());
    append(&log, 0, 60);
    let boundary = records_end(&newest(&directory));
    let vote = SavedVote { term: 2, node: 3, committed: false };
    log.save_vote(vote).unwrap();
    let killed = copy(&directory);
    drop(log);
    for (source, length) in [(&killed, boundary), (&killed, boundary + 7), (&directory, boundary)] {
        let cut = copy(source);
        truncate(&cut, length);
        for _ in 0..2 {
            let log = open(cut.path());
            assert_eq!((log.damage(), log.state().unwrap().vote), (Some(LogDamage::Truncated), Some(vote)));
        }
        open(cut.path()).set_damage(None).unwrap();
        assert_eq!(open(cut.path()).damage(), None);
    }
}

#[test]
fn truncation_between_records_is_noticed_with_a_guard_that_lags() {
    let directory = tempfile::tempdir().unwrap();
    let log = open(directory.path());
    append(&log, 0, 60);
    let earlier = copy(&directory);
    truncate(&earlier, records_end(&newest(&earlier)));
    assert_eq!(open(earlier.path()).damage(), Some(LogDamage::Truncated));
}

#[test]
fn kills_are_no_damage_but_a_missing_last_file_is() {
    let directory = tempfile::tempdir().unwrap();
    let log = FileRaftLog::open(directory.path(), RaftLogOptions { chunk_bytes: 400_000 }).unwrap();
    for (index, bytes) in (0..).zip([60, 300_000, 200_000, 60]) {
        append(&log, index, bytes);
        let killed = copy(&directory);
        let reopened = open(killed.path());
        assert_eq!((reopened.damage(), open(copy(&killed).path()).damage()), (None, None), "entry {index}");
    }
    drop(log);
    std::fs::remove_file(newest(&directory)).unwrap();
    assert_eq!(open(directory.path()).damage(), Some(LogDamage::Truncated));
}

#[test]
fn without_its_guard_a_truncated_log_may_have_lost_its_vote() {
    let directory = tempfile::tempdir().unwrap();
    append(&open(directory.path()), 0, 60);
    let guard = directory.path().join("guard");
    std::fs::write(&guard, b"damaged").unwrap();
    assert_eq!(open(directory.path()).damage(), Some(LogDamage::RolledBack));
    std::fs::remove_file(&guard).unwrap();
    assert_eq!(open(copy(&directory).path()).damage(), None, "the whole log of an older version");
    truncate(&directory, records_end(&newest(&directory)) - 9);
    assert_eq!(open(directory.path()).damage(), Some(LogDamage::RolledBack));
}

#[test]
fn anchor_exposes_an_earlier_copy_but_not_a_power_failure_or_a_new_log() {
    let root = tempfile::tempdir().unwrap();
    let (path, anchor) = (root.path().join("log"), root.path().join("log.end"));
    let anchored = || FileRaftLog::open_anchored(&path, RaftLogOptions::default()).unwrap();
    append(&anchored(), 0, 60);
    let earlier = copy(&root);
    for (index, stale) in (1..).zip([std::fs::read(&anchor).unwrap(), vec![0xfe; 12], Vec::new()]) {
        append(&anchored(), index, 60);
        std::fs::write(&anchor, stale).unwrap();
        assert_eq!(anchored().damage(), None);
    }
    std::fs::copy(earlier.path().join("log.end"), &anchor).unwrap();
    append(&anchored(), 4, 60);
    std::fs::remove_dir_all(&path).unwrap();
    std::fs::rename(earlier.path().join("log"), &path).unwrap();
    for _ in 0..2 {
        assert_eq!(anchored().damage(), Some(LogDamage::RolledBack));
    }
    anchored().set_damage(None).unwrap();
    assert_eq!(anchored().damage(), None);
    std::fs::remove_dir_all(&path).unwrap();
    for _ in 0..2 {
        assert_eq!(anchored().damage(), None);
    }
}
