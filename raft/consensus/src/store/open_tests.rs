//! What remains of a log when the rows come from the snapshot of a later leader.

use bytes::Bytes;
use only1mcp_storage::{LogPosition, LogRecord, MemDisk, MemOptions, RaftLog};

use super::open::remove_displaced;

fn at(term: u64, index: u64) -> LogPosition {
    LogPosition { term, node: 1, index }
}

/// Returns a log with entries 0 to 5 of term 1, and 6 to 8 of term 3.
fn log(purged: Option<LogPosition>, committed: Option<LogPosition>) -> impl RaftLog {
    let log = MemDisk::new(MemOptions { unsynced_until_pump: false }).log();
    let positions = (0..=5).map(|index| at(1, index)).chain((6..=8).map(|index| at(3, index)));
    let records = positions.map(|position| LogRecord { position, payload: Bytes::new() });
    log.append(records.collect(), Box::new(Result::unwrap)).unwrap();
    if let Some(committed) = committed {
        log.save_committed(committed).unwrap();
    }
    if let Some(purged) = purged {
        log.purge(purged).unwrap();
    }
    log
}

#[test]
fn displaced_log_is_truncated_to_its_committed_or_purged_entries() {
    // The rows conflict with entry 7, or lie past the end of a log that has a later term.
    for applied in [at(4, 7), at(2, 12)] {
        for (purged, committed, kept) in [
            (None, None, None),
            (None, Some(at(1, 4)), Some(at(1, 4))),
            (Some(at(1, 2)), None, Some(at(1, 2))),
            (Some(at(1, 2)), Some(at(1, 4)), Some(at(1, 4))),
            (Some(at(1, 4)), Some(at(1, 2)), Some(at(1, 4))),
        ] {
            let log = log(purged, committed);
            remove_displaced(&log, applied).unwrap();
            assert_eq!(log.state().unwrap().last, kept, "{applied:?}, {purged:?}, {committed:?}");
        }
    }
}

#[test]
fn log_that_agrees_with_the_rows_is_kept() {
    for applied in [at(1, 1), at(1, 5), at(3, 8), at(4, 12)] {
        let log = log(Some(at(1, 2)), Some(at(1, 4)));
        remove_displaced(&log, applied).unwrap();
        assert_eq!(log.state().unwrap().last, Some(at(3, 8)), "{applied:?}");
    }
}
