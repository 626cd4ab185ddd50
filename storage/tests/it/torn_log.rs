//! Tests that the Raft log distinguishes a power failure during a large write from rot in synced data, as far as that
//! is possible.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use only1mcp_storage::{FileRaftLog, LogPosition, LogRecord, RaftLog, RaftLogOptions, SavedVote};

use crate::support::{copy_directory, durably, files, is_corrupt, records_end};

const SECTOR: usize = 512;
const OPTIONS: RaftLogOptions = RaftLogOptions { chunk_bytes: 1 << 20 };
const VOTE: SavedVote = SavedVote { term: 1, node: 1, committed: true };

/// A random number generator with a seed.
struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % end
    }
}

/// Returns a record whose length depends on its index and the seed.
fn record(seed: u64, index: u64) -> LogRecord {
    let position = LogPosition { term: 1, node: 1, index };
    let length = Random(seed * 1_000 + index).below(if index.is_multiple_of(5) { 2_000 } else { 150 });
    LogRecord { position, payload: Bytes::from(vec![index as u8 | 1; length as usize]) }
}

fn group(seed: u64, from: u64, to: u64) -> Vec<LogRecord> {
    (from..to).map(|index| record(seed, index)).collect()
}

fn newest(directory: &Path) -> PathBuf {
    files(&directory.join("wal"), ".wal").pop().unwrap()
}

/// A log written in groups. For each group: where it ends in its file, and the number of entries up to there.
struct Written {
    directory: tempfile::TempDir,
    groups: Vec<(usize, u64)>,
}

/// Writes five groups, the last of which is large.
fn write(seed: u64) -> Written {
    let directory = tempfile::tempdir().unwrap();
    let log = FileRaftLog::open(directory.path(), OPTIONS).unwrap();
    log.save_vote(VOTE).unwrap();
    let mut random = Random(seed);
    let mut groups = Vec::new();
    let mut next = 0;
    for last in [false, false, false, false, true] {
        let entries = if last { 20 + random.below(30) } else { 1 + random.below(6) };
        durably(|flushed| log.append(group(seed, next, next + entries), flushed));
        next += entries;
        groups.push((records_end(&newest(directory.path())), next));
    }
    drop(log);
    Written { directory, groups }
}

/// Checks that the log has all synced entries and a prefix of the rest, and can be continued.
fn assert_synced_is_kept(directory: &Path, seed: u64, synced: u64, what: &str) {
    let log = FileRaftLog::open(directory, OPTIONS).unwrap_or_else(|e| panic!("{what}: {e}"));
    assert!(log.truncated_at_open().is_some(), "{what}");
    assert_eq!(log.state().unwrap().vote, Some(VOTE));
    let found = log.read(0, 999).unwrap();
    let count = found.len() as u64;
    assert!(count >= synced, "{what}: {count} of {synced}");
    assert_eq!(found, group(seed, 0, count), "{what}");
    durably(|flushed| log.append(vec![record(seed, count)], flushed));
    drop(log);
    let log = FileRaftLog::open(directory, OPTIONS).unwrap();
    assert_eq!(log.truncated_at_open(), None, "{what}");
    assert_eq!(log.read(0, 999).unwrap().len() as u64, count + 1);
}

/// Any sectors of the unsynced part may be missing, and the file may end anywhere in it.
#[test]
fn power_failure_keeps_all_synced_records() {
    for seed in 1..=20 {
        let Written { directory, groups } = write(seed);
        let [.., (before, synced), (after, _)] = groups[..] else { panic!("{groups:?}") };
        let path = newest(directory.path());
        let whole = std::fs::read(&path).unwrap();
        assert_eq!(whole.len(), after);
        let mut random = Random(seed);
        for round in 0..6 {
            let mut torn = whole.clone();
            let mut missing = 0;
            for sector in before / SECTOR..after.div_ceil(SECTOR) {
                if random.below(4) == 0 {
                    torn[before.max(sector * SECTOR)..after.min((sector + 1) * SECTOR)].fill(0);
                    missing += 1;
                }
            }
            if round % 3 == 2 {
                torn.truncate(before + 1 + random.below((after - before - 1) as u64) as usize);
            }
            if missing == 0 || torn == whole {
                continue;
            }
            let copy = tempfile::tempdir().unwrap();
            copy_directory(directory.path(), copy.path());
            std::fs::write(newest(copy.path()), &torn).unwrap();
            assert_synced_is_kept(copy.path(), seed, synced, &format!("seed {seed}, round {round}"));
        }
    }
}

/// Each sector is zeroed in turn.
#[test]
fn zeroed_sector_is_noticed_before_the_last_group() {
    for seed in 1..=4 {
        let Written { directory, groups } = write(seed);
        let [.., (before, synced), (after, _)] = groups[..] else { panic!("{groups:?}") };
        let whole = std::fs::read(newest(directory.path())).unwrap();
        for sector in 0..after.div_ceil(SECTOR) {
            let (from, to) = (sector * SECTOR, after.min((sector + 1) * SECTOR));
            let mut rotten = whole.clone();
            rotten[from..to].fill(0);
            let copy = tempfile::tempdir().unwrap();
            copy_directory(directory.path(), copy.path());
            std::fs::write(newest(copy.path()), &rotten).unwrap();
            if from < before {
                let opened = FileRaftLog::open(copy.path(), OPTIONS);
                assert!(is_corrupt(&opened), "seed {seed}, sector {sector}");
            } else {
                // The sector looks as if it had never been written, and is reported as cut off.
                assert_synced_is_kept(copy.path(), seed, synced, &format!("seed {seed}, sector {sector}"));
            }
        }
    }
}

