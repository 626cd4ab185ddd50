//! The streams on which the clients of an implied session listen for changes.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_mcp_protocol::ListKind;
use only1mcp_mcp_protocol::json::{Line, Message, RawObject, notification, raw};
use only1mcp_mcp_protocol::modern::SUBSCRIPTION_ID;
use parking_lot::{Mutex, MutexGuard};
use serde_json::value::RawValue;

use crate::event_log::EventLog;

struct Listener {
    id: Box<RawValue>,
    lists: Vec<ListKind>,
    uris: Vec<String>,
    log: Arc<EventLog>,
}

/// The open streams of an implied session.
#[derive(Default)]
pub struct Listeners(Mutex<BTreeMap<String, Listener>>);

pub fn tagged(method: &str, mut params: RawObject, id: &RawValue) -> Line {
    params.set_meta(SUBSCRIPTION_ID, id.to_owned());
    notification(method, Some(params.to_raw())).to_line()
}

impl Listeners {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Listener>> {
        self.0.lock()
    }

    pub fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    /// Passes a notification to those who have asked for such.
    pub(crate) fn notify_client(&self, line: Line) {
        let Some(message) = Message::of_line(line) else { return };
        let (method, params) = (message.method(), message.params().unwrap_or_default());
        let updated = params.text("uri").filter(|_| method == "notifications/resources/updated");
        for Listener { id, lists, uris, log } in self.lock().values() {
            if updated.as_ref().is_some_and(|uri| uris.contains(uri))
                || ListKind::changed_by(method).iter().any(|kind| lists.contains(kind))
            {
                log.push(tagged(method, params.clone(), id));
            }
        }
    }

    /// Ends the streams that follow resources. The acknowledgment of the next one names those that still work.
    pub(crate) fn end_subscribed(&self) {
        let all = self.lock();
        all.values().filter(|listener| !listener.uris.is_empty()).for_each(|listener| listener.log.finish());
    }

    pub(crate) fn end(&self) {
        self.lock().values().for_each(|listener| listener.log.finish());
    }

    pub fn len(&self) -> usize {
        self.lock().len()
    }

    /// Opens the stream of the request `id`, for changes of `lists`.
    pub fn add(&self, key: String, id: Box<RawValue>, lists: Vec<ListKind>, log: Arc<EventLog>) {
        self.lock().insert(key, Listener { id, lists, uris: Vec::new(), log });
    }

    /// Adds a resource to a stream, and returns all that it follows.
    pub fn follow(&self, key: &str, uri: String) -> Option<Box<RawValue>> {
        let mut all = self.lock();
        let uris = &mut all.get_mut(key)?.uris;
        uris.push(uri);
        Some(raw(&*uris))
    }

    /// Removes a stream, and returns the resources that no other one follows.
    pub fn remove(&self, key: &str) -> Vec<String> {
        let mut all = self.lock();
        let mut uris = all.remove(key).map(|listener| listener.uris).unwrap_or_default();
        uris.retain(|uri| all.values().all(|other| !other.uris.contains(uri)));
        uris
    }
}
