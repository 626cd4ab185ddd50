//! Detects state divergence. At regular log indexes each node computes a digest of its state and requests those of
//! the voters. A node whose state differs from the majority's stops, because none of its output can be trusted.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use only1mcp_cluster::idle;
use only1mcp_domain::State;
use only1mcp_domain::ids::{Digest, NodeId};
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::state::StateHasher;
use only1mcp_proto::{codec, peer};
use parking_lot::Mutex;
use tokio::task::yield_now;
use tokio::time::{Duration, Instant, sleep, timeout};

use crate::handle::{Handle, WeakHandle};
use crate::network::Lane;

/// How many digests are kept for the other nodes, which reach an index at different times.
const DIGESTS_KEPT: usize = 8;
/// Rows hashed before other tasks get a turn.
const ROWS_PER_TURN: usize = 512;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// How long members are waited for. One that has not reached the index by then is compared at a later one.
const COMPARE_TIMEOUT: Duration = Duration::from_secs(60);

/// The state at a log index at which every node computes a digest.
#[derive(Clone, Debug)]
pub struct DigestPoint {
    pub index: u64,
    pub state: Arc<State>,
}

type DigestsByIndex = BTreeMap<u64, Digest>;

/// The digests this node computed, and the last index at which a majority agreed.
#[derive(Debug, Default)]
pub struct Digests {
    kept: Mutex<DigestsByIndex>,
    agreed: AtomicU64,
}

impl Digests {
    fn keep(&self, index: u64, digest: Digest) {
        let mut kept = self.kept.lock();
        kept.insert(index, digest);
        while kept.len() > DIGESTS_KEPT {
            kept.pop_first();
        }
    }

    fn kept(&self) -> DigestsByIndex {
        self.kept.lock().clone()
    }

    /// The last index at which a majority of the voters had this node's state; 0 before the first.
    pub fn agreed(&self) -> u64 {
        self.agreed.load(Ordering::Relaxed)
    }
}

/// Runs until Raft stops.
pub async fn run(weak: WeakHandle) {
    let Some(handle) = weak.upgrade() else { return };
    let mut digest_points = handle.digest_points();
    drop(handle);
    loop {
        if idle(digest_points.changed()).await.is_err() {
            return;
        }
        let Some(point) = digest_points.borrow_and_update().clone() else { continue };
        let index = point.index;
        let digest = compute_digest(&point.state).await;
        // Frees the state as soon as its digest is known.
        drop(point);
        let until = Instant::now() + COMPARE_TIMEOUT;
        loop {
            let Some(handle) = weak.upgrade() else { return };
            if handle.stopped_because().is_some() {
                return;
            }
            handle.digests().keep(index, digest);
            let voters = collect_digests(&handle).await;
            check_agreement(&handle, &voters);
            let settled = handle.digests().agreed() >= index;
            drop(handle);
            if settled || Instant::now() >= until || digest_points.has_changed().unwrap_or(true) {
                break;
            }
            sleep(RETRY_PAUSE).await;
        }
    }
}

/// Computes the same digest as [`State::digest`], but lets other tasks run in between.
async fn compute_digest(state: &State) -> Digest {
    let mut digest = StateHasher::default();
    for (number, row) in state.each_row().enumerate() {
        digest.add(&row, codec::encode_row);
        if number.is_multiple_of(ROWS_PER_TURN) {
            yield_now().await;
        }
    }
    digest.finish()
}

/// The digests of each voter by log index. They are empty for a voter that does not answer or runs another version,
/// whose rows may be encoded differently.
type VoterDigests = Vec<(NodeId, DigestsByIndex)>;

async fn collect_digests(handle: &Handle) -> VoterDigests {
    let state = handle.state();
    let records = state.nodes.values().map(|record| &record.value);
    let voters: Vec<NodeId> =
        records.filter(|record| record.role == NodeRole::Voter).map(|record| record.id).collect();
    drop(state);
    let mut digests = Vec::with_capacity(voters.len());
    for node in voters {
        let kept = if node == handle.node() {
            Some(handle.digests().kept())
        } else {
            fetch_digests(handle, node).await
        };
        digests.push((node, kept.unwrap_or_default()));
    }
    digests
}

async fn fetch_digests(handle: &Handle, node: NodeId) -> Option<DigestsByIndex> {
    let target = handle.target(node)?;
    let mut client = handle.links().client(&target, Lane::Calls);
    let request = peer::CompareStateRequest { from: handle.node().0 };
    let answer = timeout(REQUEST_TIMEOUT, client.compare_state(request)).await.ok()?.ok()?.into_inner();
    if answer.version != env!("CARGO_PKG_VERSION") {
        return None;
    }
    let digests = answer.digests.into_iter().filter_map(|found| {
        let digest: [u8; 32] = found.digest.as_ref().try_into().ok()?;
        Some((found.index, Digest(digest)))
    });
    Some(digests.take(DIGESTS_KEPT).collect())
}

/// Compares the digests at every index this node has. Records agreement with a majority, and stops this node if a
/// majority agrees on another state.
fn check_agreement(handle: &Handle, voters: &VoterDigests) {
    let majority = voters.len() / 2 + 1;
    for (index, own) in handle.digests().kept() {
        let at = || voters.iter().filter_map(move |(node, kept)| Some((*node, *kept.get(&index)?)));
        let count = |digest: Digest| at().filter(|(_, theirs)| *theirs == digest).count();
        if count(own) >= majority {
            handle.digests().agreed.fetch_max(index, Ordering::Relaxed);
        }
        let Some((node, _)) = at().find(|(_, theirs)| *theirs != own) else { continue };
        tracing::error!(code = "STATE_DIVERGED", index, %node, "a node's state differs from this one's");
        if at().any(|(_, theirs)| theirs != own && count(theirs) >= majority) {
            handle.fail(format!(
                "STATE_DIVERGED: after entry {index} this node's state is not that of most voters. Keep a copy of its \
                 directory, then move `state` away and start it: it rebuilds its rows"
            ));
            return;
        }
    }
}

/// Returns this node's digests, as the answer to another node's request.
pub fn answer(handle: &Handle) -> peer::CompareStateResponse {
    let digests = handle.digests().kept().into_iter();
    let digests =
        digests.map(|(index, digest)| peer::StateDigest { index, digest: Bytes::copy_from_slice(&digest.0) });
    peer::CompareStateResponse { digests: digests.collect(), version: env!("CARGO_PKG_VERSION").to_owned() }
}
