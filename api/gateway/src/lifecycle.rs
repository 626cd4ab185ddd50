//! The tasks of a gateway and the stages of its shutdown.

use std::sync::atomic::{AtomicBool, Ordering};

use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

#[derive(Default)]
pub(crate) struct Lifecycle {
    /// Calls in progress. A drain waits for them.
    pub(crate) calls: TaskTracker,
    /// All other tasks.
    pub(crate) tasks: TaskTracker,
    pub(crate) stop: CancellationToken,
    /// Cancelled last, when the node no longer waits for requests that it has forwarded.
    pub(crate) left: CancellationToken,
    draining: AtomicBool,
}

impl Lifecycle {
    pub(crate) fn drain(&self) {
        self.draining.store(true, Ordering::Release);
    }

    pub(crate) fn is_draining(&self) -> bool {
        self.draining.load(Ordering::Acquire)
    }
}
