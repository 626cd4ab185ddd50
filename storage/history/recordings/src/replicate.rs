//! Copies recordings between members, and finds those that this node lacks.
//!
//! Each node follows the list of every other member, and fetches the files that it does not have in any form. The lists
//! include copies, so a new or returning node catches up from whichever members remain.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures_util::future::join_all;
use only1mcp_cluster::RecordingSearch;
use only1mcp_domain::ids::{CallId, NodeId};
use only1mcp_domain::model::{CallPart, EncryptedSlot};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::model::StoredRecording;
use only1mcp_proto::peer::list_recording_files_response::File;
use only1mcp_proto::peer::{self, RecordingCursor, RecordingName};
use only1mcp_storage::StorageError;
use tokio::time::{Duration, Instant, sleep};

use crate::expiry::is_kept;
use crate::name::FileName;
use crate::recorder::Recorder;

const COPY_INTERVAL: Duration = Duration::from_secs(1);
/// The interval while no tenant has a recording rule, and nothing is left to copy.
const IDLE_INTERVAL: Duration = Duration::from_secs(30);
const LEAVE_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Files in one answer. The rest follows in the next.
const LISTED_FILES_MAX: usize = 4_096;

/// How far this node has copied each member's list.
type Cursors = BTreeMap<NodeId, RecordingCursor>;

/// The answers to other members.
impl Recorder {
    pub async fn list_files(
        self: &Arc<Self>,
        after: Option<RecordingCursor>,
    ) -> Result<peer::ListRecordingFilesResponse, StorageError> {
        let process = self.options.process;
        let after = after.filter(|cursor| cursor.process == process).map_or(0, |cursor| cursor.serial);
        self.copied_through.fetch_max(after, Ordering::Relaxed);
        let later = self.on_disk(move |this| this.store.inspect(|catalog| catalog.after(after))).await?;
        let files = later.into_iter().take(LISTED_FILES_MAX).map(|(serial, name)| File {
            name: Bytes::copy_from_slice(&name.key()),
            cursor: Some(RecordingCursor { process, serial }),
        });
        Ok(peer::ListRecordingFilesResponse { files: files.collect() })
    }

    pub async fn fetch_file(
        self: &Arc<Self>,
        name: &[u8],
    ) -> Result<peer::FetchRecordingFileResponse, StorageError> {
        let recordings = match FileName::parse(name) {
            Some(name) => self.on_disk(move |this| this.store.get(name)).await?,
            None => Vec::new(),
        };
        Ok(peer::FetchRecordingFileResponse { recordings })
    }

    /// Looks for a recording on this node, also among those that still wait in memory.
    pub async fn find_here(
        self: &Arc<Self>,
        wanted: RecordingName,
    ) -> Result<peer::FindRecordingResponse, StorageError> {
        let find = move |this: &Self| {
            this.flush();
            this.store.find(&wanted)
        };
        Ok(peer::FindRecordingResponse { recording: self.on_disk(find).await? })
    }
}

impl Recorder {
    /// Looks for a recording here, and then on all other members. `admitted_at` is the clock of the admitting node.
    pub async fn find(
        self: &Arc<Self>,
        call: CallId,
        admitted_at: TimestampMs,
        part: CallPart,
    ) -> RecordingSearch {
        let wanted = RecordingName {
            call: Bytes::copy_from_slice(&call.0),
            admitted_at_ms: admitted_at.0,
            part: part.name().to_owned(),
        };
        let own = self.find_here(wanted.clone()).await.ok();
        let mut is_complete = own.is_some();
        if let Some(slot) = own.and_then(content_of) {
            return RecordingSearch::Found(slot);
        }
        let asked = self.peers.others().into_iter().map(|node| self.peers.find(node, wanted.clone()));
        for answer in join_all(asked).await {
            is_complete &= answer.is_some();
            if let Some(slot) = answer.and_then(content_of) {
                return RecordingSearch::Found(slot);
            }
        }
        if is_complete { RecordingSearch::Missing } else { RecordingSearch::Incomplete }
    }

    /// Waits until another member has all files of this node, which is about to leave the cluster. Returns false if
    /// `deadline` came first.
    pub async fn wait_until_copied(self: &Arc<Self>, deadline: Instant) -> bool {
        let newest = self.on_disk(|this| this.store.inspect(|catalog| catalog.after(0).pop())).await;
        let Ok(newest) = newest else { return false };
        let serial = newest.map_or(0, |(serial, _)| serial);
        while self.copied_through.load(Ordering::Relaxed) < serial {
            if Instant::now() >= deadline {
                return false;
            }
            sleep(LEAVE_POLL_INTERVAL).await;
        }
        true
    }

    pub(crate) async fn keep_copying(self: &Arc<Self>) {
        let (mut cursors, mut discarded, mut next_idle_round) = (Cursors::new(), 0, Instant::now());
        loop {
            let has_rules = !self.host.state().plain.recording_rules.is_empty();
            if self.store.discarded() != discarded {
                // A damaged file may be anywhere in the lists.
                discarded = self.store.discarded();
                cursors.clear();
            }
            if has_rules || next_idle_round <= Instant::now() {
                let has_advanced = self.copy_round(&mut cursors).await;
                next_idle_round = Instant::now() + if has_advanced { Duration::ZERO } else { IDLE_INTERVAL };
            }
            sleep(COPY_INTERVAL).await;
        }
    }

    /// Copies the next files of each member. Returns whether a cursor has advanced.
    async fn copy_round(self: &Arc<Self>, cursors: &mut Cursors) -> bool {
        let others = self.peers.others();
        cursors.retain(|node, _| others.contains(node));
        let asked: Vec<_> =
            others.iter().map(|node| self.peers.list(*node, cursors.get(node).copied())).collect();
        let mut has_advanced = false;
        for (node, list) in others.into_iter().zip(join_all(asked).await) {
            for File { name, cursor } in list.unwrap_or_default().files {
                if self.copy(node, name).await.is_none() {
                    break;
                }
                cursors.insert(node, cursor.unwrap_or_default());
                has_advanced = true;
            }
        }
        has_advanced
    }

    /// Fetches a file unless its recordings are here already. `None` if that has to be tried again.
    async fn copy(self: &Arc<Self>, node: NodeId, key: Bytes) -> Option<()> {
        let Some(name) = FileName::parse(&key) else { return Some(()) };
        let look = move |this: &Self| {
            let (is_here, bytes) =
                this.store.inspect(|catalog| (catalog.covers(name), catalog.usage().bytes)).ok()?;
            (is_here || (bytes < this.options.bytes_max && this.host.has_disk_space())).then_some(is_here)
        };
        if self.on_disk(look).await? {
            return Some(());
        }
        let mut recordings = self.peers.fetch(node, key).await?.recordings;
        let put = move |this: &Self| {
            let state = this.host.state();
            recordings.retain(|recording| is_kept(&state, recording));
            if recordings.is_empty() { Ok(()) } else { this.store.put(name, recordings) }
        };
        let stored = self.on_disk(put).await;
        stored.inspect_err(|error| tracing::warn!(%error, "a copy of recordings cannot be written")).ok()
    }
}

fn content_of(answer: peer::FindRecordingResponse) -> Option<EncryptedSlot> {
    let StoredRecording { content, .. } = answer.recording?;
    content?.try_into().ok()
}
