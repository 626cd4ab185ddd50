//! Builds the index of a segment from its events. The same events always give the same bytes.

use std::collections::BTreeMap;

use bytes::Bytes;
use only1mcp_domain::audit::{self, AuditEvent, EventKind, Expired, RetentionClass};
use only1mcp_domain::data_access::{DataAccess, named_classes, unknown_classes};
use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_domain::model::DataClass;

use crate::format::{
    BlockTimes, CATEGORY_FIELDS, CallEvent, Category, CategoryBlocks, SegmentIndex, Stored, TenantIndex, bit,
    block_of, fingerprint,
};
use crate::probe::{indexed_item, unknown_subject};
use crate::span::Span;

/// Separates the values in the key of a category. UTF-8 never contains it.
const SEPARATOR: u8 = 0xff;

/// Takes the events of one segment in order.
pub struct IndexBuilder {
    segment: Span,
    /// The index of the next event.
    next: u64,
    stored: Stored,
    /// Positions in `stored.categories`, by their joined values.
    categories: BTreeMap<Vec<u8>, u32>,
    /// A buffer for one such key.
    key: Vec<u8>,
    tenants: BTreeMap<TenantId, TenantBuilder>,
}

#[derive(Default)]
struct TenantBuilder {
    categories: BTreeMap<u32, u32>,
    actors: Vec<u32>,
    items: Vec<u32>,
    calls: Vec<u32>,
    admissions: BTreeMap<CallId, Admission>,
    continued: Vec<CallEvent>,
}

struct Admission {
    /// The fingerprints of its actor and item.
    actor: u32,
    item: u32,
    block: u32,
    category: u32,
    is_completed: bool,
    /// The classes of which its arguments name a subject.
    named: Vec<DataClass>,
}

impl IndexBuilder {
    pub fn new(segment: Span) -> Self {
        Self {
            segment,
            next: segment.from,
            stored: Stored {
                first: segment.from,
                last: segment.to,
                has_unknown_subjects: true,
                ..Stored::default()
            },
            categories: BTreeMap::new(),
            key: Vec::new(),
            tenants: BTreeMap::new(),
        }
    }

    /// Adds the next event, given as its canonical bytes or the mark of its dropped payload.
    pub fn add(&mut self, bytes: &[u8]) {
        let block = block_of(self.segment, self.next);
        self.next = self.next.saturating_add(1);
        if let Some(mark) = Expired::parse(bytes) {
            if mark.class == RetentionClass::of(EventKind::AccessGranted) {
                self.stored.dropped_admissions |= bit(block);
            }
        } else if let Ok(event) = audit::decode_borrowed(bytes) {
            self.add_time(block, event.log_time.0);
            let category = self.category(&event);
            self.tenants.entry(event.tenant.clone()).or_default().add(self.segment, block, category, &event);
        } else {
            self.stored.undecodable |= bit(block);
        }
    }

    fn add_time(&mut self, block: u32, at_ms: u64) {
        match self.stored.times.last_mut().filter(|times| times.block == block) {
            Some(times) => times.newest_ms = at_ms,
            None => self.stored.times.push(BlockTimes { block, oldest_ms: at_ms, newest_ms: at_ms }),
        }
    }

    fn category(&mut self, event: &AuditEvent<&str>) -> u32 {
        let values = CATEGORY_FIELDS.map(|name| event.field(name));
        self.key.clear();
        for value in &values {
            self.key.extend_from_slice(value.as_bytes());
            self.key.push(SEPARATOR);
        }
        if let Some(known) = self.categories.get(&self.key) {
            return *known;
        }
        let position = u32::try_from(self.stored.categories.len()).unwrap_or(u32::MAX);
        self.stored.categories.push(Category { values: values.map(String::from).into() });
        self.categories.insert(self.key.clone(), position);
        position
    }

    /// Returns the index. Events that were not added count as undecodable, so they are never skipped.
    pub fn finish(mut self) -> SegmentIndex {
        for index in self.next..=self.segment.to {
            self.stored.undecodable |= bit(block_of(self.segment, index));
        }
        self.stored.tenants = self.tenants.into_iter().map(|(id, tenant)| tenant.finish(&id)).collect();
        SegmentIndex(self.stored)
    }
}

impl TenantBuilder {
    fn add(&mut self, segment: Span, block: u32, category: u32, event: &AuditEvent<&str>) {
        *self.categories.entry(category).or_default() |= bit(block);
        let [actor, item] =
            [event.actor.id, indexed_item(event.resource.id)].map(|id| fingerprint(segment, id.as_bytes()));
        self.actors.push(actor | block);
        self.actors
            .extend(event.impersonator.iter().map(|by| fingerprint(segment, by.id.as_bytes()) | block));
        if event.call.is_none() || CallId::parse_hex(event.resource.id) != event.call {
            self.items.push(item | block);
        }
        let Some(call) = event.call else { return };
        self.calls.push(fingerprint(segment, &call.0) | block);
        // Data subjects count as items, so that an access report reads only the blocks that may name its subject.
        let subjects = DataAccess::hashes_in(&event.details);
        self.items.extend(subjects.map(|hash| fingerprint(segment, hash.as_bytes()) | block));
        let in_arguments = self.admissions.get(&call).map(|admission| admission.named.as_slice());
        let unknown =
            unknown_classes(event, in_arguments.unwrap_or_default()).into_iter().map(unknown_subject);
        self.items.extend(unknown.map(|item| fingerprint(segment, item.as_bytes()) | block));
        if event.kind == EventKind::AccessGranted {
            let named = named_classes(event);
            self.admissions
                .insert(call, Admission { actor, item, block, category, is_completed: false, named });
        } else if let Some(admission) = self.admissions.get_mut(&call) {
            admission.is_completed |= event.kind == EventKind::DataAccess;
            if admission.block != block {
                self.actors.push(admission.actor | block);
                self.items.push(admission.item | block);
            }
        } else {
            self.continued.push(call_event(call, block, category));
        }
    }

    fn finish(self, tenant: &TenantId) -> TenantIndex {
        let categories = self.categories.into_iter();
        let unfinished = self.admissions.into_iter().filter(|(_, admission)| !admission.is_completed);
        TenantIndex {
            tenant: tenant.to_string(),
            categories: categories.map(|(category, blocks)| CategoryBlocks { category, blocks }).collect(),
            actors: encode_postings(self.actors),
            items: encode_postings(self.items),
            calls: encode_postings(self.calls),
            unfinished: unfinished.map(|(call, at)| call_event(call, at.block, at.category)).collect(),
            continued: self.continued,
        }
    }
}

fn call_event(call: CallId, block: u32, category: u32) -> CallEvent {
    CallEvent { call: Bytes::copy_from_slice(&call.0), block, category }
}

fn encode_postings(mut postings: Vec<u32>) -> Bytes {
    postings.sort_unstable();
    postings.dedup();
    postings.into_iter().flat_map(u32::to_be_bytes).collect()
}
