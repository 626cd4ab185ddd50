//! Reads a column file. A column is read when it is first needed, which blocks.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use only1mcp_cluster::ChunkedFile;
use only1mcp_domain::ids::{AuditIndex, CallId};
use only1mcp_domain::model::Rewinds;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{erasable, hex};
use only1mcp_index::Span;
use prost::Message;

use super::field::Field;
use super::format::{Directory, Head, StoredColumn};
use crate::{Dictionary, Malformed, Vector};

const ID_BYTES: usize = size_of::<CallId>();

/// The columns of a range of events.
#[derive(Clone)]
pub struct TrailColumns {
    file: Arc<dyn ChunkedFile>,
    head: Arc<Head>,
}

/// The columns of one tenant's events. `format.rs` describes the order of their rows.
pub struct TenantColumns {
    file: Arc<dyn ChunkedFile>,
    directory: Directory,
    loaded: Vec<OnceLock<Result<StoredColumn, Malformed>>>,
}

fn read(file: &dyn ChunkedFile, chunk: u32) -> Result<Bytes, Malformed> {
    file.read(chunk as usize).map(Bytes::from).map_err(|_| Malformed)
}

fn decode<M: Message + Default>(bytes: Bytes) -> Result<M, Malformed> {
    M::decode(bytes).map_err(|_| Malformed)
}

fn ids(packed: &[u8]) -> impl Iterator<Item = CallId> {
    packed.as_chunks().0.iter().copied().map(CallId)
}

impl TrailColumns {
    pub fn open(file: Arc<dyn ChunkedFile>) -> Result<Self, Malformed> {
        Ok(Self { head: Arc::new(decode(read(&*file, 0)?)?), file })
    }

    pub fn span(&self) -> Span {
        Span { from: self.head.first, to: self.head.last }
    }

    /// Whether an event has no row because its bytes cannot be decoded.
    pub fn has_undecodable(&self) -> bool {
        self.head.has_undecodable
    }

    /// Whether retention has dropped a payload that may have been an admission.
    pub fn has_dropped_admissions(&self) -> bool {
        self.head.has_dropped_admissions
    }

    pub fn tenants(&self) -> impl Iterator<Item = &str> {
        self.head.tenants.iter().map(|entry| entry.tenant.as_str())
    }

    /// Returns `None` if the tenant has no events here.
    pub fn tenant(&self, tenant: &str) -> Result<Option<TenantColumns>, Malformed> {
        let Some(entry) = self.head.tenants.iter().find(|entry| entry.tenant == tenant) else {
            return Ok(None);
        };
        let chunk = read(&*self.file, entry.chunk)?;
        let bytes = chunk.get(entry.start as usize..entry.end as usize).ok_or(Malformed)?;
        let loaded = Field::ALL.iter().map(|_| OnceLock::new()).collect();
        Ok(Some(TenantColumns {
            file: self.file.clone(),
            directory: decode(chunk.slice_ref(bytes))?,
            loaded,
        }))
    }

    /// Returns a lower and an upper bound of the corrected times.
    pub(super) fn times_ms(&self, rewinds: &Rewinds) -> Option<(u64, u64)> {
        let Head { first, last, oldest_ms, newest_ms, .. } = *self.head;
        Some((corrected(rewinds, first, oldest_ms?), corrected(rewinds, last, newest_ms)))
    }

    /// Whether a rewind may change one of the recorded times.
    pub(super) fn is_rewound(&self, rewinds: &Rewinds) -> bool {
        corrected(rewinds, self.head.first, self.head.newest_ms) != self.head.newest_ms
    }
}

fn corrected(rewinds: &Rewinds, index: u64, at_ms: u64) -> u64 {
    rewinds.corrected(AuditIndex(index), TimestampMs(at_ms)).0
}

impl TenantColumns {
    /// Returns the number of events.
    pub fn count(&self) -> usize {
        self.completions().end
    }

    pub(super) fn open(&self) -> Range<usize> {
        let start = self.directory.paired as usize;
        start..start + self.directory.open.len() / ID_BYTES
    }

    /// Returns the rows of completions whose admission is not here. They have their own actor and item.
    pub fn continued(&self) -> Range<usize> {
        let start = self.open().end;
        start..start + self.directory.continued.len() / ID_BYTES
    }

    pub fn others(&self) -> Range<usize> {
        let start = self.continued().end;
        start..start + self.directory.others as usize
    }

    /// Returns the rows of completions that have the actor, agent and resource of their admission.
    pub fn completions(&self) -> Range<usize> {
        let start = self.others().end;
        start..start + self.directory.paired as usize
    }

