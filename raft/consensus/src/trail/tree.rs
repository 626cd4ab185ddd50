//! The Merkle tree over the audit trail. `tree_roots.rs` keeps the roots of complete tiles of 1,024 leaves, so a proof
//! reads at most three tiles of events. Everything is derived from the events, so whatever is missing is computed again.

use std::collections::VecDeque;
use std::sync::Arc;

use only1mcp_cluster::{AuditReadError, idle};
use only1mcp_domain::audit::merkle::{self, Complete, Frontier, Nodes, TreeHead};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::StorageError;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::yield_now;
use tokio::time::{Duration, sleep};

use super::catalog::Location;
use super::error::TrailError;
use super::manifest::Trail;
use super::tree_roots::{Roots, Subtree, TILE, TILE_LEVEL};
use crate::handle::{Handle, WeakHandle};
use crate::store::rows::LoadError;

/// Tiles whose leaves stay in memory.
const RECENT_TILES: usize = 32;
/// Tree heads that stay in memory. Signing a checkpoint needs its own and the previous one.
const RECENT_HEADS: usize = 4;
/// Events added at a time.
const EVENTS_PER_READ: usize = 256;
/// How long new events are gathered before they are added, so that not each entry wakes a thread.
const GATHER_PAUSE: Duration = Duration::from_millis(500);
/// The delay after a failure, in which a missing segment may arrive.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Why no proof could be made.
#[derive(Debug, Clone, thiserror::Error)]
pub enum TreeError {
    #[error(transparent)]
    Trail(#[from] TrailError),
    /// Retryable.
    #[error("this node's tree has {have} events, not yet {asked}")]
    Behind { asked: u64, have: u64 },
}

impl From<TreeError> for AuditReadError {
    fn from(error: TreeError) -> Self {
        match error {
            TreeError::Trail(error) => error.into(),
            TreeError::Behind { .. } => {
                Self::Fetching { code: "AUDIT_TREE_BEHIND", detail: error.to_string() }
            }
        }
    }
}

pub struct Tree {
    trail: Arc<Trail>,
    kept: Mutex<Tiles>,
    size: watch::Sender<u64>,
}

#[derive(Default)]
struct Tiles {
    roots: Roots,
    /// Leaves of the tile that is not complete yet.
    open: Complete,
    /// The leaves of the tiles that were last completed or needed for a proof, with their numbers. Checkpoints are
    /// signed from these. A tile is incomplete while a proof waits for one of its archived segments.
    recent: VecDeque<(u64, Complete)>,
    /// The heads that were last computed, newest first. They stay valid, because the tree only grows.
    heads: VecDeque<TreeHead>,
}

impl Tiles {
    fn remember(&mut self, tile: u64, leaves: Complete) {
        self.recent.push_front((tile, leaves));
        self.recent.truncate(RECENT_TILES);
    }

    fn size(&self) -> u64 {
        self.roots.tile_count().saturating_mul(TILE).saturating_add(self.open.len())
    }
}

impl Handle {
    /// Runs `prove` on the tree, and downloads the archived segments that it needs.
    pub async fn prove<T>(&self, prove: impl Fn(&Tree) -> Result<T, TreeError>) -> Result<T, TreeError> {
        let tree = self.tree();
        let attempt = || match prove(&tree) {
            Err(TreeError::Trail(error)) => Err(error),
            result => Ok(result),
        };
        self.with_archive(attempt).await?
    }
}

impl Tree {
    /// Loads the roots from their rows. Those after a gap are computed again.
    pub fn load(trail: Arc<Trail>) -> Result<Self, LoadError> {
        let mut kept = Tiles::default();
        kept.roots.load(trail.engine(), AuditIndex(u64::MAX))?;
        let size = watch::Sender::new(kept.size());
        Ok(Self { trail, kept: Mutex::new(kept), size })
    }

    /// Watches the number of events in the tree.
    pub fn size(&self) -> watch::Receiver<u64> {
        self.size.subscribe()
    }

