//! Tracks the writes that wait for a disk. A stalled disk returns no error, so only an observer can notice it.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, LazyLock};

use parking_lot::{Mutex, MutexGuard};

/// A store in the data directory.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum StoreKind {
    Log,
    Journal,
    Rows,
    Segments,
}

impl StoreKind {
    pub const ALL: [Self; 4] = [Self::Log, Self::Journal, Self::Rows, Self::Segments];

    /// Registers a write to this store's files.
    pub(crate) fn begin_write(self) -> PendingWrite {
        PendingWrites::of_files().begin(self)
    }
}

impl fmt::Display for StoreKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Log => "Raft log",
            Self::Journal => "journal",
            Self::Rows => "rows",
            Self::Segments => "segments",
        })
    }
}

/// The writes in progress. Clones share them.
#[derive(Clone, Default, Debug)]
pub struct PendingWrites(Arc<Mutex<Registry>>);

#[derive(Default, Debug)]
struct Registry {
    last_id: u64,
    writes: BTreeSet<(StoreKind, u64)>,
}

impl PendingWrites {
    /// Returns the writes of all file-backed stores of this process.
    pub fn of_files() -> &'static Self {
        static FILES: LazyLock<PendingWrites> = LazyLock::new(PendingWrites::default);
        &FILES
    }

    pub fn begin(&self, store: StoreKind) -> PendingWrite {
        let mut registry = self.registry();
        registry.last_id = registry.last_id.wrapping_add(1);
        let key = (store, registry.last_id);
        registry.writes.insert(key);
        PendingWrite { writes: self.clone(), key }
    }

    /// Returns the id of the oldest write to `store`. Ids are not reused.
    pub fn oldest(&self, store: StoreKind) -> Option<u64> {
        self.registry().writes.range((store, 0)..=(store, u64::MAX)).next().map(|(_, id)| *id)
    }

    fn registry(&self) -> MutexGuard<'_, Registry> {
        self.0.lock()
    }
}

/// A write, which counts as pending until this is dropped.
#[must_use]
#[derive(Debug)]
pub struct PendingWrite {
    writes: PendingWrites,
    key: (StoreKind, u64),
}

impl Drop for PendingWrite {
    fn drop(&mut self) {
        self.writes.registry().writes.remove(&self.key);
    }
}
