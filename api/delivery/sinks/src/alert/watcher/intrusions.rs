//! The watcher's part in intrusion watches: where it starts to read, and what it does about a signal.

use std::borrow::Cow;

use only1mcp_domain::time::{HOUR_MS, TimestampMs};

use super::Watcher;
use crate::alert::intrusion::{Recall, Signal};
use crate::alert::rule::{self};
use crate::batch::{Batch, Item, last_before};

impl Watcher<'_> {
    /// Finds the position of a new or newly enabled watch, or rebuilds what the previous owner held only in memory. Neither
    /// depends on the length of the trail.
    pub(super) async fn resume_intrusion_watch(&mut self) -> Result<(), String> {
        let Some((start_ms, recall)) =
            self.intrusions.as_ref().map(|watch| (watch.start_ms(), watch.recall()))
        else {
            return Ok(());
        };
        let (shared, cursor) = (self.shared, self.cursor);
        let port = &*shared.port;
        let last = Batch::read_first(port, (cursor.saturating_sub(1), cursor)).await?.items.pop();
        let cursor_ms = last.map(|item| item.event.log_time.0).filter(|at_ms| *at_ms >= start_ms);
        let Some(cursor_ms) = cursor_ms else {
            let head = port.state().chain.index.0;
            self.position = cursor.max(last_before(port, start_ms, head).await?);
            return Ok(());
        };
        let mut after = match recall {
            Recall::Nothing => cursor,
            Recall::Period(ms) => last_before(port, cursor_ms.saturating_sub(ms), cursor).await?,
            Recall::Events(count) => cursor.saturating_sub(count),
        };
        while after < cursor {
            let (batch, state) = (self.read((after, cursor)).await?, port.state());
            if let Some(watch) = &mut self.intrusions {
                // The previous owner has acted on their signals.
                batch.items.iter().for_each(|item| drop(watch.observe(&state, shared.node.personal(), item)));
            }
            after = batch.to;
        }
        Ok(())
    }

    /// A revocation is committed at once. Quiet hours and the limits on instances and notifications do not delay it.
    pub(super) async fn look_for_intrusions(&mut self, batch: &Batch) -> Result<(), String> {
        let shared = self.shared;
        let state = shared.port.state();
        for item in &batch.items {
            let watch = self.intrusions.as_mut();
            let Some(signal) = watch.and_then(|watch| watch.observe(&state, shared.node.personal(), item))
            else {
                continue;
            };
            let (response, revocation) =
                self.responder.respond(&shared.port.state(), &self.tracker.alert, &signal, item.sealed.index);
            self.fire(item, &signal, &response, revocation.is_some());
            if revocation.is_some() {
                self.position = item.sealed.index.0;
                self.save(None, revocation).await?;
            }
        }
        Ok(())
    }

    fn fire(&mut self, item: &Item, signal: &Signal, response: &str, revokes: bool) {
        let fields = |name: &str| match name {
            "response" => Cow::from(response),
            _ => signal.field(&item.event, name),
        };
        let subject = rule::subject(&self.tracker.alert, &|name| {
            self.shared.group_value(&item.event.tenant, fields(name))
        });
        if revokes {
            // An instance that fires already says that the key is valid.
            self.tracker.conclude(&subject, response);
        }
        self.tracker.signal(subject, &fields, item.sealed.index.0, item.event.log_time.0);
    }

    /// Forgets the baselines of keys and principals that are gone, once an hour.
    pub(super) fn prune_baselines(&mut self, now: TimestampMs) {
        let Some(watch) = self.intrusions.as_mut().filter(|_| now.since_ms(self.pruned_at) >= HOUR_MS) else {
            return;
        };
        self.pruned_at = now;
        watch.prune(&self.shared.port.state());
        let events = watch.take_unreadable();
        if events > 0 {
            tracing::warn!(job = %self.tracker.alert.job(), events, "cannot decrypt the addresses of some events");
        }
    }
}