    /// Adds more events to the tree. Returns false when there are none.
    fn add_events(&self) -> Result<bool, TrailError> {
        let next = AuditIndex(self.kept.lock().size().saturating_add(1));
        if self.adopt_roots(next)? {
            return Ok(true);
        }
        let (events, _) = self.trail.shared_events(next, self.trail.within_segment(next, EVENTS_PER_READ))?;
        let mut kept = self.kept.lock();
        for event in events.iter().flat_map(|events| events.iter()) {
            if event.index.0 != kept.size().saturating_add(1) {
                continue;
            }
            kept.open.push(merkle::leaf(event.index, event.digest));
            if let Some(root) = kept.open.get(TILE_LEVEL, 0) {
                let (tile, leaves) = (kept.roots.tile_count(), std::mem::take(&mut kept.open));
                kept.roots.push(root);
                kept.remember(tile, leaves);
            }
        }
        kept.roots.store(self.trail.engine(), self.trail.unstored().stored.1)?;
        let size = kept.size();
        self.size.send_replace(size);
        Ok(size >= next.0)
    }

    /// Takes the roots that a snapshot brought, if the event `next` would have to be downloaded. Returns whether there
    /// were any.
    fn adopt_roots(&self, next: AuditIndex) -> Result<bool, StorageError> {
        let segment = self.trail.name_at(next).and_then(|name| self.trail.locate(name.first, &name.address));
        if !matches!(segment, Some((_, Location::Archived))) {
            return Ok(false);
        }
        let closed = self.trail.closed().index;
        let mut kept = self.kept.lock();
        if !kept.roots.load(self.trail.engine(), closed)? {
            return Ok(false);
        }
        kept.open = Complete::default();
        self.size.send_replace(kept.size());
        Ok(true)
    }

    /// Adds the events up to `head` while they are still in memory. A tree that is further behind reads segments anyway,
    /// and its own task reports errors.
    pub(super) fn add_unsealed(&self, head: AuditIndex) {
        let open_range = self.trail.closed().index.0..head.0;
        let size = || self.kept.lock().size();
        while open_range.contains(&size()) && self.add_events().unwrap_or(false) {}
    }

    fn with<T>(
        &self,
        size: u64,
        prove: impl FnOnce(&mut NodeReader<'_>) -> Result<T, TrailError>,
    ) -> Result<T, TreeError> {
        let mut kept = self.kept.lock();
        let have = kept.size();
        if size > have {
            return Err(TreeError::Behind { asked: size, have });
        }
        Ok(prove(&mut NodeReader { trail: &self.trail, kept: &mut kept })?)
    }

    /// Returns the tree head of the first `size` events, and the chain's hash at that size.
    pub fn at(&self, size: u64) -> Result<(TreeHead, Digest), TreeError> {
        let root = self.with(size, |nodes| nodes.root(size))?;
        let hash = match size {
            0 => Digest::default(),
            _ => self.trail.hash_at(AuditIndex(size))?,
        };
        Ok((TreeHead { size, root }, hash))
    }

    pub fn frontier(&self, size: u64) -> Result<Frontier, TreeError> {
        self.with(size, |nodes| merkle::frontier(nodes, size))
    }

    /// Returns the inclusion proof of the event `index` in the tree of `size` events.
    pub fn inclusion(&self, index: AuditIndex, size: u64) -> Result<Vec<Digest>, TreeError> {
        self.with(size, |nodes| merkle::prove_inclusion(nodes, index.0.saturating_sub(1), size))
    }

    pub fn consistency(&self, old: u64, size: u64) -> Result<Vec<Digest>, TreeError> {
        self.with(size, |nodes| merkle::prove_consistency(nodes, old, size))
    }
}

struct NodeReader<'a> {
    trail: &'a Trail,
    kept: &'a mut Tiles,
}

fn missing(level: u32, index: u64) -> TrailError {
    LoadError::State { problem: format!("the tree has no node {index} at level {level}") }.into()
}

impl Nodes for NodeReader<'_> {
    type Error = TrailError;

