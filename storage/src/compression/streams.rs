//! Audit records as two streams, which compress better apart than together.
//!
//! The *binary* stream holds random bytes: digests, ids and ciphertext. The *text* stream holds all other bytes, and
//! instructions that say how to restore the rest. An instruction is the byte `f5`, which UTF-8 does not use, and then:
//!
//! | code | restores |
//! |---|---|
//! | `00` | the byte `f5` |
//! | `01 n` | `n` bytes from the binary stream |
//! | `02 n` | `n` bytes from the binary stream, as lowercase hexadecimal digits |
//! | `03` | the head of a record, with index, digest and hash from the binary stream |
//! | `04` | the head of the next record of the chain, with its digest from the binary stream |
//! | `05` | nothing: the record ends, and no other follows directly |
//! | `06 n o`, `07 n o` | as `01` and `02`, but the bytes at the offset `o` (u32, little-endian) of the binary stream |
//!
//! Repeats are found here, because fast levels of Zstandard miss most of them among random bytes.
//!
//! A record's length and checksum are computed when it ends. Digests are stored although they could be computed too:
//! that would hash every event on every read.

use foldhash::HashMap;
use only1mcp_domain::audit::{ChainHead, link};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{AuditIndex, Digest};

use crate::segment_format::{RECORD_HEAD_BYTES, Record};

const ESCAPE: u8 = 0xf5;
const LITERAL: u8 = 0;
const BINARY: u8 = 1;
const HEX: u8 = 2;
const FIRST_RECORD: u8 = 3;
const NEXT_RECORD: u8 = 4;
const END_RECORD: u8 = 5;
const REPEATED_BINARY: u8 = 6;
const REPEATED_HEX: u8 = 7;
/// The most binary bytes that one instruction restores.
const RUN_BYTES_MAX: usize = u8::MAX as usize;

/// Whether restored records get the chain's hashes, which take one SHA3 permutation each.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Hashes {
    Computed,
    /// Those that are not stored are zero, and the checksums of their records fit that.
    Omitted,
}

#[derive(Default)]
pub(super) struct Streams {
    pub text: Vec<u8>,
    pub binary: Vec<u8>,
    /// The offsets of the runs in `binary`, by their first bytes. Shorter runs are not worth an offset.
    runs: HashMap<[u8; 16], u32>,
}

fn next_head(previous: ChainHead, digest: Digest, hashes: Hashes) -> ChainHead {
    let index = AuditIndex(previous.index.0.wrapping_add(1));
    let hash = match hashes {
        Hashes::Computed => link(previous.hash, index, digest),
        Hashes::Omitted => Digest::default(),
    };
    ChainHead { index, hash }
}

impl Streams {
    pub fn new(text: Vec<u8>, binary: Vec<u8>) -> Self {
        Self { text, binary, runs: HashMap::default() }
    }

    pub fn push_text(&mut self, mut bytes: &[u8]) {
        while let Some((before, after)) =
            memchr::memchr(ESCAPE, bytes).and_then(|at| bytes.split_at_checked(at + 1))
        {
            self.text.extend_from_slice(before);
            self.text.push(LITERAL);
            bytes = after;
        }
        self.text.extend_from_slice(bytes);
    }

    pub fn push_binary(&mut self, bytes: &[u8]) {
        for run in bytes.chunks(RUN_BYTES_MAX) {
            let start = self.binary.len();
            self.binary.extend_from_slice(run);
            self.end_run(start, BINARY, REPEATED_BINARY);
        }
    }

    /// Adds pairs of lowercase hexadecimal digits.
    pub fn push_hex(&mut self, pairs: &[[u8; 2]]) {
        for run in pairs.chunks(RUN_BYTES_MAX) {
            let start = self.binary.len();
            self.binary.resize(start + run.len(), 0);
            // Cannot fail: the pairs are digits, and there is room for them.
            let _ = hex::decode_into(run.as_flattened(), self.binary.get_mut(start..).unwrap_or_default());
            self.end_run(start, HEX, REPEATED_HEX);
        }
    }

    /// Adds the instruction for the binary bytes from `start` on, and removes them again if they repeat an earlier run.
    fn end_run(&mut self, start: usize, code: u8, repeated_code: u8) {
        let (earlier, run) = self.binary.split_at_checked(start).unwrap_or_default();
        let count = u8::try_from(run.len()).unwrap_or(u8::MAX);
        let first = run.first_chunk().zip(u32::try_from(start).ok());
        let offset = first.map(|(key, start)| *self.runs.entry(*key).or_insert(start));
        match offset.filter(|offset| run_at(earlier, *offset, count) == Some(run)) {
            Some(offset) => {
                self.text.extend_from_slice(&[ESCAPE, repeated_code, count]);
                self.text.extend_from_slice(&offset.to_le_bytes());
                self.binary.truncate(start);
            }
            None => self.text.extend_from_slice(&[ESCAPE, code, count]),
        }
    }