/// The entries that a start kept from a torn group are synced by it. So later damage in them is bit rot.
#[test]
fn kept_part_of_a_torn_group_counts_as_synced() {
    let Written { directory, groups } = write(7);
    let [.., (before, _), (after, _)] = groups[..] else { panic!("{groups:?}") };
    let path = newest(directory.path());
    let mut torn = std::fs::read(&path).unwrap();
    let hole = (before + (after - before) / 2) / SECTOR * SECTOR;
    torn[hole..hole + SECTOR].fill(0);
    std::fs::write(&path, &torn).unwrap();
    let log = FileRaftLog::open(directory.path(), OPTIONS).unwrap();
    let kept = log.state().unwrap().last.unwrap().index + 1;
    durably(|flushed| log.append(group(7, kept, kept + 30), flushed));
    drop(log);
    let mut rotten = std::fs::read(&path).unwrap();
    let inside = (before / SECTOR + 1) * SECTOR;
    assert!(inside + SECTOR <= hole);
    rotten[inside..inside + SECTOR].fill(0);
    std::fs::write(&path, &rotten).unwrap();
    assert!(is_corrupt(&FileRaftLog::open(directory.path(), OPTIONS)));
}

/// The torn group had started a new file, whose beginning was not written although later parts were.
#[test]
fn file_without_its_beginning_is_removed() {
    let options = RaftLogOptions { chunk_bytes: 6_000 };
    let directory = tempfile::tempdir().unwrap();
    let log = FileRaftLog::open(directory.path(), options).unwrap();
    log.save_vote(VOTE).unwrap();
    durably(|flushed| log.append(group(3, 0, 3), flushed));
    durably(|flushed| log.append(group(3, 3, 40), flushed));
    drop(log);
    let paths = files(&directory.path().join("wal"), ".wal");
    let last = paths.last().unwrap();
    let mut torn = std::fs::read(last).unwrap();
    assert!(paths.len() >= 2 && torn.len() > 2 * SECTOR);
    torn[..SECTOR].fill(0);
    std::fs::write(last, &torn).unwrap();
    let log = FileRaftLog::open(directory.path(), options).unwrap();
    assert!(log.truncated_at_open().is_some() && !last.exists());
    let found = log.read(0, 99).unwrap();
    assert!(found.len() > 3 && found.len() < 40);
    assert_eq!(found, group(3, 0, found.len() as u64));
    durably(|flushed| log.append(group(3, found.len() as u64, 60), flushed));
    drop(log);
    // After further writes, the same damage is bit rot.
    let log = FileRaftLog::open(directory.path(), options).unwrap();
    durably(|flushed| log.append(group(3, 60, 61), flushed));
    drop(log);
    let newest = newest(directory.path());
    let mut rotten = std::fs::read(&newest).unwrap();
    assert!(rotten.len() > 2 * SECTOR && files(&directory.path().join("wal"), ".wal").len() >= 2);
    rotten[..SECTOR].fill(0);
    std::fs::write(&newest, &rotten).unwrap();
    assert!(is_corrupt(&FileRaftLog::open(directory.path(), options)));
}

/// A log of an earlier version has no marks for groups, so a hole in it is never taken for a torn write. Opening it
/// adds a mark.
#[test]
fn log_without_marks_gets_one_when_opened() {
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/golden/unmarked-log");
    let directory = tempfile::tempdir().unwrap();
    copy_directory(&fixture, directory.path());
    let path = newest(directory.path());
    let whole = std::fs::read(&path).unwrap();
    let mut rotten = whole.clone();
    let at = whole.len() / 2 / SECTOR * SECTOR;
    rotten[at..at + SECTOR].fill(0);
    std::fs::write(&path, &rotten).unwrap();
    assert!(is_corrupt(&FileRaftLog::open(directory.path(), OPTIONS)));
    std::fs::write(&path, &whole).unwrap();
    let log = FileRaftLog::open(directory.path(), OPTIONS).unwrap();
    let last = log.state().unwrap().last.unwrap();
    let marked = records_end(&path);
    assert!(marked > whole.len());
    let entry = |index: u64| LogRecord {
        position: LogPosition { index, ..last },
        payload: Bytes::from(vec![7; 300]),
    };
    let entries = (1..20).map(|more| entry(last.index + more)).collect();
    durably(|flushed| log.append(entries, flushed));
    drop(log);
    let mut torn = std::fs::read(&path).unwrap();
    let at = (marked / SECTOR + 3) * SECTOR;
    torn[at..at + SECTOR].fill(0);
    std::fs::write(&path, &torn).unwrap();
    let log = FileRaftLog::open(directory.path(), OPTIONS).unwrap();
    assert!(log.truncated_at_open().is_some() && log.state().unwrap().last > Some(last));
}

/// The committed position is saved without a sync. Closing the log syncs and marks it.
#[test]
fn closed_log_ends_with_a_mark() {
    let directory = tempfile::tempdir().unwrap();
    let log = FileRaftLog::open(directory.path(), OPTIONS).unwrap();
    durably(|flushed| log.append(group(1, 0, 30), flushed));
    let path = newest(directory.path());
    let synced = records_end(&path);
    log.save_committed(record(1, 29).position).unwrap();
    drop(log);
    let mut rotten = std::fs::read(&path).unwrap();
    assert!(rotten.len() > synced);
    // The damage lies before the saved position. Without a mark after that, it would look like a torn write.
    let at = (synced - SECTOR) / SECTOR * SECTOR;
    rotten[at..synced].fill(0);
    std::fs::write(&path, &rotten).unwrap();
    assert!(is_corrupt(&FileRaftLog::open(directory.path(), OPTIONS)));
}
