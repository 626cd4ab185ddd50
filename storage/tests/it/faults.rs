//! Tests of stores on a failing disk, and after their first failure.

use std::io::ErrorKind;

use bytes::Bytes;
use only1mcp_storage::{
    Engine, Fault, FileJournal, FileRaftLog, Journal, JournalOptions, JournalPosition, LogPosition,
    LogRecord, MemDisk, MemOptions, RaftLog, RaftLogOptions, SavedVote, StorageError,
};

use crate::support::{durably, ignore, waiter};

fn row(n: u8) -> Vec<(Vec<u8>, Option<Vec<u8>>)> {
    vec![(vec![n], Some(vec![n]))]
}

fn entry(index: u64) -> Vec<LogRecord> {
    vec![LogRecord { position: LogPosition { term: 1, node: 1, index }, payload: Bytes::new() }]
}

#[test]
fn failed_store_is_closed_until_reopened() {
    let disk = MemDisk::new(MemOptions::default());
    let engine = disk.engine();
    engine.write(row(1), true).unwrap();
    disk.fail_after(1, Fault::Io);
    let failed = engine.write(row(2), true);
    assert!(matches!(failed, Err(StorageError::Io { .. })), "written, not synced: {failed:?}");
    disk.heal();
    assert!(matches!(engine.get(&[1]), Err(StorageError::Closed)));
    assert_eq!(disk.engine().get(&[1]).unwrap(), Some(vec![1]));
}

#[test]
fn full_disk_can_be_read() {
    let disk = MemDisk::new(MemOptions::default());
    let (log, journal) = (disk.log(), disk.journal());
    durably(|flushed| log.append(entry(0), flushed));
    durably(|flushed| journal.append(Bytes::from_static(b"x"), flushed));
    disk.fail_after(0, Fault::Full);
    assert_eq!(log.read(0, 9).unwrap().len(), 1);
    assert_eq!(journal.read_after(JournalPosition(0)).unwrap().len(), 1);
    let Err(StorageError::Io { source, .. }) = log.append(entry(1), ignore()) else { panic!("it was full") };
    assert_eq!(source.kind(), ErrorKind::StorageFull);
    assert!(journal.append(Bytes::new(), ignore()).is_err());
    disk.heal();
    durably(|flushed| disk.log().append(entry(1), flushed));
}

#[test]
fn failed_sync_is_reported_to_all_callers() {
    let disk = MemDisk::new(MemOptions { unsynced_until_pump: true });
    let (log, journal) = (disk.log(), disk.journal());
    let (first, first_done) = waiter();
    let (second, second_done) = waiter();
    log.append(entry(0), first).unwrap();
    journal.append(Bytes::new(), second).unwrap();
    disk.fail_after(0, Fault::Io);
    disk.pump();
    assert!(first_done.try_recv().unwrap().is_err());
    assert!(second_done.try_recv().unwrap().is_err());
}

#[test]
fn saving_a_vote_also_syncs_earlier_appends() {
    let disk = MemDisk::new(MemOptions { unsynced_until_pump: true });
    let log = disk.log();
    let (flushed, done) = waiter();
    log.append(entry(0), flushed).unwrap();
    let vote = SavedVote { term: 2, node: 1, committed: false };
    log.save_vote(vote).unwrap();
    done.try_recv().unwrap().unwrap();
    disk.crash(7);
    let state = disk.log().state().unwrap();
    assert_eq!((state.vote, state.last.map(|l| l.index)), (Some(vote), Some(0)));
}

#[test]
fn interrupted_replacement_leaves_the_engine_incomplete() {
    let disk = MemDisk::new(MemOptions::default());
    let engine = disk.engine();
    engine.write(row(1), true).unwrap();
    disk.fail_after(1, Fault::Io);
    assert!(engine.replace_all(Box::new([(vec![2], vec![2])].into_iter())).is_err());
    disk.heal();
    let engine = disk.engine();
    assert!(!engine.is_complete().unwrap());
    assert!(matches!(engine.write(row(1), true), Err(StorageError::Refused { .. })));
    engine.replace_all(Box::new([(vec![2], vec![2])].into_iter())).unwrap();
    assert!(engine.is_complete().unwrap());
}

