//! The log in memory: its state, where its entries are, and the bytes that are not written yet. It does no I/O.

use std::collections::VecDeque;
use std::ops::Range;

use super::record::{GroupMark, Record};
use crate::error::StorageError;
use crate::log_content::{Change, Content, Positioned, check_follows};
use crate::raft_log::{LogPosition, LogRecord};

/// Room for the records of one call and their checkpoint.
const WRITE_BYTES: usize = 2 << 10;

/// Where an entry's record is.
#[derive(Clone, Debug)]
pub(super) struct Location {
    pub position: LogPosition,
    /// Offsets in the log.
    pub bytes: Range<u64>,
}

impl Positioned for Location {
    fn position(&self) -> LogPosition {
        self.position
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct LogFile {
    pub start: u64,
    /// The last entry when the file was begun.
    pub after: Option<LogPosition>,
}

/// Bytes to append to the file that begins at `file`.
pub(super) struct Write {
    pub file: u64,
    pub bytes: Vec<u8>,
}

#[derive(Default)]
pub(super) struct Buffer {
    pub content: Content<Location>,
    /// Oldest first. The newest may not exist yet.
    pub files: VecDeque<LogFile>,
    /// The offset at which the log ends, with what is not written.
    pub end: u64,
    /// The mark of the latest group.
    pub mark: Option<GroupMark>,
    /// The size at which a file takes no more records.
    pub file_bytes: u64,
    writes: Vec<Write>,
}

impl Buffer {
    /// Errors: `Refused`, and nothing has changed.
    pub fn append(&mut self, records: Vec<LogRecord>) -> Result<(), StorageError> {
        check_follows(self.content.state.last, records.iter().map(|record| record.position))?;
        for record in records {
            self.begin_file_if_full();
            let position = record.position;
            let bytes = self.encode(&Record::Change(Change::Append(record)));
            self.content.apply(&Change::Append(Location { position, bytes }))?;
        }
        Ok(())
    }

    /// Makes any change but an append.
    /// Errors: `Refused`, and the content has not changed.
    pub fn change(&mut self, change: &Change<Location>) -> Result<(), StorageError> {
        self.begin_file_if_full();
        let before = self.content.state;
        self.content.apply(change)?;
        let stored = match *change {
            _ if self.content.state == before => return Ok(()),
            Change::Vote(vote) => Change::Vote(vote),
            Change::TruncateAfter(_) => Change::TruncateAfter(self.content.state.last),
            Change::Purge(upto) => Change::Purge(upto),
            // The next checkpoint holds the committed position.
            Change::Committed(_) | Change::Append(_) => return Ok(()),
        };
        self.encode(&Record::Change(stored));
        Ok(())
    }

    /// Ends the group that began at the offset `began`, and returns its bytes.
    pub fn end_group(&mut self, began: u64) -> Vec<Write> {
        self.begin_file_if_full();
        self.mark = Some(GroupMark(began));
        self.encode(&Record::Checkpoint(self.content.state, self.mark));
        std::mem::take(&mut self.writes)
    }

    /// Returns the starts of the oldest files, as far as all their entries are purged.
    pub fn purged_files(&self) -> impl Iterator<Item = u64> {
        let purged = self.content.state.purged;
        let with_next = self.files.iter().zip(self.files.iter().skip(1));
        with_next
            .take_while(move |(_, next)| purged.is_some() && next.after <= purged)
            .map(|(file, _)| file.start)
    }

    /// Returns the start of the file that holds `offset`.
    pub fn file_of(&self, offset: u64) -> u64 {
        let at = self.files.partition_point(|file| file.start <= offset).saturating_sub(1);
        self.files.get(at).map_or(0, |file| file.start)
    }

    fn begin_file_if_full(&mut self) {
        if self.files.back().is_none_or(|file| self.end - file.start >= self.file_bytes) {
            self.files.push_back(LogFile { start: self.end, after: self.content.state.last });
            self.encode(&Record::Checkpoint(self.content.state, self.mark));
        }
    }

    fn encode(&mut self, record: &Record) -> Range<u64> {
        let (start, file) = (self.end, self.files.back().map_or(0, |file| file.start));
        let open = self.writes.pop_if(|write| write.file == file);
        let mut write = open.unwrap_or_else(|| Write { file, bytes: Vec::with_capacity(WRITE_BYTES) });
        let before = write.bytes.len();
        record.encode(&mut write.bytes);
        self.end += (write.bytes.len() - before) as u64;
        self.writes.push(write);
        start..self.end
    }
}
