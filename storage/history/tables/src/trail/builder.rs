//! Builds a column file from events. The same events always give the same bytes.

use std::collections::BTreeMap;

use bytes::Bytes;
use indexmap::IndexMap;
use only1mcp_domain::audit::{self, AuditEvent, EventKind, Expired, RetentionClass};
use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_domain::inspection::Finding;
use only1mcp_index::Span;
use prost::Message as _;

use super::field::Field;
use super::format::{ColumnEntry, Directory, Head, StoredColumn, TenantEntry};
use crate::{Completion, Dictionary, NULL, Vector, VectorBuilder};

const INLINE_BYTES_MAX: usize = 1 << 10;
/// A chunk takes directories until it has this size.
const DIRECTORIES_BYTES: usize = 32 << 10;

pub struct ColumnsBuilder {
    head: Head,
    only: Option<TenantId>,
    tenants: BTreeMap<TenantId, TenantBuilder>,
}

/// Its rows are in the order of the chain until it is finished.
#[derive(Default)]
struct TenantBuilder {
    columns: Vec<VectorBuilder>,
    rows: usize,
    findings: usize,
    /// Each call, with the row of its admission.
    calls: IndexMap<CallId, Option<usize>>,
    open: BTreeMap<usize, CallId>,
    /// The rows of an admission and its completion.
    paired: Vec<(usize, usize)>,
    continued: BTreeMap<usize, CallId>,
    others: Vec<usize>,
}

/// The size of a segment keeps all counts and offsets far below the limit.
fn narrow(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

fn pack<'c>(ids: impl Iterator<Item = &'c CallId>) -> Bytes {
    ids.map(|id| id.0).collect::<Vec<_>>().into_flattened().into()
}

impl ColumnsBuilder {
    /// With `only`, the events of other tenants are left out.
    pub fn new(span: Span, only: Option<TenantId>) -> Self {
        Self {
            head: Head { first: span.from, last: span.to, ..Head::default() },
            only,
            tenants: BTreeMap::new(),
        }
    }

    /// Adds an event that follows the earlier ones, given as its canonical bytes or the mark of its dropped payload.
    pub fn add(&mut self, index: u64, bytes: &[u8]) {
        let head = &mut self.head;
        if let Some(mark) = Expired::parse(bytes) {
            head.has_dropped_admissions |= mark.class == RetentionClass::of(EventKind::AccessGranted);
        } else if let Ok(event) = audit::decode_borrowed(bytes) {
            head.oldest_ms = Some(head.oldest_ms.unwrap_or(u64::MAX).min(event.log_time.0));
            head.newest_ms = head.newest_ms.max(event.log_time.0);
            if self.only.as_ref().is_none_or(|only| *only == event.tenant) {
                self.tenants.entry(event.tenant.clone()).or_default().add(index, &event);
            }
        } else {
            head.has_undecodable = true;
        }
    }

    /// Returns the chunks of the file.
    pub fn finish(mut self) -> Vec<Vec<u8>> {
        let mut chunks = vec![Vec::new()];
        let directories: Vec<_> = self
            .tenants
            .into_iter()
            .map(|(id, tenant)| (id.to_string(), tenant.finish(&mut chunks)))
            .collect();
        let mut shared = Vec::new();
        for (tenant, directory) in directories {
            if shared.len() >= DIRECTORIES_BYTES {
                chunks.push(std::mem::take(&mut shared));
            }
            let (chunk, start) = (narrow(chunks.len()), narrow(shared.len()));
            shared.extend(directory.encode_to_vec());
            self.head.tenants.push(TenantEntry { tenant, chunk, start, end: narrow(shared.len()) });
        }
        chunks.push(shared);
        if let Some(head) = chunks.first_mut() {
            *head = self.head.encode_to_vec();
        }
        chunks
    }
}

