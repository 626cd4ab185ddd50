//! Crashes and bit rot in a Raft log that was not closed, so that preallocated space follows its records.

use std::path::PathBuf;

use only1mcp_storage::{FileRaftLog, LogPosition, LogRecord, RaftLog, RaftLogOptions, StorageError};

use crate::support::{durably, files, ignore, is_corrupt, records_end};

const SECTOR: usize = 512;
/// The rest of the preallocated space is left out, to save time.
const KEPT_BYTES: usize = 8 * SECTOR;

fn record(index: u64, bytes: usize) -> LogRecord {
    LogRecord { position: LogPosition { term: 1, node: 1, index }, payload: vec![7; bytes].into() }
}

/// The file of an open log, before and after its last group.
struct Images {
    directory: tempfile::TempDir,
    path: PathBuf,
    before: Vec<u8>,
    after: Vec<u8>,
}

impl Images {
    /// The last group begins and ends at these offsets.
    fn new(begin: usize, end: usize) -> Self {
        /// A record without its payload, and a checkpoint.
        const RECORD: usize = 40;
        const MARK: usize = 50;
        let directory = tempfile::tempdir().unwrap();
        let log = FileRaftLog::open(directory.path(), RaftLogOptions::default()).unwrap();
        let path = files(&directory.path().join("wal"), ".wal").remove(0);
        let image = || std::fs::read(&path).unwrap()[..KEPT_BYTES].to_vec();
        let first = record(0, begin - records_end(&path) - RECORD - MARK);
        durably(|flushed| log.append(vec![first], flushed));
        assert_eq!(records_end(&path), begin);
        let before = image();
        let group = vec![record(1, 100), record(2, end - begin - 100 - 2 * RECORD - MARK)];
        durably(|flushed| log.append(group, flushed));
        assert_eq!(records_end(&path), end);
        let after = image();
        drop(log);
        Self { directory, path, before, after }
    }

    /// Returns the number of entries in `image`, and whether a torn write was reported.
    fn open(&self, image: &[u8]) -> Result<(usize, bool), StorageError> {
        std::fs::write(&self.path, image).unwrap();
        let log = FileRaftLog::open(self.directory.path(), RaftLogOptions::default())?;
        Ok((log.read(0, 9)?.len(), log.truncated_at_open().is_some()))
    }
}

#[test]
fn any_sectors_of_the_last_group_may_be_unwritten() {
    for begin in [700, 1_020, 1_021, 1_023, 1_024] {
        for end in [1_800, 2_047, 2_048, 2_049] {
            let images = Images::new(begin, end);
            for written in 0..16 {
                let mut image = images.before.clone();
                for sector in (1..5).filter(|sector| written & (1 << (sector - 1)) != 0) {
                    let sector = sector * SECTOR..(sector + 1) * SECTOR;
                    image[sector.clone()].copy_from_slice(&images.after[sector]);
                }
                let case = format!("{begin}..{end}, sectors {written:04b}");
                let (entries, is_cut) = images.open(&image).unwrap_or_else(|error| panic!("{case}: {error}"));
                assert!(entries >= if image == images.after { 3 } else { 1 }, "{case}");
                assert_eq!(is_cut, image != images.before && image != images.after, "{case}");
            }
        }
    }
}

#[test]
fn zeroed_group_is_not_taken_for_preallocated_space() {
    let images = Images::new(1_024, 1_800);
    let mut image = images.after.clone();
    image[1_024..].fill(0);
    assert_eq!(images.open(&image).unwrap(), (1, true));
}

#[test]
fn bit_rot_before_preallocated_space_is_no_torn_write() {
    let images = Images::new(1_100, 1_800);
    // In the first group, in the last group, and in its mark.
    for at in [600, 1_500, 1_770] {
        let mut image = images.after.clone();
        image[at] ^= 4;
        assert!(is_corrupt(&images.open(&image)), "byte {at}");
    }
    let mut image = images.after.clone();
    image[1_024..1_536].fill(0);
    assert!(is_corrupt(&images.open(&image)), "a sector with the end of a synced group");
}

#[test]
fn small_groups_do_not_change_the_length_and_large_ones_preallocate_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let log = FileRaftLog::open(directory.path(), RaftLogOptions::default()).unwrap();
    let path = files(&directory.path().join("wal"), ".wal").remove(0);
    let length_after = |index, bytes| {
        durably(|flushed| log.append(vec![record(index, bytes)], flushed));
        std::fs::metadata(&path).unwrap().len()
    };
    assert_eq!(length_after(0, 1_000), length_after(1, 1_000));
    assert!(length_after(2, 300_000) < 303_000);
    assert_eq!(length_after(3, 1_000), length_after(4, 1_000));
    drop(log);
    assert!(std::fs::metadata(&path).unwrap().len() < 305_000, "closing frees the space");
}

#[test]
fn reads_and_scrubs_run_beside_appends_and_purges() {
    let directory = tempfile::tempdir().unwrap();
    let log = FileRaftLog::open(directory.path(), RaftLogOptions { chunk_bytes: 2_000 }).unwrap();
    std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            for index in (0..400).step_by(2) {
                log.append(vec![record(index, 300)], ignore()).unwrap();
                durably(|flushed| log.append(vec![record(index + 1, 300)], flushed));
                log.purge(record(index.saturating_sub(10), 0).position).unwrap();
            }
        });
        let mut after = None;
        while !writer.is_finished() {
            let read = log.read(0, u64::MAX).unwrap();
            assert!(read.windows(2).all(|pair| pair[1] == record(pair[0].position.index + 1, 300)));
            after = log.scrub(after).unwrap().map(|(start, _)| start);
        }
    });
    assert_eq!(log.read(0, u64::MAX).unwrap().len(), 11);
}

#[test]
fn open_log_cannot_be_opened_again() {
    let directory = tempfile::tempdir().unwrap();
    let open = || FileRaftLog::open(directory.path(), RaftLogOptions::default());
    let _first = open().unwrap();
    assert!(matches!(open(), Err(StorageError::Locked { .. })));
}
