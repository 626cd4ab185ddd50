//! Verifies an exported file. Finds edits, deletions, insertions, reordering, truncation, forks, and text that does not
//! match the bytes beside it.

use std::io::{BufRead, Seek};

use only1mcp_domain::hash::Sha3;

use super::checks::{Checks, Progress};
use super::error::{DELETED, ExportError, INSERTED, MOVED};
use super::format::{Header, Trailer};
use super::item::{Item, Record};
use super::read::{ExportReadError, Position, Reader, last_line};
use super::report::{Report, VerifyOptions};

/// Reads and verifies the whole file.
/// Errors: the first fault found, in the order in which `raft/proofs/FORMAT.md` lists the checks.
pub fn verify<R: BufRead + Seek>(input: R, asked: &VerifyOptions) -> Result<Report, ExportError> {
    Verification::open(input, asked)?.finish()
}

/// Any input. A verification is not generic over it, so that the work per event is compiled with this crate.
trait Input: BufRead + Seek {}

impl<R: BufRead + Seek> Input for R {}

/// A verification that advances in steps. Between them it can be saved, for another process to continue.
pub struct Verification<'v> {
    reader: Reader<Box<dyn Input + 'v>>,
    asked: &'v VerifyOptions,
    last_line: Option<String>,
    checks: Checks,
    trailer: Option<Trailer>,
}

impl<'v> Verification<'v> {
    /// Reads and checks the header.
    pub fn open(input: impl BufRead + Seek + 'v, asked: &'v VerifyOptions) -> Result<Self, ExportError> {
        let mut input: Box<dyn Input + 'v> = Box::new(input);
        // The export's own checkpoint is in the last line, but its size must be known before the events up to it are read.
        let last_line = last_line(&mut input)?;
        let own_trailer = last_line.as_deref().and_then(|line| serde_json::from_str::<Trailer>(line).ok());
        let reader = Reader::open(input)?;
        let checks = Checks::new(&reader.header, own_trailer.as_ref(), asked)?;
        Ok(Self { reader, asked, last_line, checks, trailer: None })
    }

    pub fn header(&self) -> &Header {
        &self.reader.header
    }

    /// The index of the last event that was checked.
    pub fn index(&self) -> u64 {
        self.checks.index()
    }

    /// Checks up to `events` more events. Returns false at the end of the file.
    /// Errors: as [`verify`]. The verification cannot continue after one.
    pub fn advance(&mut self, events: u64) -> Result<bool, ExportError> {
        let mut left = events;
        while left > 0 || self.trailer.is_some() {
            match self.reader.next_item()? {
                None => return Ok(false),
                Some(_) if self.trailer.is_some() => return Err(ExportReadError::AfterTheEnd.into()),
                Some(Item::Trailer(trailer)) => self.trailer = Some(trailer),
                Some(Item::Record(record)) if Some(record.index) == self.index().checked_add(1) => {
                    self.checks.take(record, &self.asked.heads)?;
                    left = left.saturating_sub(1);
                }
                Some(Item::Record(record)) => return Err(self.out_of_place(&record)),
            }
        }
        Ok(true)
    }

    /// Checks the rest of the file. Errors: as [`verify`].
    pub fn finish(mut self) -> Result<Report, ExportError> {
        while self.advance(u64::MAX)? {}
        self.checks.finish(self.reader.header, self.trailer, self.asked)
    }

    /// Returns the state after a step that was not the last. Whoever can write it can make a forged file pass, so it must
    /// be kept like the pinned keys. `file_version`: a text that changes with the file, such as its size and time.
    pub fn save(&self, file_version: &str) -> String {
        let state =
            serde_json::to_string(&(self.reader.position(), self.checks.progress())).unwrap_or_default();
        format!("{}\n{state}", self.checksum(file_version, &state))
    }

    /// Continues from a saved state. Returns false, and changes nothing, if it is damaged or is that of another file or of
    /// other options.
    pub fn resume(&mut self, saved: &str, file_version: &str) -> Result<bool, ExportError> {
        let state = saved.split_once('\n').filter(|(sum, state)| *sum == self.checksum(file_version, state));
        let state = state.and_then(|(_, state)| serde_json::from_str::<(Position, Progress)>(state).ok());
        let Some(position) =
            state.and_then(|(position, progress)| self.checks.restore(progress).map(|()| position))
        else {
            return Ok(false);
        };
        self.reader.seek(position)?;
        Ok(true)
    }

    fn checksum(&self, file_version: &str, state: &str) -> String {
        let inputs = (file_version, self.header(), &self.last_line, self.asked);
        Sha3::digest(format!("{inputs:?}\n{state}")).to_string()
    }

    /// Finds out how a record got out of order: moved, deleted or inserted.
    fn out_of_place(&mut self, record: &Record) -> ExportError {
        let (previous, found) = (self.index(), record.index);
        let mut code = if found <= previous { INSERTED } else { DELETED };
        while code == DELETED {
            match self.reader.next_item() {
                Ok(Some(Item::Record(later))) if later.index == previous.saturating_add(1) => code = MOVED,
                Ok(Some(_)) => {}
                Ok(None) | Err(_) => break,
            }
        }
        ExportError::OutOfOrder { line: record.line, code, previous, found }
    }
}
