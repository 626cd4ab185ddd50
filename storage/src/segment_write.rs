//! Writes one closed segment to any [`Segments`] store. Only its table and one frame are held in memory.

use only1mcp_domain::audit::{ChainHead, ChainedEvent, Verifier};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::limits::SEGMENT_EVENTS_MAX;

use crate::compression::{FRAME_BYTES, SMALL_FRAME_BYTES};
use crate::error::StorageError;
use crate::segment_check::check_event;
use crate::segment_format::{
    AddressHasher, FIRST_RECORD, HEADER_BYTES, Header, RECORD_BYTES_MAX, SegmentName, corrupt, encode_record,
    encode_table, inner_head,
};
use crate::segments::{SegmentCopy, Segments, len64};

/// The first pass over the events of a segment, which computes its name. The second pass, [`SegmentWriter`], writes
/// them.
pub struct SegmentDraft {
    first: AuditIndex,
    events: u32,
    before: Digest,
    verifier: Verifier,
    hasher: AddressHasher,
    offsets: Vec<u64>,
    end: u64,
    /// A buffer for one record.
    record: Vec<u8>,
    /// `None`: marks for dropped payloads are not allowed. Otherwise whether there is one.
    marks: Option<bool>,
}

impl SegmentDraft {
    /// Begins a segment of the `events` events after `head`.
    /// Errors: `TooLarge`.
    pub fn after(head: ChainHead, events: usize) -> Result<Self, StorageError> {
        let too_large = StorageError::TooLarge { what: "segment", max: SEGMENT_EVENTS_MAX };
        if events == 0 || events > SEGMENT_EVENTS_MAX {
            return Err(too_large);
        }
        let Ok(count) = u32::try_from(events) else { return Err(too_large) };
        let first = AuditIndex(head.index.0.saturating_add(1));
        let hasher = AddressHasher::new(&inner_head(first.0, count, head.hash));
        Ok(Self {
            first,
            events: count,
            before: head.hash,
            verifier: Verifier::after(head),
            hasher,
            offsets: Vec::with_capacity(events),
            end: FIRST_RECORD,
            record: Vec::new(),
            marks: None,
        })
    }

    /// Allows marks in place of dropped payloads, for a segment that is written again.
    pub fn rewritten(self) -> Self {
        Self { marks: Some(false), ..self }
    }

    /// Adds the next event.
    /// Errors: `Refused` when the event is not the next of the chain.
    pub fn add(&mut self, event: &ChainedEvent) -> Result<(), StorageError> {
        let head = ChainHead { index: event.index, hash: event.hash };
        let mark = check_event(&mut self.verifier, (head, event.digest), &event.bytes, self.marks.is_some())
            .map_err(|detail| StorageError::Refused { operation: "seal segment", detail })?;
        self.marks = self.marks.map(|found| found || mark);
        self.push(event)
    }

    /// Adds the next event, whose hashes this process computed itself and which has not left its memory since.
    /// Errors: `Refused` when the event has another index than the next.
    pub fn add_own(&mut self, event: &ChainedEvent) -> Result<(), StorageError> {
        if event.index.0 != self.verifier.head().index.0.saturating_add(1) {
            return self.add(event);
        }
        self.verifier = Verifier::after(ChainHead { index: event.index, hash: event.hash });
        self.push(event)
    }

    fn push(&mut self, event: &ChainedEvent) -> Result<(), StorageError> {
        self.record.clear();
        encode_record(event, &mut self.record)?;
        self.hasher.update(&self.record);
        self.offsets.push(self.end);
        self.end = self.end.saturating_add(len64(&self.record));
        Ok(())
    }