    /// Begins a record, whose canonical bytes must be added next. Index and hash are left out only if they follow from
    /// the record before.
    pub fn begin_record(&mut self, record: &Record<'_>, previous: Option<ChainHead>) {
        if previous
            .is_some_and(|previous| next_head(previous, record.digest, Hashes::Computed) == record.head())
        {
            self.text.extend_from_slice(&[ESCAPE, NEXT_RECORD]);
            self.binary.extend_from_slice(&record.digest.0);
        } else {
            self.text.extend_from_slice(&[ESCAPE, FIRST_RECORD]);
            self.binary.extend_from_slice(&record.index.0.to_be_bytes());
            self.binary.extend_from_slice(&record.digest.0);
            self.binary.extend_from_slice(&record.hash.0);
        }
    }

    pub fn end_record(&mut self) {
        self.text.extend_from_slice(&[ESCAPE, END_RECORD]);
    }

    /// Restores the original bytes; `None` if the streams are invalid or do not give `length` bytes.
    pub fn join(&self, length: usize, hashes: Hashes) -> Option<Vec<u8>> {
        let (mut text, mut binary) = (self.text.as_slice(), self.binary.as_slice());
        let mut out = Vec::with_capacity(length);
        // The offset in `out` of the record that has not ended yet, and the chain's head after it.
        let mut open: Option<(usize, ChainHead)> = None;
        while let Some(at) = memchr::memchr(ESCAPE, text) {
            out.extend_from_slice(text.split_off(..at)?);
            let [_, code] = take::<2>(&mut text)?;
            match code {
                LITERAL => out.push(ESCAPE),
                BINARY | HEX | REPEATED_BINARY | REPEATED_HEX => {
                    let [count] = take::<1>(&mut text)?;
                    let run = match code {
                        BINARY | HEX => binary.split_off(..usize::from(count))?,
                        _ => run_at(&self.binary, u32::from_le_bytes(take(&mut text)?), count)?,
                    };
                    if matches!(code, BINARY | REPEATED_BINARY) {
                        out.extend_from_slice(run);
                    } else {
                        push_digits(&mut out, run)?;
                    }
                }
                FIRST_RECORD | NEXT_RECORD => {
                    let previous = close_record(&mut out, open.take());
                    let (digest, head) = if code == FIRST_RECORD {
                        let index = AuditIndex(u64::from_be_bytes(take(&mut binary)?));
                        let digest = Digest(take(&mut binary)?);
                        (digest, ChainHead { index, hash: Digest(take(&mut binary)?) })
                    } else {
                        let digest = Digest(take(&mut binary)?);
                        (digest, next_head(previous?, digest, hashes))
                    };
                    open = Some((out.len(), head));
                    out.extend_from_slice(&[0; RECORD_HEAD_BYTES]);
                    out.extend_from_slice(&head.index.0.to_be_bytes());
                    out.extend_from_slice(&digest.0);
                    out.extend_from_slice(&head.hash.0);
                }
                END_RECORD => _ = close_record(&mut out, open.take())?,
                _ => return None,
            }
            if out.len() > length {
                return None;
            }
        }
        out.extend_from_slice(text);
        (open.is_none() && binary.is_empty() && out.len() == length).then_some(out)
    }
}

fn run_at(binary: &[u8], offset: u32, count: u8) -> Option<&[u8]> {
    binary.get(usize::try_from(offset).ok()?..)?.get(..usize::from(count))
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    let (taken, rest) = bytes.split_first_chunk::<N>()?;
    *bytes = rest;
    Some(*taken)
}

fn push_digits(out: &mut Vec<u8>, bytes: &[u8]) -> Option<()> {
    let start = out.len();
    out.resize(start + 2 * bytes.len(), 0);
    hex::encode_into(bytes, out.get_mut(start..)?).ok().map(drop)
}

/// Fills in the length and checksum of the open record, which ends where `out` does. Returns the chain's head after it.
fn close_record(out: &mut [u8], open: Option<(usize, ChainHead)>) -> Option<ChainHead> {
    let (start, head) = open?;
    let (length, rest) = out.get_mut(start..)?.split_first_chunk_mut::<4>()?;
    let (crc, body) = rest.split_first_chunk_mut::<4>()?;
    *length = u32::try_from(body.len()).ok()?.to_be_bytes();
    *crc = crc32fast::hash(body).to_be_bytes();
    Some(head)
}