    fn node(&mut self, level: u32, index: u64) -> Result<Digest, TrailError> {
        let Some(above) = level.checked_sub(TILE_LEVEL) else { return self.within_tile(level, index) };
        if let Some(root) = self.kept.roots.get(above, index) {
            return Ok(root);
        }
        if self.kept.roots.tile_count().checked_shr(above).is_none_or(|count| index >= count) {
            return Err(missing(level, index));
        }
        if above == 0 {
            return self.old_tile(index);
        }
        let (below, left) = (level.saturating_sub(1), index.saturating_mul(2));
        Ok(merkle::parent(self.node(below, left)?, self.node(below, left.saturating_add(1))?))
    }
}

impl NodeReader<'_> {
    /// Returns the root of the first `size` leaves.
    fn root(&mut self, size: u64) -> Result<Digest, TrailError> {
        if let Some(head) = self.kept.heads.iter().find(|head| head.size == size) {
            return Ok(head.root);
        }
        let root = merkle::root(self, size)?;
        self.kept.heads.push_front(TreeHead { size, root });
        self.kept.heads.truncate(RECENT_HEADS);
        Ok(root)
    }

    /// Returns the root of a tile from its row. A node that got only the block's root in a snapshot computes it once.
    fn old_tile(&mut self, tile: u64) -> Result<Digest, TrailError> {
        let (engine, key) = (self.trail.engine(), Subtree::Tile.key(tile));
        if let Some(root) = engine.get(&key)?.and_then(|row| row.try_into().ok()) {
            return Ok(Digest(root));
        }
        let root = self.within_tile(TILE_LEVEL, tile)?;
        engine.write(vec![(key, Some(root.0.to_vec()))], false)?;
        Ok(root)
    }

    fn within_tile(&mut self, level: u32, index: u64) -> Result<Digest, TrailError> {
        let missing = || missing(level, index);
        let shift = TILE_LEVEL.saturating_sub(level);
        let (tile, within) = (index >> shift, index & ((1 << shift) - 1));
        if tile == self.kept.roots.tile_count() {
            return self.kept.open.get(level, within).ok_or_else(missing);
        }
        if self.kept.recent.iter().all(|(cached, _)| *cached != tile) {
            self.kept.remember(tile, Complete::default());
        }
        let found = self.kept.recent.iter_mut().find(|(cached, _)| *cached == tile);
        let (_, leaves) = found.ok_or_else(missing)?;
        while leaves.len() < TILE {
            let next = AuditIndex(tile.saturating_mul(TILE).saturating_add(leaves.len()).saturating_add(1));
            let left = usize::try_from(TILE.saturating_sub(leaves.len())).unwrap_or(usize::MAX);
            let events = self.trail.events(next, self.trail.within_segment(next, left))?;
            if events.is_empty() {
                break;
            }
            events.iter().for_each(|event| leaves.push(merkle::leaf(event.index, event.digest)));
        }
        leaves.get(level, within).ok_or_else(missing)
    }
}

/// Runs until Raft stops.
pub async fn run(weak: WeakHandle) {
    let Some(handle) = weak.upgrade() else { return };
    let mut head = handle.trail().head.subscribe();
    drop(handle);
    loop {
        let Some(handle) = weak.upgrade() else { return };
        if handle.stopped_because().is_some() {
            return;
        }
        let tree = handle.tree();
        drop(handle);
        head.mark_unchanged();
        match tree.add_events() {
            Ok(true) => yield_now().await,
            Ok(false) => {
                drop(tree);
                if idle(head.changed()).await.is_err() {
                    return;
                }
                sleep(GATHER_PAUSE).await;
            }
            Err(error) if error.is_closed() => return,
            Err(TrailError::Archived { first, address, .. }) => {
                drop(tree);
                let Some(handle) = weak.upgrade() else { return };
                if handle.download(first, address).await.is_err() {
                    drop(handle);
                    sleep(RETRY_PAUSE).await;
                }
            }
            Err(error) => {
                tracing::info!(code = error.code(), %error, "the audit tree cannot be extended yet");
                drop(tree);
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}

#[cfg(test)]
mod tests;
