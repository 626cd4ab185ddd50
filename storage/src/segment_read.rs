//! Reads events from one closed segment on any [`Segments`] store.

use std::ops::Range;

use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::ids::{AuditIndex, Digest};

use crate::compression::FRAME_BYTES;
use crate::error::StorageError;
use crate::segment_format::{
    FIRST_RECORD, HEADER_BYTES, Header, RECORD_HEAD_BYTES, Record, SegmentName, TABLE_ENTRY_BYTES, corrupt,
};
use crate::segments::{SegmentCopy, Segments, len64};

/// Returns bytes of a segment from an offset, preferably as many as asked for.
type ReadAt<'a> = &'a dyn Fn(u64, usize) -> Result<Vec<u8>, StorageError>;

/// Reads a segment's records in order.
pub(crate) struct Records {
    address: Digest,
    copy: SegmentCopy,
    /// The offset of the next byte to read.
    offset: u64,
    end: u64,
    /// The number of bytes that are read at once.
    step_bytes: usize,
    buffer: Vec<u8>,
    taken: usize,
}

impl Records {
    pub fn new(address: Digest, copy: SegmentCopy, range: Range<u64>, step_bytes: usize) -> Self {
        Self { address, copy, offset: range.start, end: range.end, step_bytes, buffer: Vec::new(), taken: 0 }
    }

    /// Returns the offset of the next record.
    pub fn position(&self) -> u64 {
        let unread = self.buffer.len().saturating_sub(self.taken);
        self.offset.saturating_sub(u64::try_from(unread).unwrap_or(u64::MAX))
    }

    /// Reads until at least `wanted` unread bytes are in the buffer.
    fn fill(&mut self, read_at: ReadAt<'_>, wanted: usize) -> Result<(), StorageError> {
        while self.buffer.len().saturating_sub(self.taken) < wanted {
            self.buffer.drain(..self.taken);
            self.taken = 0;
            let left = usize::try_from(self.end.saturating_sub(self.offset)).unwrap_or(usize::MAX);
            let length = left.min(self.step_bytes.max(wanted));
            let read = read_at(self.offset, length)?;
            if read.is_empty() {
                return Err(corrupt(&self.address, "a record is truncated"));
            }
            self.offset = self.offset.saturating_add(len64(&read));
            if self.buffer.is_empty() {
                self.buffer = read;
            } else {
                self.buffer.extend_from_slice(&read);
            }
        }
        Ok(())
    }

    /// Returns the next record; `None` at the end.
    pub fn next(&mut self, files: &dyn Segments) -> Result<Option<Record<'_>>, StorageError> {
        let (address, copy) = (self.address, self.copy);
        self.next_from(&|offset, length| files.read(&address, copy, offset, length))
    }

    pub fn next_from(&mut self, read_at: ReadAt<'_>) -> Result<Option<Record<'_>>, StorageError> {
        let at = self.position();
        if at >= self.end {
            return Ok(None);
        }
        let address = self.address;
        let damaged = || corrupt(&address, format!("the record at {at} does not match its checksum"));
        self.fill(read_at, RECORD_HEAD_BYTES)?;
        let length = self.buffer.get(self.taken..).and_then(Record::length).ok_or_else(damaged)?;
        self.fill(read_at, length)?;
        let record = self.buffer.get(self.taken..).and_then(Record::parse).ok_or_else(damaged)?;
        self.taken = self.taken.saturating_add(length);
        Ok(Some(record))
    }
}

pub(crate) fn read_header(
    files: &dyn Segments,
    address: &Digest,
    copy: SegmentCopy,
) -> Result<Header, StorageError> {
    let size = files.size(address, copy)?.unwrap_or(0);
    checked_header(address, &files.read(address, copy, 0, HEADER_BYTES)?, size)
}

/// Parses the header of a file that has `size` bytes.
pub(crate) fn checked_header(address: &Digest, bytes: &[u8], size: u64) -> Result<Header, StorageError> {
    let header = Header::decode(address, bytes)?;
    if header.address != *address {
        return Err(corrupt(address, "its header has another address"));
    }
    if size != header.file_bytes() {
        return Err(corrupt(address, format!("its file has {size} bytes")));
    }
    Ok(header)
}

pub(crate) fn check_name(header: &Header, name: &SegmentName) -> Result<(), StorageError> {
    if AuditIndex(header.first) == name.first
        && header.last() == name.last
        && header.file_bytes() == name.bytes
    {
        return Ok(());
    }
    Err(corrupt(&name.address, "its header does not fit its name"))
}

/// Whether the whole copy exists, judged by its header and size only.
pub fn segment_exists(files: &dyn Segments, name: &SegmentName) -> bool {
    let found = read_header(files, &name.address, SegmentCopy::Whole);
    found.and_then(|header| check_name(&header, name)).is_ok()
}

/// Returns the first and last event of the whole copy, from its header; `None` where no valid copy exists.
pub fn segment_range(files: &dyn Segments, address: &Digest) -> Option<(AuditIndex, AuditIndex)> {
    let header = read_header(files, address, SegmentCopy::Whole).ok()?;
    Some((AuditIndex(header.first), header.last()))
}

/// Returns at most `limit` events from `from` on. Each one's checksum and index are checked.
/// Errors: `Corrupt`, `Version`, `Io`; `Refused` when the segment does not exist or does not contain `from`.
pub fn read_segment(
    files: &dyn Segments,
    name: &SegmentName,
    from: AuditIndex,
    limit: usize,
) -> Result<Vec<ChainedEvent>, StorageError> {
    if !name.holds(from) {
        let detail = format!("event {from} is not in {} to {}", name.first, name.last);
        return Err(StorageError::Refused { operation: "read segment", detail });
    }
    let header = read_header(files, &name.address, SegmentCopy::Whole)?;
    check_name(&header, name)?;
    let skipped = from.0.saturating_sub(name.first.0);
    let left = usize::try_from(name.last.0.saturating_sub(from.0).saturating_add(1)).unwrap_or(usize::MAX);
    let count = left.min(limit);
    // One more entry than events is read, which is where the last event ends. The last record of all ends where the
    // table begins.
    let entries = count.saturating_add(1).min(left);
    let at = header.records_end().saturating_add(skipped.saturating_mul(TABLE_ENTRY_BYTES));
    let table = files.read(&name.address, SegmentCopy::Whole, at, entries.saturating_mul(8))?;
    let (entries_read, _) = table.as_chunks::<8>();
    let begin = entries_read.first().map(|entry| u64::from_le_bytes(*entry));
    let begin = begin.ok_or_else(|| corrupt(&name.address, "its table is truncated"))?;
    let end = entries_read.get(count).map_or(header.records_end(), |entry| u64::from_le_bytes(*entry));
    if begin < FIRST_RECORD || begin >= end || end > header.records_end() {
        return Err(corrupt(&name.address, "its table does not match its records"));
    }
    let mut records = Records::new(name.address, SegmentCopy::Whole, begin..end, FRAME_BYTES);
    let mut out = Vec::with_capacity(count.min(1_024));
    while out.len() < count {
        let Some(record) = records.next(files)? else { break };
        if record.index.0 != from.0.saturating_add(u64::try_from(out.len()).unwrap_or(u64::MAX)) {
            return Err(corrupt(&name.address, format!("event {} is out of order", record.index)));
        }
        out.push(record.to_event());
    }
    if out.len() < count {
        return Err(corrupt(&name.address, "its table does not match its records"));
    }
    Ok(out)
}
