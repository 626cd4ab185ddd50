//! Notifications that have reached only some recipients. Each of the others is retried alone and in order, while the
//! sink continues. The replicated cursor stays before the oldest, so a takeover loses none.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::future::join_all;
use only1mcp_cluster::idle;
use tokio::sync::watch;
use tokio::time::sleep;

use super::Connector;
use super::mail_sms::Message;
use super::recipients::Recipients;
use crate::attempt::AttemptResult;
use crate::backoff::pause;
use crate::batch::Batch;

/// With this many, the sink waits.
const NOTICES_MAX: usize = 1_000;

/// By the index of the notification's event.
type Unfinished = BTreeMap<u64, (Arc<Message>, Recipients)>;

#[derive(Default)]
pub(crate) struct Backlog {
    unfinished: watch::Sender<Unfinished>,
    has_changed: AtomicBool,
}

fn next_for(unfinished: &Unfinished, position: usize) -> Option<(u64, Arc<Message>)> {
    let found = unfinished.iter().find(|(_, (_, recipients))| recipients.is_pending(position));
    found.map(|(index, (message, _))| (*index, message.clone()))
}

impl Backlog {
    /// The highest cursor that may be committed, and why; `None` if the backlog is empty.
    pub(crate) fn holds_cursor(&self) -> Option<(u64, String)> {
        let unfinished = self.unfinished.borrow();
        unfinished.first_key_value().map(|(index, (_, recipients))| (index - 1, recipients.problem()))
    }

    /// Whether a retry has ended since the last call.
    pub(crate) fn take_change(&self) -> bool {
        self.has_changed.swap(false, Ordering::Relaxed)
    }

    fn has_earlier(&self, position: usize, index: u64) -> bool {
        next_for(&self.unfinished.borrow(), position).is_some_and(|(earlier, _)| earlier < index)
    }
}

impl Connector {
    /// Like [`Connector::send`], but leaves failing recipients to [`Connector::retry_backlog`].
    pub(crate) async fn send_or_defer(&self, batch: &Batch) -> AttemptResult {
        let Some(item) = batch.items.first().filter(|_| !self.sink.to.is_empty()) else {
            return self.send(batch).await;
        };
        if self.backlog.unfinished.borrow().len() >= NOTICES_MAX {
            return Err(self.backlog.holds_cursor().unwrap_or_default().1.into());
        }
        let (index, message) = (item.sealed.index.0, Message::of_event(self, item)?);
        let mut recipients = Recipients::new(self.sink.to.len());
        let mut ready = recipients.pending();
        ready.retain(|position| !self.backlog.has_earlier(*position, index));
        for (position, sent) in message.send(self, ready).await {
            recipients.record(position, sent, self.now_ms());
        }
        if !recipients.has_reached_any() {
            return Err(recipients.failure());
        }
        self.backlog
            .unfinished
            .send_modify(|all| self.keep_if_pending(all, index, Arc::new(message), recipients));
        Ok(())
    }

    /// Runs until it is dropped.
    pub(crate) async fn retry_backlog(&self) {
        join_all((0..self.sink.to.len()).map(|position| self.retry_recipient(position))).await;
    }

    async fn retry_recipient(&self, position: usize) {
        let (port, mut changes, mut failures) = (&*self.shared.port, self.backlog.unfinished.subscribe(), 1);
        loop {
            let next = next_for(&changes.borrow_and_update(), position);
            let Some((index, message)) = next else {
                let _ = idle(changes.changed()).await;
                failures = 1;
                continue;
            };
            if failures > 0 {
                sleep(pause(failures, port.random())).await;
            }
            failures = failures.saturating_add(1);
            // Another node may hold the job by now.
            if !port.is_fresh() {
                continue;
            }
            let Some((_, sent)) = message.send(self, vec![position]).await.pop() else { continue };
            if sent.is_err() {
                self.shared.sink_metrics.failed();
            }
            self.backlog.unfinished.send_modify(|all| {
                let Some((_, mut recipients)) = all.remove(&index) else { return };
                recipients.record(position, sent, self.now_ms());
                if !recipients.is_pending(position) {
                    failures = 0;
                }
                self.keep_if_pending(all, index, message, recipients);
            });
            self.backlog.has_changed.store(true, Ordering::Relaxed);
        }
    }

    fn keep_if_pending(
        &self,
        all: &mut Unfinished,
        index: u64,
        message: Arc<Message>,
        recipients: Recipients,
    ) {
        if recipients.pending().is_empty() {
            self.remark_unreached(&recipients);
        } else {
            all.insert(index, (message, recipients));
        }
    }

    pub(super) fn remark_unreached(&self, recipients: &Recipients) {
        let problem = recipients.problem();
        if !problem.is_empty() {
            self.remark(problem);
        }
    }
}
