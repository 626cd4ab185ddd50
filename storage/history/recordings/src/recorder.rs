//! Takes the content of calls without delaying them, and writes it in the background.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use only1mcp_cluster::{Background, RecordedText, idle, watched};
use only1mcp_domain::activity::Admission;
use only1mcp_domain::model::CallPart;
use only1mcp_proto::model::StoredRecording;
use only1mcp_storage::Segments;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Duration, Instant, sleep, timeout};

use crate::catalog::StoreUsage;
use crate::expiry;
use crate::file::{FILE_BYTES_MAX, size_bytes};
use crate::gaps::{Gap, Gaps};
use crate::name::FileName;
use crate::ports::{Host, Peers};
use crate::queue::{Pending, Queue};
use crate::store::Store;

/// The longest that a recording waits in memory while the disk keeps up.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);
const EXPIRY_INTERVAL: Duration = Duration::from_hours(1);
/// The shortest time between two alarms about gaps.
const ALARM_INTERVAL: Duration = Duration::from_mins(10);

pub struct Options {
    /// A random number, which names the files that this process writes.
    pub process: u64,
    /// The limit of this node's recordings and copies.
    pub bytes_max: u64,
    /// The part of it from which a tenant's calls are no longer recorded. INVARIANT: P7
    pub tenant_bytes_max: u64,
    pub background: Background,
    /// Returns a text with its secrets masked; `None` if it has none.
    pub without_secrets: fn(&str) -> Option<String>,
}

/// The recordings of one node.
pub struct Recorder {
    pub(crate) options: Options,
    pub(crate) host: Arc<dyn Host>,
    pub(crate) peers: Arc<dyn Peers>,
    pub(crate) store: Store,
    /// The highest serial of this node's list up to which another member has copied it.
    pub(crate) copied_through: AtomicU64,
    queue: Queue,
    /// Notified when the queue holds enough for a file.
    queue_filled: Notify,
    /// The number of the next file. The lock is held from taking the queue until its content is on disk.
    next_file: Mutex<u64>,
    stored: AtomicU64,
    gaps: Gaps,
}

impl Recorder {
    pub fn new(
        options: Options,
        files: Arc<dyn Segments>,
        host: Arc<dyn Host>,
        peers: Arc<dyn Peers>,
    ) -> Arc<Self> {
        Arc::new(Self {
            options,
            host,
            peers,
            store: Store::new(files),
            copied_through: AtomicU64::new(0),
            queue: Queue::default(),
            queue_filled: Notify::new(),
            next_file: Mutex::new(0),
            stored: AtomicU64::new(0),
            gaps: Gaps::default(),
        })
    }

    /// Records a part of a call if its admission asks for that. It never waits: what cannot be taken is a gap.
    /// `is_masked`: the text is not the one whose digest the audit trail has.
    pub fn record(&self, admission: &Admission, part: CallPart, text: &str, is_masked: bool) {
        self.record_excerpt(admission, part, text, text.len() as u64, is_masked);
    }

    /// Like [`Self::record`], for an excerpt of a text of `bytes`.
    pub fn record_excerpt(
        &self,
        admission: &Admission,
        part: CallPart,
        text: &str,
        bytes: u64,
        is_masked: bool,
    ) {
        let Some(plan) = admission.rules.recording.as_ref().and_then(|plan| plan.of(part)) else { return };
        let end = text.floor_char_boundary(usize::try_from(plan.bytes_max).unwrap_or(usize::MAX));
        let content = RecordedText {
            call: admission.call,
            part,
            text: text.get(..end).unwrap_or_default().to_owned(),
            bytes,
            is_masked,
        };
        let pending = Pending {
            tenant: admission.tenant.clone(),
            caller: (admission.caller.tenant.clone(), admission.caller.principal.clone()),
            admitted_at: admission.observed_at,
            expires_at: plan.expires_at,
            content,
        };
        match self.queue.push(pending) {
            None => self.gaps.add(Gap::QueueFull, 1),
            Some(bytes) if bytes >= FILE_BYTES_MAX => self.queue_filled.notify_one(),
            Some(_) => {}
        }
    }

    pub fn usage(&self) -> StoreUsage {
        self.store.last_usage()
    }

    /// The number of recordings of its own calls that this process has stored.
    pub fn stored(&self) -> u64 {
        self.stored.load(Ordering::Relaxed)
    }

    /// The number of those that it has not stored, by cause.
    pub fn gaps(&self) -> Vec<(Gap, u64)> {
        self.gaps.totals()
    }

    /// Writes, copies and expires recordings until the node stops.
    pub async fn run(self: Arc<Self>) {
        tokio::join!(
            watched(self.keep_writing()),
            watched(self.keep_copying()),
            watched(self.keep_expiring())
        );
    }

    /// Writes what still waits, and reports the last gaps.
    pub async fn close(self: &Arc<Self>) {
        self.on_disk(Self::flush).await;
        self.report_gaps();
    }

