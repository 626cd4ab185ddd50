//! Binds a session to the first connection on which it calls a stateful upstream. Another one would not have its state.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use only1mcp_mcp_upstreams::{Connection, UpstreamError};
use parking_lot::Mutex;

#[derive(Default)]
pub struct Stateful(Mutex<CalledUpstreams>);

#[derive(Default)]
struct CalledUpstreams {
    /// By the upstream's id.
    connections: BTreeMap<String, Weak<Connection>>,
    /// Nobody knows which ones an earlier home called.
    is_unknown: bool,
}

impl Stateful {
    /// Returns whether this is the first call to the upstream.
    /// Errors: `StateLost`.
    pub fn bind(&self, connection: &Arc<Connection>) -> Result<bool, UpstreamError> {
        let (mut called, id, this) =
            (self.0.lock(), connection.upstream.id.as_str(), Arc::downgrade(connection));
        if called.is_unknown || called.connections.get(id).is_some_and(|first| !first.ptr_eq(&this)) {
            return Err(UpstreamError::StateLost);
        }
        Ok(called.connections.insert(id.to_owned(), this).is_none())
    }

    /// Lets the next call start a new session with the upstream.
    pub fn forget(&self, connection: &Connection) {
        self.0.lock().connections.remove(connection.upstream.id.as_str());
    }

    pub(crate) fn called(&self) -> Option<Vec<String>> {
        let called = self.0.lock();
        (!called.is_unknown).then(|| called.connections.keys().cloned().collect())
    }

    /// Takes what `called` returned at an earlier home.
    pub fn lose(&self, ids: Option<&[String]>) {
        let connections = ids.into_iter().flatten().map(|id| (id.clone(), Weak::new())).collect();
        *self.0.lock() = CalledUpstreams { connections, is_unknown: ids.is_none() };
    }
}
