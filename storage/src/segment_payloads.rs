//! Reads all events of a closed segment, for those who derive data from them and need no hashes.

use only1mcp_domain::ids::AuditIndex;

use crate::compression::FRAME_BYTES;
use crate::error::StorageError;
use crate::open_file::OpenFile;
use crate::segment_format::{FIRST_RECORD, HEADER_BYTES, SegmentName, corrupt};
use crate::segment_read::{Records, check_name, checked_header};
use crate::segments::{SegmentCopy, Segments, missing_segment};

/// Decompresses each frame once, and bypasses the cache that serves searches.
pub struct PayloadReader {
    name: SegmentName,
    file: Box<dyn OpenFile>,
    records: Records,
    next: AuditIndex,
}

impl PayloadReader {
    /// Errors: `Corrupt`, `Version`, `Io`; `Refused` when the segment does not exist.
    pub fn open(files: &dyn Segments, name: &SegmentName) -> Result<Self, StorageError> {
        let file = files.open_file(&name.address)?.ok_or_else(|| missing_segment(&name.address))?;
        let header = checked_header(&name.address, &file.read(0, HEADER_BYTES)?, file.size())?;
        check_name(&header, name)?;
        let records =
            Records::new(name.address, SegmentCopy::Whole, FIRST_RECORD..header.records_end(), FRAME_BYTES);
        Ok(Self { name: *name, file, records, next: name.first })
    }

    /// Returns the next event's canonical bytes, or the mark of its dropped payload; `None` after the last event.
    /// Errors: `Corrupt`, `Io`.
    pub fn next_payload(&mut self) -> Result<Option<(AuditIndex, &[u8])>, StorageError> {
        let (index, file) = (self.next, &self.file);
        if index > self.name.last {
            return Ok(None);
        }
        let record = self.records.next_from(&|offset, _| file.read_payloads(offset))?;
        let Some(record) = record.filter(|record| record.index == index) else {
            return Err(corrupt(&self.name.address, format!("event {index} is missing")));
        };
        self.next = AuditIndex(index.0.saturating_add(1));
        Ok(Some((index, record.bytes)))
    }
}
