//! [`Scheduler`]: what the kinds of one node share with each other, and with the queries that read and write their files.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::Duration;

use super::budget::{Budget, Disk, NoRoom};
use super::kind::{FileKey, Kind, Value};
use super::pace::Pacer;
use super::status::{KindStatus, Status};
use super::worker::Worker;

/// Each unit holds its files in memory until they are written.
const UNITS_AT_ONCE_MAX: usize = 8;

/// The machine of a node.
pub trait Host: Send + Sync + 'static {
    fn cpus(&self) -> u32;

    /// Returns how long the threads that serve calls have worked so far, added up.
    fn busy(&self) -> Duration;

    fn disk(&self) -> Disk;
}

/// Clones share everything. The default has no host, as a simulation needs: it neither pauses nor evicts, and builds one
/// unit of each kind at a time.
#[derive(Clone, Default)]
pub struct Scheduler(Arc<Shared>);

#[derive(Default)]
struct Shared {
    host: Option<Arc<dyn Host>>,
    pacer: Option<Pacer>,
    budget: Mutex<Budget>,
    bytes_max: Mutex<Option<u64>>,
    kinds: Mutex<BTreeMap<&'static str, Entry>>,
    /// The kinds whose readers have missed a file.
    requested: Mutex<BTreeSet<String>>,
}

#[derive(Default)]
struct Entry {
    status: KindStatus,
    wake: Arc<Notify>,
}

impl Scheduler {
    pub fn on(host: Arc<dyn Host>) -> Self {
        let pacer = Some(Pacer::new(host.clone()));
        Self(Arc::new(Shared { host: Some(host), pacer, ..Shared::default() }))
    }

    /// Maintains the files of `kind`, forever.
    pub async fn keep<K: Kind>(self, kind: K) {
        self.budget().account(K::INFO);
        self.update(K::INFO.name, |status| status.counts = None);
        let wake = self.0.kinds.lock().entry(K::INFO.name).or_default().wake.clone();
        Box::pin(Worker::new(self, kind).run(&wake)).await;
    }

    /// Has all kinds check their versions now.
    pub fn wake(&self) {
        self.0.kinds.lock().values().for_each(|kind| kind.wake.notify_one());
    }

    /// Has the kind `name` look for missing files soon.
    pub fn replan(&self, name: &str) {
        if self.0.requested.lock().insert(name.to_owned()) {
            self.wake();
        }
    }

    /// Decides whether a file of at most `bytes` may be written, and has it counted afterwards.
    pub fn admit(&self, key: &FileKey, bytes: u64) -> Result<(), NoRoom> {
        let mut disk = self.disk();
        disk.is_low |= bytes > disk.free_bytes;
        let mut budget = self.budget();
        if let Some(info) = budget.check(key, disk)? {
            budget.account(info).written.insert(*key);
        }
        Ok(())
    }

    /// Whether [`Scheduler::admit`] would accept the file now.
    pub fn has_room(&self, key: &FileKey) -> bool {
        let disk = self.disk();
        self.budget().check(key, disk).is_ok()
    }

    /// Reads only memory, so it is safe on any thread.
    pub fn status(&self) -> Status {
        let bytes_max = *self.0.bytes_max.lock();
        Status { bytes_max, kinds: self.0.kinds.lock().values().map(|kind| kind.status.clone()).collect() }
    }

    /// Asks the host, and notes the budget for the status.
    pub(super) fn disk(&self) -> Disk {
        let Some(host) = &self.0.host else { return Disk::UNLIMITED };
        let disk = host.disk();
        let bytes_max = self.budget().limit(Value::Columns, disk);
        *self.0.bytes_max.lock() = Some(bytes_max);
        disk
    }

    pub(super) fn budget(&self) -> MutexGuard<'_, Budget> {
        self.0.budget.lock()
    }

    pub(super) fn pacer(&self) -> Option<&Pacer> {
        self.0.pacer.as_ref()
    }

    pub(super) fn take_request(&self, name: &str) -> bool {
        self.0.requested.lock().remove(name)
    }

    pub(super) fn update(&self, name: &'static str, change: impl FnOnce(&mut KindStatus)) {
        let mut kinds = self.0.kinds.lock();
        let status = &mut kinds.entry(name).or_default().status;
        status.name = name;
        change(status);
    }

    /// Returns the number of units that one kind may build at once. Kinds with work share the CPUs equally.
    pub(super) fn width(&self) -> usize {
        let Some(pacer) = self.pacer() else { return 1 };
        let (mut backlog, mut busy_kinds) = (0, 0);
        // More CPU time does not help a kind that fails.
        for kind in self.0.kinds.lock().values().filter(|kind| kind.status.failure.is_none()) {
            let pending = kind.status.counts.map_or(0, |counts| counts.pending);
            backlog += pending;
            busy_kinds += usize::from(pending > 0);
        }
        pacer.follow(backlog);
        pacer.cpus().min(UNITS_AT_ONCE_MAX).div_ceil(busy_kinds.max(1))
    }
}
