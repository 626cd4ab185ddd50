//! When the log store reports an append as complete, on a disk that syncs only on request.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::FutureExt as _;
use only1mcp_storage::{Fault, LogPosition, MemDisk, MemOptions};
use openraft::EntryPayload;
use openraft::entry::RaftEntry as _;
use openraft::storage::{IOFlushed, RaftLogReader as _, RaftLogStorage as _};
use openraft::type_config::TypeConfigExt as _;

use super::durable::Durable;
use super::{LogStore, SoleMember};
use crate::convert;
use crate::types::{
    EntryBytes, LogId, RaftEntry, RaftMembership, SnapshotMeta, StoredMembership, TypeConfig,
};

const NODE: u64 = 1;

fn log_id(index: u64) -> LogId {
    convert::log_id(LogPosition { term: 1, node: NODE, index })
}

fn blank(index: u64) -> RaftEntry {
    RaftEntry::new(log_id(index), EntryPayload::Blank)
}

fn membership(voter: u64, learners: &[u64]) -> RaftMembership {
    RaftMembership::new_with_defaults(vec![BTreeSet::from([voter])], learners.iter().copied())
}

struct Fixture {
    disk: MemDisk,
    durable: Durable,
    sole_member: SoleMember,
    log: LogStore,
}

impl Fixture {
    /// Entry 0 is on disk and applied, with these members.
    async fn with_members(members: RaftMembership) -> Self {
        let disk = MemDisk::new(MemOptions { unsynced_until_pump: true });
        let (durable, sole_member) = (Durable::at_open(None), SoleMember::new(NODE));
        let mut log =
            LogStore::new(Arc::new(disk.log()), durable.clone(), None).with_sole_member(sole_member.clone());
        log.append([blank(0)], IOFlushed::noop()).await.unwrap();
        disk.pump();
        let last_membership = StoredMembership::new(Some(log_id(0)), members);
        sole_member.applied(&SnapshotMeta { last_log_id: Some(log_id(0)), last_membership });
        Self { disk, durable, sole_member, log }
    }

    /// Watches the proposal `watched`, appends `appended`, and returns whether the watcher has run.
    async fn watch(&mut self, watched: &'static str, appended: &'static str) -> impl Fn() -> bool + use<> {
        let has_run = Arc::new(AtomicBool::new(false));
        let runs = has_run.clone();
        self.sole_member.watch(watched.into(), Box::new(move || runs.store(true, Ordering::SeqCst)));
        let entry = RaftEntry::new(log_id(1), EntryPayload::Normal(EntryBytes(appended.into())));
        self.log.append([entry], IOFlushed::noop()).await.unwrap();
        move || has_run.load(Ordering::SeqCst)
    }

    async fn completes_before_sync(&mut self, entry: RaftEntry) -> bool {
        let (sender, completed) = TypeConfig::oneshot();
        self.log.append([entry], IOFlushed::signal(sender)).await.unwrap();
        completed.now_or_never().is_some()
    }
}

#[tokio::test]
async fn refused_append_ends_the_wait_for_its_entries() {
    let mut fixture = Fixture::with_members(membership(NODE, &[])).await;
    fixture.disk.crash(1);
    assert!(fixture.log.append([blank(1)], IOFlushed::noop()).await.is_err());
    assert!(matches!(fixture.durable.wait(1).now_or_never(), Some(Err(_))));
}

#[tokio::test]
async fn sole_member_commits_before_the_sync_and_publishes_after_it() {
    let mut fixture = Fixture::with_members(membership(NODE, &[])).await;
    assert!(fixture.completes_before_sync(blank(1)).await);
    assert!(fixture.durable.wait(1).now_or_never().is_none());
    assert!(!fixture.completes_before_sync(blank(2)).await, "entry 1 is not applied yet");
    fixture.disk.pump();
    assert!(matches!(fixture.durable.wait(2).now_or_never(), Some(Ok(()))));
}

#[tokio::test]
async fn failed_sync_of_an_early_commit_reaches_the_state_machine() {
    let mut fixture = Fixture::with_members(membership(NODE, &[])).await;
    assert!(fixture.completes_before_sync(blank(1)).await);
    fixture.disk.fail_after(0, Fault::Full);
    fixture.disk.pump();
    assert!(matches!(fixture.durable.wait(1).now_or_never(), Some(Err(_))));
}

#[tokio::test]
async fn leader_with_a_learner_and_joining_node_wait_for_the_sync() {
    for members in [membership(NODE, &[2]), membership(2, &[])] {
        assert!(!Fixture::with_members(members).await.completes_before_sync(blank(1)).await);
    }
}

#[tokio::test]
async fn new_member_is_added_only_after_early_commits_are_on_disk() {
    let add_learner = |index| RaftEntry::new(log_id(index), EntryPayload::Membership(membership(NODE, &[2])));
    let mut fixture = Fixture::with_members(membership(NODE, &[])).await;
    assert!(!fixture.completes_before_sync(add_learner(1)).await);

    let mut fixture = Fixture::with_members(membership(NODE, &[])).await;
    assert!(fixture.completes_before_sync(blank(1)).await);
    let mut appended = Box::pin(fixture.log.append([add_learner(2)], IOFlushed::noop()));
    assert!((&mut appended).now_or_never().is_none());
    fixture.disk.pump();
    appended.await.unwrap();
}

#[tokio::test]
async fn watcher_runs_only_after_a_sole_member_has_synced_its_entry() {
    let cases = [
        (membership(NODE, &[]), "batch", None, true),
        (membership(NODE, &[]), "another batch", None, false),
        (membership(NODE, &[]), "batch", Some(Fault::Full), false),
        (membership(NODE, &[2]), "batch", None, false),
    ];
    for (members, appended, fault, runs) in cases {
        let mut fixture = Fixture::with_members(members).await;
        let has_run = fixture.watch("batch", appended).await;
        assert!(!has_run());
        if let Some(fault) = fault {
            fixture.disk.fail_after(0, fault);
        }
        fixture.disk.pump();
        assert_eq!(has_run(), runs);
    }
}

#[tokio::test]
async fn entries_for_replication_never_skip_purged_ones() {
    let mut log = Fixture::with_members(membership(NODE, &[2])).await.log;
    log.append((1..=5).map(blank), IOFlushed::noop()).await.unwrap();
    log.purge(log_id(2)).await.unwrap();
    assert!(log.limited_get_log_entries(2, 6).await.unwrap().is_empty());
    assert_eq!(log.limited_get_log_entries(3, 6).await.unwrap().len(), 3);
}
