//! Fetches missing segments and cost files from any member or from the archive, in chunks, and resumes after an interruption. A copy is used only once
//! it is fully verified and synced.

use only1mcp_cluster::idle;
use only1mcp_domain::limits;
use only1mcp_proto::peer;
use only1mcp_storage::{PartWriter, SegmentCopy, StorageError, StoredFile};
use tokio::time::{Duration, sleep, timeout};

use super::manifest::Trail;
use crate::handle::{Handle, WeakHandle};
use crate::network::{Lane, PeerTarget};

/// The longest time for one chunk.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(10);
/// The delay after a round in which a segment could not be fetched.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Why a segment could not be fetched from a member.
#[derive(Debug, thiserror::Error)]
enum FetchError {
    #[error("{}", .0.message())]
    Peer(#[from] tonic::Status),
    #[error("it did not answer in time")]
    Late,
    #[error("it sent an unexpected chunk: {0}")]
    Protocol(String),
    #[error("its copy is damaged: {0}")]
    Damaged(StorageError),
    #[error(transparent)]
    Here(#[from] StorageError),
}

/// Runs until Raft stops.
pub async fn run(weak: WeakHandle) {
    let Some(handle) = weak.upgrade() else { return };
    let mut lacking = handle.trail().watch_lacking();
    drop(handle);
    let mut warned = false;
    loop {
        let Some(handle) = weak.upgrade() else { return };
        if handle.stopped_because().is_some() {
            return;
        }
        lacking.mark_unchanged();
        let trail = handle.trail();
        if trail.is_whole() {
            warned = false;
            drop((handle, trail));
            if idle(lacking.changed()).await.is_err() {
                return;
            }
            continue;
        }
        let left = fetch_all(&handle, &trail).await;
        drop((handle, trail));
        if let Some(left) = left {
            if !warned {
                tracing::warn!(
                    code = "AUDIT_SEGMENT_LACKING",
                    segment = %left.address,
                    first = left.first.0,
                    last = left.last.0,
                    "no other member provides a segment of the audit trail; retrying. If no member has it, \
                     stop this node and import it from a backup with `only1mcp cluster import-segments`"
                );
                warned = true;
            }
            sleep(RETRY_PAUSE).await;
        }
    }
}

/// Tries to fetch each missing segment once. Returns the first one that is still missing.
async fn fetch_all(handle: &Handle, trail: &Trail) -> Option<StoredFile> {
    let mut left = None;
    let mut after = None;
    while let Some(lacking) = trail.next_lacking(after.as_ref()) {
        if handle.stopped_because().is_some() {
            return None;
        }
        after = Some(lacking);
        if is_here(trail, &lacking).await || fetch_from_any(handle, trail, &lacking).await {
            trail.mark_present(lacking.first, &lacking.address);
            remove_if_replaced(trail, &lacking);
        } else if handle.download(lacking.first, lacking.address).await.is_err() {
            left = left.or(Some(lacking));
        }
    }
    left
}

/// Removes a fetched segment if payloads were dropped from it meanwhile, so that another file took its place.
pub(super) fn remove_if_replaced(trail: &Trail, lacking: &StoredFile) {
    if trail.locate(lacking.first, &lacking.address).is_some() {
        return;
    }
    if let Err(error) = trail.files().remove(&lacking.address, SegmentCopy::Whole) {
        tracing::warn!(segment = %lacking.address, %error, "an outdated segment file could not be removed");
    }
}

/// Returns whether the segment is here after all: a disk error may have been temporary.
async fn is_here(trail: &Trail, lacking: &StoredFile) -> bool {
    super::check_file(trail.files(), lacking, SegmentCopy::Whole).await.is_ok()
}

async fn fetch_from_any(handle: &Handle, trail: &Trail, lacking: &StoredFile) -> bool {
    for target in handle.directory().members(handle.node()) {
        let mut result = fetch(handle, trail, lacking, &target, false).await;
        if matches!(result, Err(FetchError::Damaged(_))) {
            // Its parts may have come from several members. Fetch all of it once more from this one, which checks its
            // copy first.
            result = fetch(handle, trail, lacking, &target, true).await;
        }
        match result {
            Ok(()) => return true,
            Err(error) => tracing::info!(
                segment = %lacking.address,
                from = %target.name,
                %error,
                "a segment of the audit trail could not be fetched from this member"
            ),
        }
    }
    false
}

async fn fetch(
    handle: &Handle,
    trail: &Trail,
    lacking: &StoredFile,
    target: &PeerTarget,
    look_first: bool,
) -> Result<(), FetchError> {
    let files = trail.files();
    let mut part = PartWriter::open(files, lacking.address)?;
    let received = receive(handle, lacking, target, look_first, &mut part).await;
    part.flush()?;
    received?;
    if let Err(error) = super::check_file(files, lacking, SegmentCopy::Part).await {
        files.remove(&lacking.address, SegmentCopy::Part)?;
        return Err(match error {
            StorageError::Corrupt { .. } | StorageError::Version { .. } => FetchError::Damaged(error),
            error => FetchError::Here(error),
        });
    }
    files.finish(&lacking.address)?;
    // INVARIANT: P6 (read back before the log may go)
    super::check_file(files, lacking, SegmentCopy::Whole).await?;
    tracing::info!(segment = %lacking.address, from = %target.name, "a segment of the audit trail was fetched");
    Ok(())
}

async fn receive(
    handle: &Handle,
    lacking: &StoredFile,
    target: &PeerTarget,
    look_first: bool,
    part: &mut PartWriter<'_>,
) -> Result<(), FetchError> {
    while part.position() < lacking.bytes {
        let offset = part.position();
        let request = peer::FetchSegmentRequest {
            from: handle.node().0,
            first: lacking.first.0,
            address: bytes::Bytes::copy_from_slice(&lacking.address.0),
            offset,
            look_first: look_first && offset == 0,
        };
        let mut client = handle.links().client(target, Lane::Snapshot);
        let answer = timeout(CHUNK_TIMEOUT, client.fetch_segment(request)).await;
        handle.links().report(target, Lane::Snapshot, answer.is_err());
        let chunk = answer.map_err(|_| FetchError::Late)??.into_inner().chunk;
        let left = usize::try_from(lacking.bytes.saturating_sub(offset)).unwrap_or(usize::MAX);
        if chunk.is_empty() || chunk.len() > left.min(limits::SEGMENT_CHUNK_BYTES_MAX) {
            return Err(FetchError::Protocol(format!("{} bytes", chunk.len())));
        }
        part.push(&chunk)?;
    }
    Ok(())
}