impl TenantBuilder {
    fn add(&mut self, index: u64, event: &AuditEvent<&str>) {
        let row = self.rows;
        self.rows += 1;
        self.columns.resize_with(Field::ALL.len(), VectorBuilder::default);
        let (call, admission) = self.group(row, event);
        for (field, column) in
            Field::ALL.iter().zip(&mut self.columns).filter(|(field, _)| !field.is_of_findings())
        {
            match admission.filter(|_| field.is_inherited()).and_then(|row| column.numbers.get(row).copied())
            {
                Some(number) => column.numbers.push(number),
                None => column.push(field.of_event(index, call, event)),
            }
        }
        for finding in event.details.iter().filter_map(|(name, value)| Finding::of_detail(name, value)) {
            self.findings += 1;
            let columns =
                Field::ALL.iter().zip(&mut self.columns).filter(|(field, _)| field.is_of_findings());
            columns.for_each(|(field, column)| column.push(field.of_finding(row, &finding)));
        }
    }

    /// Puts a row into its group. Returns the position of its call, and for a completion the row of its admission.
    fn group(&mut self, row: usize, event: &AuditEvent<&str>) -> (Option<u64>, Option<usize>) {
        let Some(call) = event.call else {
            self.others.push(row);
            return (None, None);
        };
        let entry = self.calls.entry(call);
        let (position, admission) = (entry.index() as u64, entry.or_default());
        let is_completion = Completion::is_one(event);
        match *admission {
            _ if event.kind == EventKind::AccessGranted => {
                *admission = Some(row);
                self.open.insert(row, call);
            }
            Some(admitted) if is_completion && self.open.remove(&admitted).is_some() => {
                self.paired.push((admitted, row))
            }
            None if is_completion => self.continued.extend([(row, call)]),
            _ => self.others.push(row),
        }
        (Some(position), admission.filter(|_| is_completion))
    }

    /// Appends the large columns to `chunks`.
    fn finish(self, chunks: &mut Vec<Vec<u8>>) -> Directory {
        let (mut order, completions): (Vec<usize>, Vec<usize>) = self.paired.iter().copied().unzip();
        order.extend(self.open.keys().chain(self.continued.keys()).chain(&self.others).chain(&completions));
        let mut columns = Vec::new();
        for (field, column) in Field::ALL.iter().zip(&self.columns) {
            let bytes = self.encode(*field, column, &order).encode_to_vec();
            if bytes.len() <= INLINE_BYTES_MAX {
                columns.push(ColumnEntry { inline: bytes.into(), chunk: None });
            } else {
                columns.push(ColumnEntry { inline: Bytes::new(), chunk: Some(narrow(chunks.len())) });
                chunks.push(bytes);
            }
        }
        Directory {
            paired: narrow(self.paired.len()),
            open: pack(self.open.values()),
            continued: pack(self.continued.values()),
            others: narrow(self.others.len()),
            findings: narrow(self.findings),
            columns,
        }
    }

    fn encode(&self, field: Field, column: &VectorBuilder, order: &[usize]) -> StoredColumn {
        let numbers: Vec<i128> = if field == Field::FindingEvent && self.findings > 0 {
            let moved: BTreeMap<i128, i128> = order.iter().map(|row| *row as i128).zip(0..).collect();
            column.numbers.iter().map(|row| moved.get(row).copied().unwrap_or(NULL)).collect()
        } else if field.is_of_findings() {
            column.numbers.clone()
        } else {
            order.iter().map(|row| column.numbers.get(*row).copied().unwrap_or(NULL)).collect()
        };
        let dictionary = column.dictionary();
        let ids = if field == Field::Call { Some(pack(self.calls.keys())) } else { as_ids(&dictionary) };
        let dictionary = if ids.is_some() { Dictionary::default() } else { dictionary };
        StoredColumn { vector: Vector::encode(&numbers, dictionary), ids: ids.unwrap_or_default() }
    }
}

fn as_ids(dictionary: &Dictionary) -> Option<Bytes> {
    let ids: Vec<CallId> =
        dictionary.texts().ok()?.into_iter().map(CallId::parse_hex).collect::<Option<_>>()?;
    Some(pack(ids.iter()))
}
