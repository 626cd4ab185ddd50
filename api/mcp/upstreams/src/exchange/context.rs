//! Where the work of a link runs, and how it ends.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_mcp_protocol::json::Message;
use only1mcp_mcp_runtime::Config;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// The longest time in which an upstream must take a notification.
pub(crate) const NOTIFY_WITHIN: Duration = Duration::from_secs(10);

/// Where a link's tasks run, end, and leave unsolicited messages.
#[derive(Clone)]
pub(crate) struct LinkContext {
    pub(crate) config: Arc<Config>,
    pub(crate) tasks: TaskTracker,
    pub(crate) closed: CancellationToken,
    pub(crate) unsolicited: mpsc::Sender<Message>,
}

impl LinkContext {
    /// Runs `work` in the background until the link closes.
    pub(crate) fn spawn(&self, work: impl Future<Output: Send> + Send + 'static) {
        self.tasks.spawn(self.closed.clone().run_until_cancelled_owned(work));
    }
}

/// Runs `cancel` if the returned sender is dropped unused.
pub(crate) fn unless_done(
    tasks: &TaskTracker,
    cancel: impl Future<Output: Send> + Send + 'static,
) -> tokio::sync::oneshot::Sender<()> {
    let (done, awaited) = tokio::sync::oneshot::channel();
    tasks.spawn(async move {
        if awaited.await.is_err() {
            let _ = timeout(NOTIFY_WITHIN, cancel).await;
        }
    });
    done
}
