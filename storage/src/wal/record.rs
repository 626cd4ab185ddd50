//! The records of the log's files. The format is that of the crate raft-log 0.4, which released versions use.
//!
//! A record is its type (u32), its body, and the CRC-32 of both (as u64). Numbers are big-endian. An optional value
//! follows the byte 1, and the byte 0 stands for none. A position is term, node and index, each a u64.
//!
//! | type | body |
//! |---|---|
//! | 0 vote | term, node, one byte for "committed" |
//! | 1 append | position, length (u32), payload |
//! | 2 committed | position |
//! | 3 truncate after | optional position |
//! | 4 purge | position |
//! | 5 checkpoint | the version byte 1, then each optional: vote, last, committed, purged, [`GroupMark`] |
//!
//! A file begins with a checkpoint. The records that one sync makes durable are a group, which ends with a checkpoint
//! too. In a log that is open, [`END`] and preallocated zeros may follow the last group.

use bytes::Bytes;
use only1mcp_domain::limits::LOG_RECORD_BYTES_MAX;

use crate::encryption::SEALED_BYTES;
use crate::log_content::Change;
use crate::raft_log::{LogPosition, LogRecord, LogState, SavedVote};

/// Distinguishes preallocated zeros from records that were lost. The next group overwrites it.
pub(super) const END: u8 = 0xff;
const CHECKPOINT_VERSION: u8 = 1;

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Record {
    Change(Change),
    /// The log's state after all records before. The earliest versions wrote no marks.
    Checkpoint(LogState, Option<GroupMark>),
}

/// The offset in the log at which a group's first record begins. Units: bytes. Nothing is written after a group before
/// the group is on disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct GroupMark(pub u64);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DecodeError {
    /// The bytes end before the record does.
    Incomplete,
    Invalid,
}

impl Record {
    pub fn encode(&self, out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(&self.type_number().to_be_bytes());
        match self {
            Self::Change(Change::Vote(vote)) => put_vote(out, *vote),
            Self::Change(Change::Append(LogRecord { position, payload })) => {
                put_position(out, *position);
                // The log refuses payloads far below 4 GiB.
                out.extend_from_slice(&u32::try_from(payload.len()).unwrap_or(u32::MAX).to_be_bytes());
                out.extend_from_slice(payload);
            }
            Self::Change(Change::Committed(at) | Change::Purge(at)) => put_position(out, *at),
            Self::Change(Change::TruncateAfter(last)) => put_optional(out, *last, put_position),
            Self::Checkpoint(state, mark) => {
                out.push(CHECKPOINT_VERSION);
                put_optional(out, state.vote, put_vote);
                for position in [state.last, state.committed, state.purged] {
                    put_optional(out, position, put_position);
                }
                put_optional(out, *mark, |out, mark| out.extend_from_slice(&mark.0.to_be_bytes()));
            }
        }
        let checksum = crc32fast::hash(out.get(start..).unwrap_or_default());
        out.extend_from_slice(&u64::from(checksum).to_be_bytes());
    }

    fn type_number(&self) -> u32 {
        match self {
            Self::Change(Change::Vote(_)) => 0,
            Self::Change(Change::Append(_)) => 1,
            Self::Change(Change::Committed(_)) => 2,
            Self::Change(Change::TruncateAfter(_)) => 3,
            Self::Change(Change::Purge(_)) => 4,
            Self::Checkpoint(..) => 5,
        }
    }

    /// Returns the record that begins at `at`, and where it ends. A payload shares `bytes`.
    pub fn decode(bytes: &Bytes, at: usize) -> Result<(Self, usize), DecodeError> {
        let mut input = Reader(bytes.get(at..).unwrap_or_default());
        let record = match u32::from_be_bytes(input.array()?) {
            0 => Self::Change(Change::Vote(input.vote()?)),
            1 => Self::Change(Change::Append(LogRecord {
                position: input.position()?,
                payload: bytes.slice_ref(input.payload()?),
            })),
            2 => Self::Change(Change::Committed(input.position()?)),
            3 => Self::Change(Change::TruncateAfter(input.optional(Reader::position)?)),
            4 => Self::Change(Change::Purge(input.position()?)),
            5 => Self::Checkpoint(input.state()?, input.optional(Reader::number)?.map(GroupMark)),
            _ => return Err(DecodeError::Invalid),
        };
        let checked = bytes.get(at..bytes.len() - input.0.len()).unwrap_or_default();
        if input.number()? != u64::from(crc32fast::hash(checked)) {
            return Err(DecodeError::Invalid);
        }
        Ok((record, bytes.len() - input.0.len()))
    }

    /// Returns the records from `at` up to the first unreadable one, each with its end.
    pub fn decode_all(bytes: &Bytes, at: usize) -> impl Iterator<Item = (Self, usize)> {
        std::iter::successors(Self::decode(bytes, at).ok(), |(_, end)| Self::decode(bytes, *end).ok())
    }
}

