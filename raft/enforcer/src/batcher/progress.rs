//! Reports how far a record has come to the call that waits for it. A `watch` channel would do the same at several times
//! the cost.

use std::sync::Arc;

use only1mcp_domain::activity::RecordApplied;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

/// The progress of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Progress {
    #[default]
    Queued,
    /// On this node's disk.
    Synced,
    /// In the audit chain, and applied by this node's own state machine.
    Applied(RecordApplied),
    /// Whether the record was applied will never be known here.
    Failed,
}

impl Progress {
    fn is_final(&self) -> bool {
        matches!(self, Self::Applied(_) | Self::Failed)
    }
}

#[derive(Default)]
struct Shared {
    progress: Mutex<Progress>,
    changed: Notify,
}

impl Shared {
    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock()
    }
}

/// Dropping it fails a record that is not applied.
pub(super) struct ProgressSender(Arc<Shared>);

#[derive(Clone)]
pub(crate) struct ProgressReceiver(Arc<Shared>);

pub(super) fn channel() -> (ProgressSender, ProgressReceiver) {
    let shared = Arc::<Shared>::default();
    (ProgressSender(shared.clone()), ProgressReceiver(shared))
}

impl ProgressSender {
    /// Does nothing after `Applied` or `Failed`.
    pub(super) fn send(&self, next: Progress) {
        let mut progress = self.0.progress();
        if !progress.is_final() {
            *progress = next;
            drop(progress);
            self.0.changed.notify_waiters();
        }
    }
}

impl Drop for ProgressSender {
    fn drop(&mut self) {
        self.send(Progress::Failed);
    }
}

impl ProgressReceiver {
    pub(crate) fn now(&self) -> Progress {
        *self.0.progress()
    }

    /// Waits until the record is on this node's disk. Returns false if it has failed.
    pub(crate) async fn synced(&self) -> bool {
        self.wait_for(|progress| *progress != Progress::Queued).await != Progress::Failed
    }

    /// Waits until the record is applied. Returns `None` if it has failed.
    pub(crate) async fn applied(&self) -> Option<RecordApplied> {
        match self.wait_for(Progress::is_final).await {
            Progress::Applied(applied) => Some(applied),
            Progress::Queued | Progress::Synced | Progress::Failed => None,
        }
    }

    async fn wait_for(&self, is_reached: fn(&Progress) -> bool) -> Progress {
        loop {
            // Created first, so that it sees any change after the check.
            let changed = self.0.changed.notified();
            let progress = self.now();
            if is_reached(&progress) {
                return progress;
            }
            changed.await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt as _;

    use super::*;

    const APPLIED: RecordApplied = RecordApplied { audit: None, revoked_in_flight: false };

    #[test]
    fn every_waiter_sees_each_step_and_the_last_one_is_final() {
        let (sender, receiver) = channel();
        let (mut synced, mut first, mut second) =
            (pin!(receiver.synced()), pin!(receiver.applied()), pin!(receiver.applied()));
        assert_eq!((synced.as_mut().now_or_never(), first.as_mut().now_or_never()), (None, None));
        sender.send(Progress::Synced);
        assert_eq!((synced.now_or_never(), second.as_mut().now_or_never()), (Some(true), None));
        sender.send(Progress::Applied(APPLIED));
        sender.send(Progress::Synced);
        drop(sender);
        assert_eq!([first.now_or_never(), second.now_or_never()], [Some(Some(APPLIED)); 2]);
    }

    #[test]
    fn a_dropped_sender_fails_the_record() {
        let (sender, receiver) = channel();
        drop(sender);
        assert_eq!(
            (receiver.synced().now_or_never(), receiver.applied().now_or_never()),
            (Some(false), Some(None))
        );
    }
}
