//! The requests in flight on this node. They can be cancelled by session and id, whichever node is the session's home.

use std::collections::hash_map::Entry;
use std::sync::Arc;

use foldhash::HashMap;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::McpSessionId;
use only1mcp_mcp_protocol::json::{Line, RequestId, RpcError, code};
use only1mcp_pipeline::ports::CallerInfo;
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::sync::SetOnce;

use crate::event_log::EventLog;

/// The reason why a request in flight must end early.
#[derive(Clone, Debug)]
pub enum EndReason {
    /// The client cancelled it. Its reason is forwarded to the upstream.
    ByClient {
        reason: Option<Box<RawValue>>,
    },
    /// The session was closed.
    SessionClosed,
    /// The caller lost its authority (P4).
    AuthorityLost,
    Shutdown,
}

impl EndReason {
    pub fn error(&self) -> RpcError {
        match self {
            Self::ByClient { .. } => RpcError::new(code::CANCELLED, "cancelled by the client"),
            Self::SessionClosed => RpcError::reason(Reason::SessionClosed),
            Self::AuthorityLost => RpcError::reason(Reason::RevokedInFlight),
            Self::Shutdown => RpcError::node_leaving(),
        }
    }
}

struct FlightEntry {
    caller: Arc<CallerInfo>,
    ended: SetOnce<EndReason>,
}

#[derive(Default)]
struct FlightTable {
    entries: HashMap<(McpSessionId, String), Arc<FlightEntry>>,
    per_session: HashMap<McpSessionId, usize>,
}

#[derive(Clone, Default)]
pub struct Flights(Arc<Mutex<FlightTable>>);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum InUse {
    /// The session has a request of that id in flight.
    Id,
    TooMany,
}

impl Flights {
    pub fn enter(
        &self,
        session: McpSessionId,
        id: &RequestId,
        caller: &Arc<CallerInfo>,
        max: usize,
    ) -> Result<Flight, InUse> {
        let key = (session, id.key.clone());
        let FlightTable { entries, per_session } = &mut *self.0.lock();
        let Entry::Vacant(vacant) = entries.entry(key.clone()) else { return Err(InUse::Id) };
        let count = per_session.entry(session).or_default();
        if *count >= max {
            return Err(InUse::TooMany);
        }
        *count += 1;
        let entry =
            vacant.insert(Arc::new(FlightEntry { caller: caller.clone(), ended: SetOnce::new() })).clone();
        Ok(Flight { table: self.0.clone(), key, entry })
    }

    /// Cancels a request. Returns false if it is not in flight on this node.
    pub fn cancel(&self, session: McpSessionId, id: &RequestId, reason: Option<Box<RawValue>>) -> bool {
        let found = self.0.lock().entries.get(&(session, id.key.clone())).cloned();
        found.map(|entry| end(&entry, EndReason::ByClient { reason })).is_some()
    }

    pub fn holds(&self, session: McpSessionId, id: &RequestId) -> bool {
        self.0.lock().entries.contains_key(&(session, id.key.clone()))
    }

    pub fn has_session(&self, session: McpSessionId) -> bool {
        self.0.lock().per_session.contains_key(&session)
    }

    pub fn close_session(&self, session: McpSessionId, ended: &EndReason) {
        self.end_where(ended, |key| key.0 == session);
    }

    /// Ends every request for whose caller `lost` returns true.
    pub fn recheck(&self, lost: impl Fn(&CallerInfo) -> bool) {
        let callers: Vec<_> = self.0.lock().entries.values().cloned().collect();
        for entry in callers {
            if lost(&entry.caller) {
                end(&entry, EndReason::AuthorityLost);
            }
        }
    }

    pub fn end_all(&self) {
        self.end_where(&EndReason::Shutdown, |_| true);
    }

    pub fn count(&self) -> usize {
        self.0.lock().entries.len()
    }

    fn end_where(&self, ended: &EndReason, matches: impl Fn(&(McpSessionId, String)) -> bool) {
        let table = self.0.lock();
        for (_, entry) in table.entries.iter().filter(|(key, _)| matches(key)) {
            end(entry, ended.clone());
        }
    }
}

fn end(entry: &FlightEntry, ended: EndReason) {
    // The first reason is kept.
    let _ = entry.ended.set(ended);
}

/// One request's entry in the table, which is removed on drop.
pub struct Flight {
    table: Arc<Mutex<FlightTable>>,
    key: (McpSessionId, String),
    entry: Arc<FlightEntry>,
}

impl Flight {
    /// Resolves with the reason when the request must end early.
    pub async fn ended(&self) -> EndReason {
        self.entry.ended.wait().await.clone()
    }

    /// Ends the request's stream with its answer. A canceled request gets none, because clients have forgotten its id and
    /// report the answer as an error. Source: MCP 2025-11-25, Cancellation.
    pub fn answer(&self, sink: &EventLog, answer: Line) {
        if matches!(self.entry.ended.get(), Some(EndReason::ByClient { .. })) {
            sink.cancel();
        } else {
            sink.push_last(answer);
        }
    }
}

impl Drop for Flight {
    fn drop(&mut self) {
        let mut table = self.table.lock();
        table.entries.remove(&self.key);
        if let Some(count) = table.per_session.get_mut(&self.key.0) {
            *count -= 1;
            if *count == 0 {
                table.per_session.remove(&self.key.0);
            }
        }
    }
}
