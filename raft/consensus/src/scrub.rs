//! The scrubber: continuously reads this node's disk at a limited rate. It finds corruption while other members still
//! have the data, rather than when the data is needed.
//!
//! A corrupt segment is fetched again. Corrupt rows stop the node, which rebuilds them at startup. A corrupt log
//! stops it permanently, because its voter id must be retired.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use only1mcp_cluster::{Scrub, idle};
use only1mcp_storage::{FileKind, RaftLog, Row, SegmentCopy, StorageError, StoredFile};
use parking_lot::Mutex;
use tokio::time::{Duration, sleep};

use crate::handle::{Handle, WeakHandle};
use crate::trail::Location;

/// Rows, and log entries, read at a time.
const ITEMS_PER_READ: usize = 128;
/// The approximate size of a step in which a segment is read.
const SEGMENT_STEP_BYTES: u64 = 256 << 10;
/// The delay between two rounds, so that a disk with little data is not read all the time.
const ROUND_PAUSE: Duration = Duration::from_secs(60);

/// The progress, shared between the scrubber and its readers.
#[derive(Debug)]
pub struct ScrubState {
    rounds: AtomicU64,
    bytes: AtomicU64,
    faults: AtomicU64,
    part: Mutex<&'static str>,
}

impl Default for ScrubState {
    fn default() -> Self {
        let (rounds, bytes, faults) = (AtomicU64::new(0), AtomicU64::new(0), AtomicU64::new(0));
        Self { rounds, bytes, faults, part: Mutex::new("idle") }
    }
}

impl ScrubState {
    pub fn now(&self) -> Scrub {
        Scrub {
            rounds: self.rounds.load(Ordering::Relaxed),
            bytes: self.bytes.load(Ordering::Relaxed),
            faults: self.faults.load(Ordering::Relaxed),
            part: *self.part.lock(),
        }
    }

    fn enter(&self, part: &'static str) {
        *self.part.lock() = part;
    }
}

/// Runs until Raft stops, or until it finds damage that stops the node. `rate`: bytes per second; 0 turns it off.
pub async fn run(weak: WeakHandle, log: Arc<dyn RaftLog>, rate: u64) {
    if rate == 0 {
        return;
    }
    let reader = Reader { weak, log, rate };
    loop {
        if reader.segments().await.is_none() || reader.rows().await.is_none() || reader.log().await.is_none()
        {
            return;
        }
        let Some(handle) = reader.handle() else { return };
        handle.scrub_state().rounds.fetch_add(1, Ordering::Relaxed);
        handle.scrub_state().enter("idle");
        drop(handle);
        sleep(ROUND_PAUSE).await;
    }
}

struct Reader {
    weak: WeakHandle,
    log: Arc<dyn RaftLog>,
    rate: u64,
}

/// `None`: the node is stopping, and the scrubber ends.
type KeepGoing = Option<()>;

impl Reader {
    fn handle(&self) -> Option<Handle> {
        self.weak.upgrade().filter(|handle| handle.stopped_because().is_none())
    }

    /// Counts `bytes` as read, and sleeps as long as reading them may take at the set rate.
    async fn pace(&self, bytes: u64) -> KeepGoing {
        self.handle()?.scrub_state().bytes.fetch_add(bytes, Ordering::Relaxed);
        let ms = bytes.saturating_mul(1_000).div_ceil(self.rate);
        idle(sleep(Duration::from_millis(ms.max(1)))).await;
        Some(())
    }

    async fn segments(&self) -> KeepGoing {
        self.handle()?.scrub_state().enter("segments");
        let mut place = 0;
        while place < self.handle()?.trail().counts().0 {
            for kind in FileKind::ALL {
                let found = self.handle()?.trail().file_at(place, kind);
                if let Some((file, Location::Local)) = found {
                    self.file(file).await?;
                }
            }
            place = place.saturating_add(1);
        }
        Some(())
    }