    /// Returns the call of an open or a continued row.
    pub(super) fn call_at(&self, row: usize) -> Result<CallId, Malformed> {
        let (packed, start) = match self.continued() {
            rows if rows.contains(&row) => (&self.directory.continued, rows.start),
            _ => (&self.directory.open, self.open().start),
        };
        row.checked_sub(start)
            .and_then(|at| packed.as_chunks().0.get(at).copied())
            .map(CallId)
            .ok_or(Malformed)
    }

    /// Returns the call of each admission.
    pub(super) fn admitted_calls(&self) -> Result<Vec<Option<CallId>>, Malformed> {
        let (stored, rows) = (self.stored(Field::Call)?, self.open().end);
        let id = |number: Option<i128>| stored.ids.as_chunks().0.get(usize::try_from(number?).ok()?).copied();
        stored.vector.slice(0..rows)?.map(rows, |number| id(number).map(CallId))
    }

    /// Returns the audit index of each row.
    pub fn indexes(&self) -> Result<Vec<u64>, Malformed> {
        self.numbers(Field::Index, self.count())
    }

    /// Returns the row of each finding's event.
    pub(super) fn finding_events(&self) -> Result<Vec<usize>, Malformed> {
        self.numbers(Field::FindingEvent, self.directory.findings as usize)
    }

    /// Returns for each row whether its event has findings.
    pub fn with_findings(&self) -> Result<Vec<bool>, Malformed> {
        let mut rows = vec![false; self.count()];
        for row in self.finding_events()? {
            *rows.get_mut(row).ok_or(Malformed)? = true;
        }
        Ok(rows)
    }

    /// Returns for each row whether `test` accepts its text as stored. It runs once per distinct text; NULL is empty.
    pub fn matches(&self, field: Field, test: &mut dyn FnMut(&str) -> bool) -> Result<Vec<bool>, Malformed> {
        let (vector, of_null) = (self.vector(field)?, test(""));
        let of_texts: Vec<bool> = vector.dictionary.texts()?.into_iter().map(test).collect();
        let of_number =
            |number: i128| usize::try_from(number).is_ok_and(|at| of_texts.get(at) == Some(&true));
        vector.map(self.count(), |number| number.map_or(of_null, of_number))
    }

    /// Returns for each row whether its text may be `text`. Any ciphertext may.
    pub fn equals(&self, field: Field, text: &str) -> Result<Vec<bool>, Malformed> {
        let stored = self.stored(field)?;
        if stored.ids.is_empty() || text.is_empty() {
            return self
                .matches(field, &mut |own| own == text || (field.is_erasable() && erasable::is_in(own)));
        }
        match CallId::parse_hex(text).and_then(|wanted| ids(&stored.ids).position(|id| id == wanted)) {
            Some(position) => stored.vector.map(self.count(), |number| number == Some(position as i128)),
            None => Ok(vec![false; self.count()]),
        }
    }

    /// Replaces the recorded times by the corrected ones.
    pub(super) fn correct_times(&mut self, rewinds: &Rewinds) -> Result<(), Malformed> {
        let recorded = self.indexes()?.into_iter().zip(self.numbers::<u64>(Field::Time, self.count())?);
        let times: Vec<i128> =
            recorded.map(|(index, at_ms)| corrected(rewinds, index, at_ms).into()).collect();
        let column =
            StoredColumn { vector: Vector::encode(&times, Dictionary::default()), ids: Bytes::new() };
        *self.loaded.get_mut(Field::Time as usize).ok_or(Malformed)? = OnceLock::from(Ok(column));
        Ok(())
    }

    pub(super) fn vector(&self, field: Field) -> Result<Vector, Malformed> {
        let StoredColumn { mut vector, ids } = self.stored(field)?.clone();
        if !ids.is_empty() {
            let text = hex::encode(&ids);
            let starts = (0..text.len()).step_by(2 * ID_BYTES);
            vector.dictionary = starts.filter_map(|start| text.get(start..start + 2 * ID_BYTES)).collect();
        }
        Ok(vector)
    }

    /// Reads a column that has no NULL.
    fn numbers<T: TryFrom<i128> + Clone>(&self, field: Field, rows: usize) -> Result<Vec<T>, Malformed> {
        let numbers = self.stored(field)?.vector.map(rows, |number| T::try_from(number?).ok())?;
        numbers.into_iter().collect::<Option<_>>().ok_or(Malformed)
    }

    fn stored(&self, field: Field) -> Result<&StoredColumn, Malformed> {
        let entry = self.directory.columns.get(field as usize).ok_or(Malformed)?;
        let load = || {
            decode(entry.chunk.map_or_else(|| Ok(entry.inline.clone()), |chunk| read(&*self.file, chunk))?)
        };
        self.loaded.get(field as usize).ok_or(Malformed)?.get_or_init(load).as_ref().map_err(|_| Malformed)
    }
}
