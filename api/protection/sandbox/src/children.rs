//! The processes that the node has started, and whether its memory allows another.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::{Mutex, MutexGuard};
use tokio::process::{Child, Command};

use crate::watch::START_BYTES;

/// The node's stdio servers and SQL engines. [`Children::watch`] keeps them within its memory.
#[derive(Debug, Default)]
pub struct Children {
    started: Mutex<BTreeMap<u32, Weak<ChildStatus>>>,
    room_bytes: Mutex<Option<u64>>,
}

#[derive(Debug)]
pub struct ChildStatus {
    /// What the log calls it.
    pub(crate) name: String,
    pub(crate) is_evicted: AtomicBool,
}

pub(crate) static EVICTED: AtomicU64 = AtomicU64::new(0);
static REFUSED: AtomicU64 = AtomicU64::new(0);

/// Returns how many children were ended, and how many were not started, for lack of memory.
pub fn memory_actions() -> [(&'static str, u64); 2] {
    [("ended", EVICTED.load(Ordering::Relaxed)), ("refused", REFUSED.load(Ordering::Relaxed))]
}

impl Children {
    /// Starts a process. Keep its status until it is reaped: without one it counts as an orphan.
    /// Errors: [`io::ErrorKind::OutOfMemory`] while memory is low, and those of the system.
    pub fn start(&self, name: String, command: &mut Command) -> io::Result<(Child, Arc<ChildStatus>)> {
        if self.room_bytes() < START_BYTES {
            REFUSED.fetch_add(1, Ordering::Relaxed);
            return Err(io::ErrorKind::OutOfMemory.into());
        }
        let mut started = self.started();
        let child = command.spawn()?;
        let status = Arc::new(ChildStatus { name, is_evicted: AtomicBool::new(false) });
        started.extend(child.id().map(|id| (id, Arc::downgrade(&status))));
        Ok((child, status))
    }

    /// Returns the memory that children may still take, which is unlimited unless it was measured.
    pub fn room_bytes(&self) -> u64 {
        self.room_bytes.lock().unwrap_or(u64::MAX)
    }

    pub(crate) fn set_room(&self, bytes: u64) {
        *self.room_bytes.lock() = Some(bytes);
    }

    /// Waits for a start in progress. Until then, that child shares the node's memory and blocks one of its threads.
    pub(crate) fn started(&self) -> MutexGuard<'_, BTreeMap<u32, Weak<ChildStatus>>> {
        let mut started = self.started.lock();
        started.retain(|_, status| status.strong_count() > 0);
        started
    }
}

impl ChildStatus {
    /// Whether the node ended the process because memory was low.
    pub fn is_evicted(&self) -> bool {
        self.is_evicted.load(Ordering::SeqCst)
    }
}