    async fn file(&self, file: StoredFile) -> KeepGoing {
        let mut check = file.stepwise_check(SegmentCopy::Whole);
        loop {
            let trail = self.handle()?.trail();
            let (is_done, bytes) = match &mut check {
                Some(check) => (check.step(trail.files()).map(|name| name.is_some()), SEGMENT_STEP_BYTES),
                None => (file.check(trail.files(), SegmentCopy::Whole).map(|()| true), file.bytes),
            };
            let is_done = match is_done {
                Ok(is_done) => is_done,
                Err(StorageError::Closed) => return None,
                // A file that was replaced or archived meanwhile is not damaged.
                Err(error) if trail.mark_damaged(file.first, &file.address, &error.to_string()) => {
                    return self.record_damage(&format!("a segment of the audit trail: {error}"));
                }
                Err(_) => true,
            };
            drop(trail);
            self.pace(bytes.min(file.bytes)).await?;
            if is_done {
                return Some(());
            }
        }
    }

    async fn rows(&self) -> KeepGoing {
        self.handle()?.scrub_state().enter("rows");
        let mut from: Vec<u8> = Vec::new();
        loop {
            let trail = self.handle()?.trail();
            let page = match trail.engine().scan(&from, &[u8::MAX], ITEMS_PER_READ) {
                Ok(page) => page,
                Err(error) => {
                    return self.stop_node("ROWS_DAMAGED", &error, "start it again: it rebuilds them");
                }
            };
            drop(trail);
            let Some((last, _)) = page.last() else { return Some(()) };
            // The smallest key after the last one read.
            from = [last.as_slice(), &[0]].concat();
            self.pace(bytes_of(&page)).await?;
        }
    }

    /// Reads the log's files first, and then its entries in the way Raft reads them, which may come from memory.
    async fn log(&self) -> KeepGoing {
        self.handle()?.scrub_state().enter("log");
        let mut file = None;
        loop {
            let log = Arc::clone(&self.log);
            let scrubbed = tokio::task::spawn_blocking(move || log.scrub(file)).await.ok()?;
            match scrubbed {
                Ok(Some((start, bytes))) => {
                    file = Some(start);
                    self.pace(bytes).await?;
                }
                Ok(None) => break,
                Err(StorageError::Closed) => return None,
                Err(error) => return self.log_damaged(&error),
            }
        }
        let mut from = 0;
        loop {
            let state = match self.log.state() {
                Ok(state) => state,
                Err(error) => return self.log_damaged(&error),
            };
            let first = state.purged.map_or(0, |purged| purged.index.saturating_add(1));
            let end = state.last.map_or(0, |last| last.index.saturating_add(1));
            from = first.max(from);
            if from >= end {
                return Some(());
            }
            let step = u64::try_from(ITEMS_PER_READ).unwrap_or(u64::MAX);
            let records = match self.log.read(from, end.min(from.saturating_add(step))) {
                Ok(records) => records,
                Err(error) => return self.log_damaged(&error),
            };
            let bytes = records.iter().map(|record| record.payload.len()).sum::<usize>();
            // Empty if the log was purged or truncated meanwhile. The next round of the loop starts at its new
            // beginning.
            from = records.last().map_or(end, |last| last.position.index.saturating_add(1));
            drop(records);
            self.pace(u64::try_from(bytes).unwrap_or(u64::MAX)).await?;
        }
    }

    fn log_damaged(&self, error: &StorageError) -> KeepGoing {
        self.stop_node(
            "LOG_DAMAGED",
            error,
            "do not start it again: remove it with `ctl cluster remove`, and rejoin it with an empty directory",
        )
    }

    fn record_damage(&self, what: &str) -> KeepGoing {
        self.handle()?.scrub_state().faults.fetch_add(1, Ordering::Relaxed);
        tracing::error!(code = "SCRUB_DAMAGE", what, "damage was found on this node's disk");
        Some(())
    }

    fn stop_node(&self, code: &str, error: &StorageError, advice: &str) -> KeepGoing {
        let handle = self.handle()?;
        handle.scrub_state().faults.fetch_add(1, Ordering::Relaxed);
        handle.fail(format!("{code}: {error}; {advice}"));
        None
    }
}

fn bytes_of(page: &[Row]) -> u64 {
    let bytes: usize = page.iter().map(|(key, value)| key.len().saturating_add(value.len())).sum();
    u64::try_from(bytes).unwrap_or(u64::MAX)
}