fn put_position(out: &mut Vec<u8>, LogPosition { term, node, index }: LogPosition) {
    out.extend_from_slice([term, node, index].map(u64::to_be_bytes).as_flattened());
}

fn put_vote(out: &mut Vec<u8>, SavedVote { term, node, committed }: SavedVote) {
    out.extend_from_slice([term, node].map(u64::to_be_bytes).as_flattened());
    out.push(u8::from(committed));
}

fn put_optional<T>(out: &mut Vec<u8>, value: Option<T>, put: impl FnOnce(&mut Vec<u8>, T)) {
    out.push(u8::from(value.is_some()));
    if let Some(value) = value {
        put(out, value);
    }
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let (array, rest) = self.0.split_first_chunk().ok_or(DecodeError::Incomplete)?;
        self.0 = rest;
        Ok(*array)
    }

    fn number(&mut self) -> Result<u64, DecodeError> {
        self.array().map(u64::from_be_bytes)
    }

    fn flag(&mut self) -> Result<bool, DecodeError> {
        match self.array()? {
            [0] => Ok(false),
            [1] => Ok(true),
            _ => Err(DecodeError::Invalid),
        }
    }

    fn optional<T>(
        &mut self,
        read: fn(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Option<T>, DecodeError> {
        self.flag()?.then(|| read(self)).transpose()
    }

    fn position(&mut self) -> Result<LogPosition, DecodeError> {
        Ok(LogPosition { term: self.number()?, node: self.number()?, index: self.number()? })
    }

    fn vote(&mut self) -> Result<SavedVote, DecodeError> {
        Ok(SavedVote { term: self.number()?, node: self.number()?, committed: self.flag()? })
    }

    fn payload(&mut self) -> Result<&'a [u8], DecodeError> {
        let length = usize::try_from(u32::from_be_bytes(self.array()?)).unwrap_or(usize::MAX);
        if length > LOG_RECORD_BYTES_MAX + SEALED_BYTES {
            return Err(DecodeError::Invalid);
        }
        self.0.split_off(..length).ok_or(DecodeError::Incomplete)
    }

    fn state(&mut self) -> Result<LogState, DecodeError> {
        if self.array()? != [CHECKPOINT_VERSION] {
            return Err(DecodeError::Invalid);
        }
        Ok(LogState {
            vote: self.optional(Self::vote)?,
            last: self.optional(Self::position)?,
            committed: self.optional(Self::position)?,
            purged: self.optional(Self::position)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const POSITION: [u8; 24] = [0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3];

    fn append() -> Record {
        let position = LogPosition { term: 1, node: 2, index: 3 };
        Record::Change(Change::Append(LogRecord { position, payload: Bytes::from_static(b"hey") }))
    }

    fn bytes(record: &Record) -> Vec<u8> {
        let mut out = Vec::new();
        record.encode(&mut out);
        out
    }

    fn assert_encoding(record: Record, parts: &[&[u8]]) {
        let mut expected = parts.concat();
        expected.extend(u64::from(crc32fast::hash(&expected)).to_be_bytes());
        assert_eq!(bytes(&record), expected);
        assert_eq!(Record::decode(&expected.clone().into(), 0), Ok((record, expected.len())));
    }

    /// Persisted: these bytes never change.
    #[test]
    fn golden_bytes_of_an_append_and_a_vote() {
        assert_encoding(append(), &[&[0, 0, 0, 1], &POSITION, &[0, 0, 0, 3], b"hey"]);
        let vote = Record::Change(Change::Vote(SavedVote { term: 9, node: 4, committed: true }));
        assert_encoding(vote, &[&[0, 0, 0, 0], &[0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 4, 1]]);
    }

    /// Persisted: these bytes never change. A log of an earlier version has no marks.
    #[test]
    fn golden_bytes_of_a_checkpoint_with_and_without_mark() {
        for (mark, encoded) in
            [(None, vec![0]), (Some(GroupMark(0x0102_0304)), vec![1, 0, 0, 0, 0, 1, 2, 3, 4])]
        {
            assert_encoding(
                Record::Checkpoint(LogState::default(), mark),
                &[&[0, 0, 0, 5, 1, 0, 0, 0, 0], &encoded],
            );
        }
    }

    #[test]
    fn every_flipped_bit_of_a_record_is_noticed() {
        let good = bytes(&append());
        for bit in 0..good.len() * 8 {
            let mut bad = good.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            assert!(Record::decode(&bad.into(), 0).is_err(), "bit {bit}");
        }
    }

    #[test]
    fn oversized_payload_length_is_refused() {
        assert_eq!(Reader(&u32::MAX.to_be_bytes()).payload(), Err(DecodeError::Invalid));
    }
}
