//! Released versions keep their Raft log with the crate raft-log. It must read what this version writes, so that a node
//! can be downgraded.

use std::path::Path;
use std::sync::Arc;

use only1mcp_storage::{FileRaftLog, LogPosition, RaftLog as _, RaftLogOptions};
use proptest::prelude::*;

use crate::log_suite::{check, op};

type Position = (u64, (u64, u64));

/// Types with the encodings of the released ones.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Released;

impl raft_log::Types for Released {
    type LogId = Position;
    type LogPayload = Vec<u8>;
    type Vote = (u64, (u64, bool));
    type Callback = std::sync::mpsc::SyncSender<std::io::Result<()>>;
    type UserData = u64;

    fn log_index((_, (_, index)): &Position) -> u64 {
        *index
    }

    fn payload_size(payload: &Vec<u8>) -> u64 {
        payload.len() as u64
    }
}

fn position(LogPosition { term, node, index }: LogPosition) -> Position {
    (term, (node, index))
}

fn open_released(directory: &Path) -> raft_log::RaftLog<Released> {
    let mut config = raft_log::Config::new(directory.join("wal").to_str().unwrap());
    config.wal.truncate_incomplete_record = Some(false);
    config.wal.read_buffer_size = Some(4 << 10);
    raft_log::RaftLog::open(Arc::new(config)).unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(30))]

    #[test]
    fn released_versions_read_the_same_log(ops in prop::collection::vec(op(), 1..50)) {
        let directory = tempfile::tempdir().unwrap();
        let open = || FileRaftLog::open(directory.path(), RaftLogOptions { chunk_bytes: 600 }).unwrap();
        check(&ops, || Box::new(open()));

        let released = open_released(directory.path());
        let state = released.log_state().clone();
        let entries: Vec<_> = released.read(0, u64::MAX).map(Result::unwrap).collect();
        drop(released);

        let log = open();
        let ours = log.state().unwrap();
        prop_assert_eq!(state.vote().copied(), ours.vote.map(|vote| (vote.term, (vote.node, vote.committed))));
        prop_assert_eq!(
            [state.last(), state.committed(), state.purged()].map(|at| at.copied()),
            [ours.last, ours.committed, ours.purged].map(|at| at.map(position))
        );
        let records = log.read(0, u64::MAX).unwrap().into_iter();
        let records: Vec<_> = records.map(|record| (position(record.position), record.payload.to_vec())).collect();
        prop_assert_eq!(entries, records);
    }
}