    /// Computes the segment's name.
    /// Errors: `Refused` when fewer or more events were added than announced.
    pub fn finish(self) -> Result<SegmentPlan, StorageError> {
        let added = u32::try_from(self.offsets.len()).unwrap_or(u32::MAX);
        if added != self.events {
            let detail = format!("{added} events instead of {}", self.events);
            return Err(StorageError::Refused { operation: "seal segment", detail });
        }
        let header = Header {
            first: self.first.0,
            events: self.events,
            inner_bytes: self.end.saturating_sub(HEADER_BYTES as u64),
            address: self.hasher.finish(),
            expired: self.marks == Some(true),
        };
        let head = self.verifier.head();
        let name = SegmentName {
            first: self.first,
            last: head.index,
            address: header.address,
            bytes: header.file_bytes(),
            hash: head.hash,
        };
        Ok(SegmentPlan { name, before: self.before, header, offsets: self.offsets })
    }
}

/// A segment's name and layout, computed before it is written.
pub struct SegmentPlan {
    pub name: SegmentName,
    before: Digest,
    header: Header,
    offsets: Vec<u64>,
}

/// The second pass over the events of a segment, which writes them to a part.
pub struct SegmentWriter<'a> {
    files: &'a dyn Segments,
    plan: SegmentPlan,
    buffer: Vec<u8>,
    written: u64,
    /// The length and checksum of each step.
    steps: Vec<(usize, u32)>,
}

impl<'a> SegmentWriter<'a> {
    /// Begins a new part. An existing one is removed.
    pub fn begin(files: &'a dyn Segments, plan: SegmentPlan) -> Result<Self, StorageError> {
        files.remove(&plan.name.address, SegmentCopy::Part)?;
        let mut buffer = plan.header.encode();
        // Growing past a frame would copy the buffer and double it.
        let file_bytes = usize::try_from(plan.name.bytes).unwrap_or(usize::MAX);
        buffer.reserve_exact(file_bytes.min(FRAME_BYTES + RECORD_BYTES_MAX));
        buffer.extend_from_slice(&inner_head(plan.header.first, plan.header.events, plan.before));
        Ok(Self { files, plan, buffer, written: 0, steps: Vec::new() })
    }

    pub fn add(&mut self, event: &ChainedEvent) -> Result<(), StorageError> {
        let before = self.buffer.len();
        encode_record(event, &mut self.buffer)?;
        // The record that does not fit begins the next step, so that compressed frames hold whole records.
        if self.buffer.len() > FRAME_BYTES { self.flush(before) } else { Ok(()) }
    }

    /// Writes the first `length` bytes of the buffer.
    fn flush(&mut self, length: usize) -> Result<(), StorageError> {
        let step = self.buffer.get(..length).unwrap_or_default();
        self.files.append(&self.plan.name.address, self.written, step)?;
        self.written = self.written.saturating_add(len64(step));
        self.steps.push((length, crc32fast::hash(step)));
        self.buffer.drain(..length);
        Ok(())
    }

    /// Makes the part a whole segment, durably, and reads it back. That shows that the file holds what was added; whether
    /// that is what the first pass saw, `SegmentCheck` shows. INVARIANT: P6
    /// Errors: `Corrupt` if the file holds anything else. It is removed then.
    pub fn finish(mut self) -> Result<SegmentName, StorageError> {
        let address = self.plan.name.address;
        // Every read needs the table, so it does not share a frame with many records.
        if self.buffer.len() > SMALL_FRAME_BYTES {
            self.flush(self.buffer.len())?;
        }
        self.buffer.extend_from_slice(&encode_table(&self.plan.offsets));
        self.flush(self.buffer.len())?;
        self.files.finish(&address)?;
        let read_back = self.steps.iter().try_fold(0, |at: u64, (length, crc)| {
            let read = self.files.read(&address, SegmentCopy::Whole, at, *length)?;
            let same = (read.len(), crc32fast::hash(&read)) == (*length, *crc);
            if same {
                Ok(at.saturating_add(len64(&read)))
            } else {
                Err(corrupt(&address, "it is not what was written"))
            }
        });
        if read_back.is_err() {
            self.files.remove(&address, SegmentCopy::Whole)?;
        }
        read_back.map(|_| self.plan.name)
    }
}
