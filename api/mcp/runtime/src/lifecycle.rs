//! The tasks of a gateway and the stages of its shutdown.

use only1mcp_cluster::Supervised;
use tokio::time::{Duration, sleep};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// How long a shutdown waits for a supervised task, which may be pausing before its restart.
const END_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Default)]
pub struct Lifecycle {
    /// Calls in progress. A drain waits for them.
    pub calls: TaskTracker,
    /// All other tasks.
    pub tasks: TaskTracker,
    pub stop: CancellationToken,
    /// Cancelled last, when the node no longer waits for requests that it has forwarded.
    pub left: CancellationToken,
    /// Cancelled first, when the node begins to pass new work on.
    pub draining: CancellationToken,
}

impl Lifecycle {
    /// Spawns a task that lives as long as the gateway.
    pub fn keep(&self, task: Supervised) {
        let left = self.left.clone();
        self.tasks.spawn(async move {
            tokio::select! {
                biased;
                _ = task => {}
                () = async { left.cancelled().await; sleep(END_TIMEOUT).await } => {}
            }
        });
    }

    pub fn drain(&self) {
        self.draining.cancel();
    }

    pub fn is_draining(&self) -> bool {
        self.draining.is_cancelled()
    }
}
