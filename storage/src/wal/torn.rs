//! Decides whether unreadable bytes at the end of the log are a torn write or bit rot.
//!
//! A crash leaves only a record that extends past the end of the last file, or sectors with their old content: zeros,
//! and the previous group's [`END`].
//!
//! Sectors reach a disk in any order, so complete records may follow a hole of unwritten sectors. They must belong to
//! the same group as the hole, because the next group is written only after this one is synced. The marks that end
//! groups prove this: the group's own mark is the very last record, and names a start before the hole. Any other mark
//! after the hole, or any record after a mark, means that the missing bytes were synced, which is bit rot.
//!
//! Two cases are indistinguishable: a sector of the last group that was never written, and one that was synced and
//! later zeroed by bit rot. The tail is truncated in both (P6 in DESIGN.md). If the last group's mark is missing too,
//! the hole may also cover the end of the previous group, should bit rot and a power failure coincide. A log from an
//! earlier version has no marks, so no complete record may follow a hole in it.

use std::path::Path;

use bytes::Bytes;

use super::files::damaged_at;
use super::record::{DecodeError, END, GroupMark, Record};
use crate::error::StorageError;
use crate::torn_write::{SECTOR_BYTES, has_unwritten_sector, is_zero, lacks_sector};

/// The place where the last file of the log becomes unreadable.
#[derive(Clone, Copy)]
pub(super) struct Damage {
    /// The file's offset in the log. Units: bytes, as in a [`GroupMark`].
    pub file: u64,
    /// The length of the file's readable beginning. Units: bytes.
    pub sound: usize,
    /// Whether groups end with marks.
    pub marked: bool,
}

/// Whether `tail` is nothing but preallocated space.
pub(super) fn is_preallocated(tail: &[u8]) -> bool {
    tail.strip_prefix(&[END]).is_some_and(is_zero)
}

/// Checks that the bytes from `damage` on are what a crash leaves of an unsynced write.
/// Errors: `Corrupt` otherwise.
// INVARIANT: P6
pub(super) fn check_torn(path: &Path, bytes: &Bytes, damage: Damage) -> Result<(), StorageError> {
    let mut at = damage.sound;
    while let Some(whole) = next_whole_record(bytes, at.saturating_add(1)) {
        if !damage.marked || !(has_old_end(bytes, at) || lacks_sector(bytes, at, whole)) {
            return Err(damaged_at(path, at, "whole records follow"));
        }
        at = unsynced_until(bytes, whole, damage)
            .ok_or_else(|| damaged_at(path, at, "records follow that were written after its sync"))?;
    }
    let tail = without_preallocated(bytes.slice(at..));
    let is_short = Record::decode(&tail, 0) == Err(DecodeError::Incomplete);
    // The last byte belongs to the checksum.
    if is_short || has_old_end(bytes, at) || has_unwritten_sector(&tail, at) || tail.last() == Some(&0) {
        return Ok(());
    }
    Err(damaged_at(path, at, "the last record is whole, its checksum does not match"))
}

/// Whether the sector still has, from `at` on, what the previous group left there.
fn has_old_end(bytes: &[u8], at: usize) -> bool {
    bytes.get(at..(at + 1).next_multiple_of(SECTOR_BYTES).min(bytes.len())).is_some_and(is_preallocated)
}

fn without_preallocated(mut tail: Bytes) -> Bytes {
    if let Some(last) = tail.iter().rposition(|byte| *byte != 0)
        && matches!(tail.get(last..), Some([END, 0, ..]))
    {
        tail.truncate(last);
    }
    tail
}

/// Returns where the whole records that begin at `whole` end. `None`: one of them was written after the damaged place
/// was synced.
fn unsynced_until(bytes: &Bytes, whole: usize, damage: Damage) -> Option<usize> {
    let place = damage.file.saturating_add(damage.sound as u64);
    Record::decode_all(bytes, whole).try_fold(whole, |_, (record, end)| match record {
        Record::Checkpoint(_, Some(GroupMark(began))) if began > place || !is_last(bytes, end) => None,
        _ => Some(end),
    })
}

/// Whether no group was begun after the one that ends at `end`.
fn is_last(bytes: &[u8], end: usize) -> bool {
    let tail = bytes.get(end..).unwrap_or_default();
    // An `END` in a sector of its own may be unwritten.
    tail.is_empty() || is_preallocated(tail) || (end.is_multiple_of(SECTOR_BYTES) && is_zero(tail))
}

/// Finds the first whole record that starts at `from` or later.
pub(super) fn next_whole_record(bytes: &Bytes, from: usize) -> Option<usize> {
    // No record consists of zeros.
    let written = bytes.iter().rposition(|byte| *byte != 0)?;
    (from..written).find(|at| Record::decode(bytes, *at).is_ok())
}
