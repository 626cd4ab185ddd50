//! Enables compression of segments and blobs, and compresses the older files.
//!
//! Progress is not stored: each pass skips the files that are compressed already.

use only1mcp_cluster::idle;
use only1mcp_domain::State;
use only1mcp_domain::backoff::Backoff;
use only1mcp_storage::StorageError;
use tokio::time::{Duration, sleep};

use super::formats::may_convert;
use super::manifest::Trail;
use crate::handle::{Handle, WeakHandle};

/// The rate at which compressed files are written.
const BYTES_PER_MS: u64 = 8 << 10;
/// A later pass finds the files that were being written during the first, failed, or were restored by an operator.
const PASS_BACKOFF: Backoff = Backoff::new(Duration::from_secs(3_600), Duration::MAX);

/// Enables compression if the feature level of `state` allows it. Returns whether it does.
pub fn enable_compression(trail: &Trail, state: &State) -> bool {
    let allowed = may_convert(state);
    if allowed {
        trail.files().enable_compression();
    }
    allowed
}

fn running(weak: &WeakHandle) -> Option<Handle> {
    weak.upgrade().filter(|handle| handle.stopped_because().is_none())
}

/// Runs until Raft stops.
pub async fn run(weak: WeakHandle) {
    let Some(mut administered) = weak.upgrade().map(|handle| handle.administered()) else { return };
    while !running(&weak).is_some_and(|handle| enable_compression(&handle.trail(), &handle.state())) {
        if idle(administered.changed()).await.is_err() {
            return;
        }
    }
    let mut interval = PASS_BACKOFF.first();
    loop {
        match pass(&weak).await {
            // Passes that find nothing become rare.
            Ok(true) => interval = PASS_BACKOFF.after(interval),
            Ok(false) => interval = PASS_BACKOFF.first(),
            Err(StorageError::Closed) => return,
            Err(error) => warn(&error),
        }
        idle(sleep(interval)).await;
    }
}

/// Returns whether every file was compressed before.
async fn pass(weak: &WeakHandle) -> Result<bool, StorageError> {
    let open = || {
        let handle = running(weak).ok_or(StorageError::Closed)?;
        Ok::<_, StorageError>((handle.trail(), handle.background().clone()))
    };
    let (trail, background) = open()?;
    let (mut files, mut failed) = (0_u64, false);
    for address in background.run(move || trail.files().addresses()).await? {
        let (trail, background) = open()?;
        let bytes = match background.run(move || trail.files().compress(&address)).await {
            Ok(bytes) => bytes,
            Err(StorageError::Closed) => return Err(StorageError::Closed),
            Err(error) => {
                if !std::mem::replace(&mut failed, true) {
                    warn(&error);
                }
                0
            }
        };
        files += u64::from(bytes > 0);
        sleep(Duration::from_millis(1 + bytes / BYTES_PER_MS)).await;
    }
    if files > 0 {
        tracing::info!(files, "compressed older audit segments");
    }
    Ok(files == 0 && !failed)
}

fn warn(error: &StorageError) {
    tracing::warn!(code = "SEGMENT_NOT_COMPRESSED", %error, "an older segment could not be compressed; retrying later");
}