    async fn keep_writing(self: &Arc<Self>) {
        let mut next_alarm = Instant::now();
        loop {
            let _ = timeout(FLUSH_INTERVAL, self.queue_filled.notified()).await;
            if !self.queue.is_empty() {
                self.on_disk(Self::flush).await;
            }
            if next_alarm <= Instant::now() && self.report_gaps() {
                next_alarm = Instant::now() + ALARM_INTERVAL;
            }
        }
    }

    async fn keep_expiring(self: &Arc<Self>) {
        loop {
            if let Err(error) = self.on_disk(|this| this.store.expire(|| this.host.state())).await {
                tracing::error!(code = "RECORDINGS_NOT_EXPIRED", %error, "expired recordings cannot be deleted; retrying in an hour");
            }
            idle(sleep(EXPIRY_INTERVAL)).await;
        }
    }

    /// Returns whether there were new gaps.
    fn report_gaps(&self) -> bool {
        let Some(report) = self.gaps.take_report() else { return false };
        tracing::error!(code = "RECORDING_GAP", "{report}");
        self.host.alarm(report);
        true
    }

    /// Runs work that may wait for the disk.
    pub(crate) async fn on_disk<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> T {
        let this = self.clone();
        self.options.background.run(move || work(&this)).await
    }

    /// On return, each recording that was taken before is on disk or counted as a gap.
    pub(crate) fn flush(&self) {
        let mut next_file = self.next_file.lock();
        let waiting = self.queue.take();
        if waiting.is_empty() {
            return;
        }
        if !self.host.has_disk_space() {
            return self.gaps.add(Gap::DiskLow, waiting.len() as u64);
        }
        let mut usage = match self.store.inspect(|catalog| catalog.usage().clone()) {
            Ok(usage) => usage,
            Err(error) => return self.write_failed(&error, waiting.len() as u64),
        };
        let (mut file, mut file_bytes) = (Vec::new(), 0);
        for mut pending in waiting {
            self.mask_secrets(&mut pending.content);
            match self.encrypt(&pending, &usage) {
                Ok(recording) => {
                    let bytes = size_bytes(&recording);
                    if file_bytes + bytes > FILE_BYTES_MAX {
                        self.write(&mut next_file, std::mem::take(&mut file));
                        file_bytes = 0;
                    }
                    usage.add(&recording.tenant, bytes);
                    file_bytes += bytes;
                    file.push(recording);
                }
                Err(gap) => self.gaps.add(gap, 1),
            }
        }
        self.write(&mut next_file, file);
    }

    fn mask_secrets(&self, content: &mut RecordedText) {
        if let Some(masked) = (self.options.without_secrets)(&content.text) {
            // The difference between the two sizes says how much was cut off.
            content.bytes = content.bytes.saturating_sub(content.text.len() as u64) + masked.len() as u64;
            (content.text, content.is_masked) = (masked, true);
        }
    }

    /// Errors: there is no room for the recording, or no key.
    fn encrypt(&self, pending: &Pending, usage: &StoreUsage) -> Result<StoredRecording, Gap> {
        let Pending { tenant, caller, admitted_at, expires_at, content } = pending;
        if usage.bytes >= self.options.bytes_max {
            return Err(Gap::StoreFull);
        }
        if usage.bytes_by_tenant.get(tenant.as_str()).copied().unwrap_or(0) >= self.options.tenant_bytes_max {
            return Err(Gap::TenantFull);
        }
        let slot = content.with_fields(|fields| self.host.encrypt(caller, fields)).ok_or(Gap::NoKey)?;
        let (audit_index, log_time) = expiry::position(&self.host.state(), *admitted_at);
        Ok(StoredRecording {
            call: Bytes::copy_from_slice(&content.call.0),
            tenant: tenant.to_string(),
            caller_tenant: caller.0.to_string(),
            principal: caller.1.to_string(),
            admitted_at_ms: admitted_at.0,
            expires_at_ms: expires_at.0,
            content: Some((&slot).into()),
            part: content.part.name().to_owned(),
            audit_index: audit_index.0,
            log_time_ms: log_time.0,
        })
    }

    fn write(&self, next_file: &mut u64, recordings: Vec<StoredRecording>) {
        if recordings.is_empty() {
            return;
        }
        let count = recordings.len() as u64;
        match self.store.put(FileName::new(self.options.process, *next_file), recordings) {
            Ok(()) => {
                *next_file += 1;
                self.stored.fetch_add(count, Ordering::Relaxed);
            }
            Err(error) => self.write_failed(&error, count),
        }
    }

    fn write_failed(&self, error: &only1mcp_storage::StorageError, recordings: u64) {
        tracing::warn!(%error, recordings, "recordings cannot be written");
        self.gaps.add(Gap::WriteFailed, recordings);
    }
}
