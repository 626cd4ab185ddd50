//! Events, and a trail in memory that counts the indexes it is asked for.

use std::cell::Cell;
use std::sync::Arc;

use only1mcp_domain::audit::{
    self, AuditEvent, EventActor, EventKind, EventOutcome, EventResource, Severity,
};
use only1mcp_domain::ids::{CallId, NodeId, TenantId};
use only1mcp_domain::time::TimestampMs;
use only1mcp_index::{IndexBuilder, Indexes, Probe, Segment, SegmentIndex, Span, seek};

pub fn actor(id: &str) -> EventActor {
    EventActor { tenant: "acme".into(), id: id.into(), via: "key:k".into() }
}

pub fn call_id(number: u64) -> CallId {
    CallId(u128::from(number).to_be_bytes())
}

pub fn admission(tenant: &str, caller: &str, item: &str, call: u64, at_ms: u64) -> AuditEvent {
    AuditEvent {
        kind: EventKind::AccessGranted,
        severity: Severity::Info,
        tenant: TenantId::new(tenant).unwrap(),
        actor: actor(caller),
        impersonator: None,
        action: "tools/call".into(),
        resource: EventResource { kind: "tool".into(), id: item.into() },
        outcome: EventOutcome::Success,
        reason: String::new(),
        call: Some(call_id(call)),
        decision: None,
        revision: None,
        node: NodeId(1),
        observed_at: TimestampMs(at_ms),
        log_time: TimestampMs(at_ms),
        request_id: String::new(),
        session_id: String::new(),
        ip_address: None,
        user_agent: String::new(),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        details: Vec::new(),
        personal: Vec::new(),
        signature: None,
    }
}

pub fn completion(tenant: &str, call: u64, at_ms: u64) -> AuditEvent {
    AuditEvent {
        kind: EventKind::DataAccess,
        action: "call.complete".into(),
        resource: EventResource { kind: "call".into(), id: call_id(call).to_string() },
        ..admission(tenant, "node-1", "", call, at_ms)
    }
}

/// Builds an index, and reads it back from its stored form.
pub fn index_of(first: u64, events: &[Vec<u8>]) -> SegmentIndex {
    let mut builder = IndexBuilder::new(Span { from: first, to: first + events.len() as u64 - 1 });
    events.iter().for_each(|bytes| builder.add(bytes));
    SegmentIndex::decode(builder.finish().encode()).unwrap()
}

pub fn encoded(events: &[AuditEvent]) -> Vec<Vec<u8>> {
    events.iter().map(audit::encode).collect()
}

pub struct Trail<'a> {
    pub segment_events: u64,
    pub segments: u64,
    /// Returns the index of the segment at a position.
    pub index: Box<dyn Fn(u64) -> Option<Arc<SegmentIndex>> + 'a>,
    pub loads: Cell<usize>,
}

impl Trail<'_> {
    /// The events after the last full segment have no index.
    pub fn of(events: &[Vec<u8>], segment_events: usize) -> Self {
        let segments = events.chunks_exact(segment_events).zip((1..).step_by(segment_events));
        let indexes: Vec<_> = segments.map(|(events, first)| Arc::new(index_of(first, events))).collect();
        Self {
            segment_events: segment_events as u64,
            segments: indexes.len() as u64,
            index: Box::new(move |position| Some(indexes[position as usize].clone())),
            loads: Cell::new(0),
        }
    }

    /// Returns the events that a reader of `left` gets, in the order in which it reads them.
    pub fn read(&self, probe: &Probe, mut left: Span, reverse: bool) -> Vec<u64> {
        let mut read = Vec::new();
        while !left.is_empty() {
            let step = seek(self, probe, left, reverse);
            if step.read.is_empty() {
                assert_ne!(step.left, left, "no progress");
                left = step.left;
                continue;
            }
            assert_eq!(step.read.start(reverse), step.left.start(reverse));
            let events = step.read.from..=step.read.to;
            if reverse {
                read.extend(events.rev())
            } else {
                read.extend(events)
            }
            left = step.left.after(step.read.start(!reverse), reverse);
        }
        read
    }
}

impl Indexes for Trail<'_> {
    fn closed(&self) -> u64 {
        self.segments * self.segment_events
    }

    fn segment(&self, index: u64) -> Option<Segment> {
        let position = index.checked_sub(1).filter(|_| index <= self.closed())? / self.segment_events;
        self.loads.set(self.loads.get() + 1);
        let span =
            Span { from: position * self.segment_events + 1, to: (position + 1) * self.segment_events };
        Some(Segment { span, index: (self.index)(position) })
    }
}
