//! Finds who made a call, and which item was called.
//!
//! The event that records a call's outcome names the node as its actor and the call's number as its resource. Only the
//! call's admission, earlier in the trail, names the caller and the item. So the trail is read backwards, as far as
//! the indexes cannot rule it out, until the admission is found. One page reads a bounded number of events for this;
//! its page token continues the search.

use std::collections::BTreeMap;

use only1mcp_domain::agent::AGENT_DETAIL;
use only1mcp_domain::audit::{AuditEvent, ChainedEvent, EventKind, Expired, RetentionClass};
use only1mcp_domain::ids::CallId;
use only1mcp_index::{Probe, Selector, Span};

use super::{Candidates, scan_matching};
use crate::audit_event::decode_event;
use crate::core::Core;
use crate::error::AdminError;

/// Events that one page reads backwards in search of admissions, besides those that it filters.
const READ_BACK_MAX: usize = 20_000;
/// Admissions that a stream keeps in memory. Beyond that they are dropped, and read again when needed. One page never
/// reads so many.
const KEPT_MAX: usize = 50_000;

/// The caller and the called item of a call.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct CallOrigin {
    pub(crate) caller: String,
    pub(crate) caller_tenant: String,
    pub(crate) via: String,
    pub(crate) item_kind: String,
    pub(crate) item: String,
    pub(crate) agent: Option<String>,
}

impl CallOrigin {
    /// Returns one of `CALLER_FIELDS`.
    pub(super) fn field(&self, name: &str) -> &str {
        match name {
            "actor" => &self.caller,
            "actor_tenant" => &self.caller_tenant,
            "via" => &self.via,
            "item" => &self.item,
            _ => self.agent.as_deref().unwrap_or_default(),
        }
    }
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum SearchResult {
    Found(CallOrigin),
    /// The trail holds no readable admission of the call.
    Missing,
    /// No event from this index on is the admission. The next page searches before it.
    Unfinished(u64),
}

/// A search that an earlier page left unfinished.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct PausedSearch {
    /// Index of the event whose call is searched for.
    pub(crate) event: u64,
    /// No event from this index on is the call's admission.
    pub(crate) read_to: u64,
}

/// The admissions read so far, and the remaining search budget.
pub(crate) struct AdmissionSearch {
    origins: BTreeMap<CallId, CallOrigin>,
    /// The events around the last one filtered that were all read.
    read: Span,
    /// Highest index of an admission whose payload was dropped.
    dropped_to: u64,
    /// Events that this page may still read backwards.
    reads_left: usize,
    paused: Option<PausedSearch>,
}

impl AdmissionSearch {
    pub(crate) fn new(paused: Option<PausedSearch>) -> Self {
        Self { origins: BTreeMap::new(), read: Span::EMPTY, dropped_to: 0, reads_left: READ_BACK_MAX, paused }
    }

    /// Remembers an event that is filtered. `event` is `None` if its payload was dropped or is unreadable.
    pub(crate) fn note(&mut self, sealed: &ChainedEvent, event: Option<&AuditEvent<impl AsRef<str>>>) {
        if !self.extend_read(sealed.index.0) {
            self.read = Span { from: sealed.index.0, to: sealed.index.0 };
        }
        self.remember(sealed, event);
    }

    /// Adds `index` to the events that were read. Returns false if that would leave a gap.
    fn extend_read(&mut self, index: u64) -> bool {
        let Span { from, to } = self.read;
        let is_adjacent = from <= to && (from.saturating_sub(1)..=to.saturating_add(1)).contains(&index);
        if is_adjacent {
            self.read = Span { from: from.min(index), to: to.max(index) };
        }
        is_adjacent
    }

    fn remember(&mut self, sealed: &ChainedEvent, event: Option<&AuditEvent<impl AsRef<str>>>) {
        let expired = Expired::parse(&sealed.bytes);
        if expired.is_some_and(|expired| expired.class == RetentionClass::of(EventKind::AccessGranted)) {
            self.dropped_to = self.dropped_to.max(sealed.index.0);
        }
        let Some(event) = event.filter(|event| event.kind == EventKind::AccessGranted) else { return };
        if let Some(call) = event.call {
            let agent = event.details.iter().find(|(name, _)| name.as_ref() == AGENT_DETAIL);
            let origin = CallOrigin {
                agent: agent.map(|(_, agent)| agent.as_ref().to_owned()),
                caller: event.actor.id.as_ref().to_owned(),
                caller_tenant: event.actor.tenant.as_ref().to_owned(),
                via: event.actor.via.as_ref().to_owned(),
                item_kind: event.resource.kind.as_ref().to_owned(),
                item: event.resource.id.as_ref().to_owned(),
            };
            self.origins.insert(call, origin);
        }
    }

    /// Drops the origin of a call that has completed, for a reader that asks about no later event of it.
    pub(crate) fn forget(&mut self, call: CallId) {
        self.origins.remove(&call);
    }

    /// Finds the origin of `call`, which the event at `index` belongs to. That event must have been noted before.
    pub(crate) async fn find(
        &mut self,
        core: &Core,
        index: u64,
        call: CallId,
    ) -> Result<SearchResult, AdminError> {
        let paused = self.paused.take_if(|paused| paused.event == index);
        let first_read = if self.read.contains(index) { self.read.from } else { index };
        let mut read_to = paused.map_or(first_read, |paused| paused.read_to);
        loop {
            if let Some(origin) = self.origins.get(&call) {
                return Ok(SearchResult::Found(origin.clone()));
            }
            if read_to <= self.dropped_to.max(1) {
                return Ok(SearchResult::Missing);
            }
            if self.reads_left == 0 {
                return Ok(SearchResult::Unfinished(read_to));
            }
            let probe = Probe::from(Selector::all_tenants().field("call", &call.to_string()));
            let mut left = Span { from: 1, to: read_to - 1 };
            let Candidates { mut events, skip_cost } =
                scan_matching(core, &probe.with_dropped_admissions(), &mut left, true).await?;
            events.truncate(self.reads_left);
            read_to = events.last().map_or(left.to + 1, |event| event.index.0);
            self.reads_left = self.reads_left.saturating_sub(events.len() + skip_cost);
            for sealed in &events {
                self.extend_read(sealed.index.0);
                self.remember(sealed, decode_event(sealed).as_ref());
            }
        }
    }

    /// Allows one more page of reading. A stream calls this before it notes an event, and to continue a paused search.
    pub(crate) fn start_page(&mut self, paused: Option<PausedSearch>) {
        (self.reads_left, self.paused) = (READ_BACK_MAX, paused);
        if self.origins.len() >= KEPT_MAX {
            self.origins.clear();
            self.read = Span::EMPTY;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kept_max() {
        let origin = |number: usize| {
            let mut id = [0; 16];
            id.split_at_mut(8).0.copy_from_slice(&(number as u64).to_be_bytes());
            (CallId(id), CallOrigin::default())
        };
        let origins = (1..KEPT_MAX).map(origin).collect();
        let read = Span { from: 7, to: 9 };
        let mut search = AdmissionSearch { origins, read, ..AdmissionSearch::new(None) };
        search.start_page(None);
        assert_eq!((search.origins.len(), search.read), (KEPT_MAX - 1, read));
        search.origins.extend([origin(0)]);
        search.start_page(None);
        assert_eq!(
            (search.origins.len(), search.read),
            (0, Span::EMPTY),
            "dropped admissions are read again"
        );
    }
}
