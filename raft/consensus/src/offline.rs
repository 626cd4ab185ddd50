//! Converts the stores of a stopped node into those of a single-node cluster. The state comes from a backup image, or
//! from a node that survived the loss of the majority. Started with [`NoPeers`], the node becomes the leader, and its
//! first entry records the operation.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::mpsc::channel;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_apply::first_node_of_next_epoch;
use only1mcp_domain::State;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use only1mcp_storage::{Engine, LogPosition, SavedVote, SegmentName, StorageError, StoredFile, stored_files};
use openraft::EntryPayload;

use crate::convert;
use crate::network::{Connector, PeerIo, PeerTarget};
use crate::options::Stores;
use crate::received_snapshot::SnapshotReceiver;
use crate::snapshot::SnapshotError;
use crate::store::install_rows;
use crate::store::rows::{self, LoadError};
use crate::types::{Member, RaftEntry, RaftMembership, SnapshotMeta, StoredMembership};

pub use crate::trail::{StoredHistory, archive_key, copy_file};

/// A connector that refuses every connection.
pub struct NoPeers;

impl Connector for NoPeers {
    fn connect(&self, _: PeerTarget) -> BoxFuture<'static, io::Result<Box<dyn PeerIo>>> {
        Box::pin(async { Err(io::ErrorKind::ConnectionRefused.into()) })
    }
}

/// Why the stores could not be converted. Their contents must not be used afterwards.
#[derive(Debug, thiserror::Error)]
pub enum OfflineError {
    #[error(transparent)]
    Image(#[from] SnapshotError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Rows(#[from] LoadError),
    #[error("{0}")]
    Refused(String),
}

fn refused<T>(why: impl Into<String>) -> Result<T, OfflineError> {
    Err(OfflineError::Refused(why.into()))
}

/// A node restored from an image.
pub struct InstalledImage {
    pub node: NodeId,
    /// The state in the image. It still names the old cluster, until the node's first entry records the restore.
    pub state: State,
    pub segments: Vec<SegmentName>,
}

/// Installs an image into stores that are empty, except perhaps for the image's segments.
pub fn plant(
    stores: &Stores,
    frames: impl Iterator<Item = Result<Bytes, String>>,
    name: &str,
    peer_address: &str,
) -> Result<InstalledImage, OfflineError> {
    let log = stores.log.state()?;
    if (log.vote, log.last, log.purged) != (None, None, None) {
        return refused("the log is not empty");
    }
    let mut receiving = SnapshotReceiver::begin(Arc::clone(&stores.segments))?;
    for frame in frames {
        receiving.take(&frame.map_err(OfflineError::Refused)?)?;
    }
    let verified = receiving.finish()?;
    let Some(cluster) = &verified.state.cluster else { return refused("the image contains no cluster") };
    let Some(last) = verified.meta.last_log_id else { return refused("the image has no log position") };
    let node = first_node_of_next_epoch(cluster);
    let meta = SnapshotMeta {
        last_log_id: Some(last),
        last_membership: StoredMembership::new(Some(last), sole_voter(node, name, peer_address)?),
    };
    let at = convert::position(&last);
    stores.log.purge(at)?;
    // Later votes have higher terms than the last entry.
    stores.log.save_vote(SavedVote { term: at.term, node: node.0, committed: false })?;
    let entries = install_rows(&*stores.engine, &*stores.segments, &meta, &verified)?;
    Ok(InstalledImage {
        node,
        state: verified.state,
        segments: entries.iter().map(|entry| entry.name).collect(),
    })
}

fn sole_voter(node: NodeId, name: &str, peer_address: &str) -> Result<RaftMembership, OfflineError> {
    let member = Member { name: name.to_owned(), peer_address: peer_address.to_owned() };
    let voters = vec![BTreeSet::from([node.0])];
    RaftMembership::new(voters, BTreeMap::from([(node.0, member)]))
        .map_err(|error| OfflineError::Refused(error.to_string()))
}

/// What is left in a node's stores.
pub struct StoreSurvey {
    /// The state in its rows. Later entries of the log are applied once the node runs again.
    pub state: State,
    /// Index of the last entry in its log. What other nodes acknowledged after it is not here.
    pub last_index: u64,
    /// Index of the last entry that it knew to be committed.
    pub committed_index: u64,
    /// Segments and cost files that are neither on this node nor archived.
    pub lacking: Vec<StoredFile>,
}

fn load_complete(engine: &dyn Engine) -> Result<rows::Loaded, OfflineError> {
    if !engine.is_complete()? {
        return refused("its rows are incomplete: installing a snapshot was interrupted");
    }
    Ok(rows::load(engine)?)
}

/// Reads the state from a stopped node's rows. After a crash, they may be behind its log.
pub fn stored_state(engine: &dyn Engine) -> Result<State, OfflineError> {
    Ok(load_complete(engine)?.state)
}

impl StoreSurvey {
    /// Reads the stores without changing them.
    pub fn of(stores: &Stores) -> Result<Self, OfflineError> {
        let loaded = load_complete(&*stores.engine)?;
        let log = stores.log.state()?;
        let index = |position: Option<LogPosition>| position.map_or(0, |position| position.index);
        let lacking =
            stored_files(&loaded.segments).filter(|file| !file.archived && !file.exists(&*stores.segments));
        let applied = loaded.state.last_applied;
        Ok(Self {
            last_index: index(log.last.max(log.purged)).max(applied),
            committed_index: index(log.committed).max(applied),
            lacking: lacking.collect(),
            state: loaded.state,
        })
    }

    /// Returns the members other than `node` that are not removed.
    pub fn others(&self, node: NodeId) -> Vec<NodeId> {
        let records = self.state.nodes.values().map(|record| &record.value);
        records.filter(|r| r.id != node && r.role != NodeRole::Removed).map(|record| record.id).collect()
    }
}

/// Makes `node` the only voter in its own log. From then on every entry in the log counts as committed, including those
/// that were not known to be: they may have been.
pub fn make_sole_voter(
    stores: &Stores,
    node: NodeId,
    name: &str,
    peer_address: &str,
) -> Result<(), OfflineError> {
    let log = stores.log.state()?;
    let Some(last) = log.last.max(log.purged) else { return refused("its log is empty") };
    // This log is the cluster's from now on, whatever it lacks.
    stores.log.set_damage(None)?;
    let term = log.vote.map_or(0, |vote| vote.term).max(last.term).saturating_add(1);
    stores.log.save_vote(SavedVote { term, node: node.0, committed: false })?;
    let position = LogPosition { term, node: node.0, index: last.index.saturating_add(1) };
    let entry = RaftEntry {
        log_id: convert::log_id(position),
        payload: EntryPayload::Membership(sole_voter(node, name, peer_address)?),
    };
    let (sender, flushed) = channel();
    let done = Box::new(move |result| drop(sender.send(result)));
    stores.log.append(vec![convert::entry_to_record(&entry)], done)?;
    match flushed.recv() {
        Ok(result) => Ok(result?),
        Err(_) => refused("the log was closed"),
    }
}
