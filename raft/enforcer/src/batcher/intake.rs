//! Accepts records from the rest of the enforcer, and reports the progress of each.
//!
//! Calls may run on other threads than the batcher. The batcher publishes its wake-up condition to avoid needless wake-ups.

use std::sync::Arc;

use only1mcp_cluster::PersonalPort;
use only1mcp_domain::activity::Record;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use super::batches::QUEUE_MAX;
use super::progress::{self, ProgressReceiver, ProgressSender};
use crate::truncate::{caller_of, truncate_texts};

/// Why a record was not taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ActivityError {
    #[error("too many records wait to be written")]
    QueueFull,
    #[error("activity has stopped")]
    Stopped,
}

/// A record waiting to be batched.
pub(super) struct Item {
    pub(super) record: Record,
    /// Whether its batch is made at once.
    pub(super) urgent: bool,
    pub(super) progress: Option<ProgressSender>,
}

impl Item {
    /// A record that can be delayed for batching.
    pub(super) fn unhurried(record: Record) -> Self {
        Self { record, urgent: false, progress: None }
    }
}

/// What wakes the batcher.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum WakeBy {
    /// The batcher wakes on its own timer.
    #[default]
    Nothing,
    /// This many urgent records.
    Urgent(usize),
    Any,
}

#[derive(Default)]
struct Queue {
    items: Vec<Item>,
    urgent: usize,
    wake_by: WakeBy,
    is_closed: bool,
}

#[derive(Default)]
struct Shared {
    queue: Mutex<Queue>,
    wake: Notify,
}

impl Shared {
    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock()
    }

    fn wake_if_wanted(&self, mut queue: MutexGuard<'_, Queue>) {
        let is_wanted = match queue.wake_by {
            WakeBy::Nothing => false,
            WakeBy::Urgent(count) => queue.urgent >= count,
            WakeBy::Any => !queue.items.is_empty(),
        };
        if is_wanted {
            queue.wake_by = WakeBy::Nothing;
            drop(queue);
            self.wake.notify_one();
        }
    }
}

/// Accepts records for the next batches, in the order in which they come.
pub(crate) struct Intake {
    shared: Arc<Shared>,
    personal: Arc<dyn PersonalPort>,
}

/// The batcher's end of the submission queue.
pub(crate) struct Submitted(Arc<Shared>);

impl Submitted {
    /// Exchanges the submitted records for `empty`, so that the queue does not have to grow again.
    pub(super) fn take(&self, empty: &mut Vec<Item>) {
        let mut queue = self.0.queue();
        (queue.urgent, queue.wake_by) = (0, WakeBy::Nothing);
        std::mem::swap(&mut queue.items, empty);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.queue().items.is_empty()
    }

    pub(super) fn wait(&self, wake_by: WakeBy) -> impl Future<Output = ()> {
        let mut queue = self.0.queue();
        queue.wake_by = wake_by;
        self.0.wake_if_wanted(queue);
        self.0.wake.notified()
    }
}

impl Drop for Submitted {
    fn drop(&mut self) {
        *self.0.queue() = Queue { is_closed: true, ..Queue::default() };
    }
}

impl Intake {
    pub(crate) fn new(personal: Arc<dyn PersonalPort>) -> (Self, Submitted) {
        let shared = Arc::<Shared>::default();
        (Self { shared: shared.clone(), personal }, Submitted(shared))
    }

    /// Submits a record whose progress is not followed.
    pub(crate) fn submit(&self, record: Record) -> Result<(), ActivityError> {
        self.send(Item::unhurried(record), QUEUE_MAX)
    }

    /// Submits a record that must not be lost while the node runs: the end of an admitted call, or what its accounts
    /// need. These have no bound of their own: there are at most a few for each admitted call.
    pub(crate) fn submit_required(&self, record: Record, urgent: bool) {
        // Closed only at shutdown.
        let _ = self.send(Item { record, urgent, progress: None }, usize::MAX);
    }

    /// Submits a required record, and returns its progress. See [`Intake::submit_required`].
    pub(crate) fn submit_required_and_follow(&self, record: Record) -> ProgressReceiver {
        let (sender, receiver) = progress::channel();
        let _ = self.send(Item { record, urgent: true, progress: Some(sender) }, usize::MAX);
        receiver
    }

    /// Submits a record, and returns its progress.
    pub(crate) fn submit_and_follow(
        &self,
        record: Record,
        urgent: bool,
    ) -> Result<ProgressReceiver, ActivityError> {
        let (sender, receiver) = progress::channel();
        self.send(Item { record, urgent, progress: Some(sender) }, QUEUE_MAX)?;
        Ok(receiver)
    }

    fn send(&self, mut item: Item, queued_max: usize) -> Result<(), ActivityError> {
        truncate_texts(&mut item.record);
        self.personal.encrypt_texts(&mut item.record);
        if let Some(caller) = caller_of(&mut item.record) {
            self.personal.seal(caller);
        }
        let mut queue = self.shared.queue();
        if queue.is_closed {
            return Err(ActivityError::Stopped);
        }
        if queue.items.len() >= queued_max {
            return Err(ActivityError::QueueFull);
        }
        queue.urgent += usize::from(item.urgent);
        queue.items.push(item);
        self.shared.wake_if_wanted(queue);
        Ok(())
    }
}
