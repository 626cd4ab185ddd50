//! Checks one closed segment on any [`Segments`] store. Checking goes in steps, so that other work on the same thread
//! can run in between.

use only1mcp_domain::audit::{ChainHead, Expired, Verifier, event_digest};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::limits::SEGMENT_EVENTS_MAX;

use crate::error::StorageError;
use crate::segment_format::{
    AddressHasher, FIRST_RECORD, HEADER_BYTES, Header, INNER_HEAD_BYTES, SegmentName, corrupt, encode_table,
    parse_inner_head,
};
use crate::segment_read::{Records, check_name, read_header};
use crate::segments::{SegmentCopy, Segments};

/// The approximate number of bytes that one step checks.
const STEP_BYTES: usize = 256 << 10;

/// Checks that the event is the next of the chain and matches its digest. Where the payload was dropped, only the
/// event's place in the chain can be checked. Returns whether that is so.
pub(crate) fn check_event(
    verifier: &mut Verifier,
    (head, digest): (ChainHead, Digest),
    bytes: &[u8],
    marks: bool,
) -> Result<bool, String> {
    let mark = marks && Expired::parse(bytes).is_some();
    if !mark && event_digest(bytes) != digest {
        return Err(format!("event {} does not match its digest", head.index));
    }
    verifier.push_without_content(head.index, digest, head.hash).map_err(|error| error.to_string())?;
    Ok(mark)
}

/// Checks every byte of a segment against its name and the chain before it.
pub struct SegmentCheck {
    address: Digest,
    copy: SegmentCopy,
    expected: Option<(SegmentName, Digest)>,
    reading: Option<Reading>,
}

struct Reading {
    header: Header,
    records: Records,
    hasher: AddressHasher,
    verifier: Verifier,
    offsets: Vec<u64>,
    mark: bool,
}

impl SegmentCheck {
    /// Checks a copy against its name. `before` is the chain's hash before the segment's first event.
    pub fn of(name: SegmentName, before: Digest, copy: SegmentCopy) -> Self {
        Self { address: name.address, copy, expected: Some((name, before)), reading: None }
    }

    /// Checks a whole copy of which only the address is known.
    pub fn of_file(address: Digest) -> Self {
        Self { address, copy: SegmentCopy::Whole, expected: None, reading: None }
    }

    /// Checks the next bytes. Returns the segment's name once all of it has been checked.
    /// Errors: `Corrupt`, `Version`, `Io`; `Refused` when the copy does not exist.
    pub fn step(&mut self, files: &dyn Segments) -> Result<Option<SegmentName>, StorageError> {
        match self.reading.take() {
            None => {
                self.reading = Some(self.begin(files)?);
                Ok(None)
            }
            Some(mut reading) => {
                let until = reading.records.position().saturating_add(STEP_BYTES as u64);
                while reading.records.position() < until {
                    let at = reading.records.position();
                    let Some(record) = reading.records.next(files)? else {
                        return self.end(files, reading).map(Some);
                    };
                    let (link, marks) = ((record.head(), record.digest), reading.header.expired);
                    reading.mark |= check_event(&mut reading.verifier, link, record.bytes, marks)
                        .map_err(|detail| corrupt(&self.address, detail))?;
                    reading.hasher.update(record.stored);
                    reading.offsets.push(at);
                    if reading.offsets.len() > SEGMENT_EVENTS_MAX {
                        return Err(corrupt(&self.address, "it holds more events than its header says"));
                    }
                }
                self.reading = Some(reading);
                Ok(None)
            }
        }
    }

    /// Runs all steps.
    pub fn run(mut self, files: &dyn Segments) -> Result<SegmentName, StorageError> {
        loop {
            if let Some(name) = self.step(files)? {
                return Ok(name);
            }
        }
    }

    fn begin(&self, files: &dyn Segments) -> Result<Reading, StorageError> {
        let header = read_header(files, &self.address, self.copy)?;
        let head = files.read(&self.address, self.copy, HEADER_BYTES as u64, INNER_HEAD_BYTES)?;
        let inner = parse_inner_head(&head);
        let (first, events, before) = inner.ok_or_else(|| corrupt(&self.address, "it is truncated"))?;
        if (first, events) != (header.first, header.events) {
            return Err(corrupt(&self.address, "its header does not fit its content"));
        }
        if let Some((name, expected)) = &self.expected {
            check_name(&header, name)?;
            if *expected != before {
                return Err(corrupt(&self.address, "it does not follow the chain before it"));
            }
        }
        let hasher = AddressHasher::new(&head);
        let head = ChainHead { index: AuditIndex(first.saturating_sub(1)), hash: before };
        Ok(Reading {
            records: Records::new(self.address, self.copy, FIRST_RECORD..header.records_end(), STEP_BYTES),
            header,
            hasher,
            verifier: Verifier::after(head),
            offsets: Vec::new(),
            mark: false,
        })
    }

    fn end(&self, files: &dyn Segments, reading: Reading) -> Result<SegmentName, StorageError> {
        let Reading { header, hasher, verifier, offsets, mark, .. } = reading;
        let failed = |detail: &str| Err(corrupt(&self.address, detail));
        let head = verifier.head();
        if head.index != header.last() {
            return failed("it holds fewer events than its header says");
        }
        if mark != header.expired {
            return failed("its version does not fit its content");
        }
        if hasher.finish() != self.address {
            return failed("its content does not hash to its name");
        }
        let table = encode_table(&offsets);
        if files.read(&self.address, self.copy, header.records_end(), table.len())? != table {
            return failed("its table does not match its records");
        }
        let found = SegmentName {
            first: AuditIndex(header.first),
            last: head.index,
            address: self.address,
            bytes: header.file_bytes(),
            hash: head.hash,
        };
        match &self.expected {
            Some((name, _)) if *name != found => failed("its content does not fit its name"),
            _ => Ok(found),
        }
    }
}