#[test]
fn same_seed_gives_the_same_crash() {
    let run = |seed| {
        let disk = MemDisk::new(MemOptions { unsynced_until_pump: true });
        let (engine, log, journal) = (disk.engine(), disk.log(), disk.journal());
        for i in 0..20u8 {
            engine.write(row(i), false).unwrap();
            log.append(entry(u64::from(i)), ignore()).unwrap();
            journal.append(Bytes::new(), ignore()).unwrap();
        }
        disk.crash(seed);
        let (engine, log, journal) = (disk.engine(), disk.log(), disk.journal());
        let rows = engine.scan(&[], &[255], 99).unwrap().len();
        let records = journal.read_after(JournalPosition(0)).unwrap().len();
        (rows, log.read(0, 99).unwrap().len(), records, log.truncated_at_open(), journal.truncated_at_open())
    };
    let outcomes: Vec<_> = (0..50).map(run).collect();
    assert_eq!(outcomes, (0..50).map(run).collect::<Vec<_>>());
    assert!(outcomes.iter().any(|o| o.3.is_some()) && outcomes.iter().any(|o| o.3.is_none()));
    assert!(outcomes.iter().any(|o| o.0 != o.1), "each store loses its own part");
}

/// Without its directory a store cannot create its next file.
#[test]
fn failed_journal_reports_to_callers_and_closes() {
    let directory = tempfile::tempdir().unwrap();
    let options = JournalOptions { segment_bytes: 100, ..JournalOptions::default() };
    let journal = FileJournal::open(directory.path(), options).unwrap();
    durably(|flushed| journal.append(Bytes::from(vec![1; 90]), flushed));
    std::fs::remove_dir_all(directory.path()).unwrap();
    let (flushed, wait) = waiter();
    journal.append(Bytes::from(vec![1; 90]), flushed).unwrap();
    assert!(matches!(wait.recv().unwrap(), Err(StorageError::Io { .. })));
    assert!(matches!(journal.append(Bytes::new(), ignore()), Err(StorageError::Closed)));
    assert!(matches!(journal.read_after(JournalPosition(0)), Err(StorageError::Closed)));
}

#[test]
fn failed_log_closes() {
    let directory = tempfile::tempdir().unwrap();
    let log = FileRaftLog::open(directory.path(), RaftLogOptions { chunk_bytes: 200 }).unwrap();
    durably(|flushed| log.append(entry(0), flushed));
    std::fs::remove_dir_all(directory.path()).unwrap();
    let failed = (1..9).find_map(|index| {
        let (flushed, wait) = waiter();
        log.append(entry(index), flushed).and_then(|()| wait.recv().unwrap()).err()
    });
    // An earlier write may have reported the failure first.
    assert!(matches!(failed, Some(StorageError::Io { .. } | StorageError::Closed)), "{failed:?}");
    assert!(matches!(log.state(), Err(StorageError::Closed)));
    let vote = SavedVote { term: 9, node: 1, committed: false };
    assert!(matches!(log.save_vote(vote), Err(StorageError::Closed)));
}

#[test]
fn panicking_callback_does_not_affect_others() {
    let directory = tempfile::tempdir().unwrap();
    let journal = FileJournal::open(directory.path().join("journal"), JournalOptions::default()).unwrap();
    let log = FileRaftLog::open(directory.path().join("log"), RaftLogOptions::default()).unwrap();
    journal.append(Bytes::new(), Box::new(|_| panic!("on purpose"))).unwrap();
    log.append(entry(0), Box::new(|_| panic!("on purpose"))).unwrap();
    durably(|flushed| journal.append(Bytes::new(), flushed));
    durably(|flushed| log.append(entry(1), flushed));
}

/// Restoring a directory brings back everything as it was copied, and closes earlier handles.
#[test]
fn restored_copy_is_the_disk_as_it_was() {
    let disk = MemDisk::new(MemOptions::default());
    let fill = |n: u8| {
        disk.engine().write(row(n), true).unwrap();
        durably(|flushed| disk.log().append(entry(u64::from(n)), flushed));
        durably(|flushed| disk.journal().append(Bytes::copy_from_slice(&[n]), flushed));
    };
    fill(0);
    let copy = disk.copy().unwrap();
    fill(1);
    let open = disk.engine();
    disk.put_back(copy.clone());
    assert!(matches!(open.get(&[0]), Err(StorageError::Closed)));
    assert_eq!(disk.engine().scan(&[0], &[9], 9).unwrap(), [(vec![0], vec![0])]);
    assert_eq!(disk.log().state().unwrap().last.map(|last| last.index), Some(0));
    assert_eq!(disk.journal().read_after(JournalPosition(0)).unwrap().len(), 1);
    fill(1);
    disk.restore_journal(copy);
    assert_eq!(disk.journal().read_after(JournalPosition(0)).unwrap().len(), 1);
    assert_eq!(disk.log().state().unwrap().last.map(|last| last.index), Some(1), "the rest stays");
}
