//! Re-encrypts stored data under a new data key, incrementally, while the node serves.
//!
//! Rows, closed segments and the node's files are re-encrypted here. Raft log and journal records disappear as they
//! are purged. An interrupted round starts again and skips finished work. After a round, unused keys are dropped
//! (`unused_keys.rs`). While old keys remain in use, the check repeats with backoff.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_cluster::idle;
use only1mcp_domain::backoff::Backoff;
use only1mcp_storage::StorageError;
use tokio::time::{Duration, Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::encryption::rotate::Rotation;
use crate::encryption::unused_keys::{Stored, blocking};
use crate::proofs;

/// Number of rows checked in one step, during which nothing else writes rows.
const ROWS: usize = 128;
/// The bytes charged to the rate limit for a row that needs no rewrite.
const ROW_BYTES: usize = 64;
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The delays between the searches for unused keys after a round.
const UNUSED_BACKOFF: Backoff = Backoff::new(Duration::from_secs(10), Duration::from_secs(3_600));
/// The delay after a step that failed.
const RETRY_PAUSE: Duration = Duration::from_secs(60);

fn to_u64(count: usize) -> u64 {
    u64::try_from(count).unwrap_or(u64::MAX)
}

/// The data to re-encrypt, and the rate limit.
#[derive(Clone)]
pub struct Reencryptor {
    pub stored: Stored,
    pub rotation: Arc<Rotation>,
    /// 0: nothing is re-encrypted.
    pub bytes_per_second: u64,
}

impl Reencryptor {
    /// Runs until `stop` is cancelled.
    pub async fn run(self, stop: CancellationToken) {
        if self.bytes_per_second == 0 {
            return;
        }
        // With a single data key, nothing can be encrypted under another.
        let mut done =
            if self.rotation.data_keys().await > 1 { None } else { Some(self.rotation.sealing_key()) };
        let mut again = (Instant::now(), UNUSED_BACKOFF.first());
        loop {
            let current = self.rotation.sealing_key();
            let pause = if done == Some(current) {
                CHECK_INTERVAL
            } else {
                let round = tokio::select! {
                    () = stop.cancelled() => return,
                    round = self.round(current) => round,
                };
                self.rotation.progress().under_way.store(false, Ordering::Relaxed);
                match round {
                    Ok(()) => {
                        done = Some(current);
                        again = (Instant::now(), UNUSED_BACKOFF.first());
                        CHECK_INTERVAL
                    }
                    Err(error) => {
                        tracing::error!(code = "NOT_RESEALED", %error, "data under older data keys could not be re-encrypted; retrying");
                        RETRY_PAUSE
                    }
                }
            };
            if done == Some(current) && self.rotation.data_keys().await > 1 && again.0 <= Instant::now() {
                let looked = tokio::select! {
                    () = stop.cancelled() => return,
                    looked = self.drop_unused() => looked,
                };
                if let Err(error) = looked {
                    tracing::error!(code = "DATA_KEYS_KEPT", %error, "older data keys are kept, because it could not be determined whether they are still used");
                }
                again = (Instant::now() + again.1, UNUSED_BACKOFF.after(again.1));
            }
            tokio::select! {
                () = stop.cancelled() => return,
                () = sleep(pause) => {}
            }
        }
    }

    /// Finds out which data keys are used, and drops the others.
    pub(super) async fn drop_unused(&self) -> anyhow::Result<()> {
        let progress = self.rotation.progress();
        let looked = self.stored.find_key_uses(self.rotation.encryptor()).await?;
        let ids = self.rotation.ring().await.data_keys().into_iter().map(|(id, _, _)| id);
        let unused = looked.unused(ids);
        *progress.named.lock() = looked.named;
        if unused.is_empty() {
            return Ok(());
        }
        self.rotation.drop_data_keys(&unused).await?;
        progress.dropped.fetch_add(to_u64(unused.len()), Ordering::Relaxed);
        tracing::info!(
            code = "DATA_KEYS_DROPPED",
            ?unused,
            "data keys that no stored data uses were dropped"
        );
        Ok(())
    }

    pub(super) async fn round(&self, data_key: u32) -> Result<(), StorageError> {
        let progress = self.rotation.progress();
        progress.under_way.store(true, Ordering::Relaxed);
        let before = progress.status().bytes;
        let mut after = Some(Vec::new());
        while let Some(from) = after {
            let engine = self.stored.engine.clone();
            let step = blocking(move || engine.reencrypt(&from, ROWS)).await?;
            progress.rows.fetch_add(to_u64(step.rows), Ordering::Relaxed);
            progress.bytes.fetch_add(to_u64(step.bytes), Ordering::Relaxed);
            self.pause(to_u64(step.bytes.max(step.rows.saturating_mul(ROW_BYTES)))).await;
            after = step.next;
        }
        let engine = self.stored.engine.clone();
        blocking(move || engine.sync()).await?;
        let segments = self.stored.segments.clone();
        for address in blocking(move || segments.addresses()).await? {
            let segments = self.stored.segments.clone();
            let bytes = blocking(move || segments.reencrypt(&address)).await?;
            progress.segments.fetch_add(1, Ordering::Relaxed);
            progress.bytes.fetch_add(bytes, Ordering::Relaxed);
            self.pause(bytes).await;
        }
        let (directory, rotation) = (self.stored.directory.clone(), self.rotation.clone());
        let bytes = blocking(move || proofs::reencrypt_signing_key(&directory, rotation.encryptor())).await?;
        progress.bytes.fetch_add(bytes, Ordering::Relaxed);
        progress.rounds.fetch_add(1, Ordering::Relaxed);
        let bytes = progress.status().bytes.saturating_sub(before);
        tracing::info!(data_key, bytes, "all rows and segments are encrypted under the current data key");
        Ok(())
    }

    async fn pause(&self, bytes: u64) {
        idle(sleep(Duration::from_millis(bytes.saturating_mul(1_000) / self.bytes_per_second.max(1)))).await;
    }
}
