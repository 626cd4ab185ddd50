//! Checks every Raft log file before raft-log opens them. A torn write at the end is truncated, and any other damage
//! is an error.
//!
//! raft-log itself removes a last file whose first record is incomplete, whatever its settings, and reports all
//! checksum failures alike. Both could mask bit rot as a crash, so this check runs first. A crash leaves only a
//! record that extends past the end of the last file, or zeros in unwritten sectors. Both are truncated and reported.
//! All other damage is `Corrupt`.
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

use std::fs::{File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

use raft_log::codeq::Decode as _;
use raft_log::{RaftLogAction, WALRecord};

use crate::error::StorageError;
use crate::files::sync_directory;
use crate::raft_log::LogPosition;
use crate::raft_log_codec::{GroupMark, Position, Record};
use crate::torn_write::{has_unwritten_sector, lacks_sector};

/// The result of checking the log's files.
#[derive(Debug, Default)]
pub(crate) struct Scanned {
    pub files: usize,
    pub records: usize,
    /// The offset at which the log ends. Units: bytes.
    pub end: u64,
    /// Whether groups of records end with marks.
    pub marked: bool,
    /// A description of what was cut off, if anything.
    pub cut: Option<String>,
}

/// Checks all files in `directory`, cuts off an unfinished write at the end, and makes the rest durable. `begun`: whether
/// the log existed before this start.
pub(crate) fn scan_and_cut(directory: &Path, begun: bool) -> Result<Scanned, StorageError> {
    let mut chunks = chunks(directory)?;
    let mut scanned = Scanned { files: chunks.len(), ..Scanned::default() };
    if let Some((start, path)) = remove_unfinished_file(&mut chunks, begun)? {
        scanned.cut = Some(format!("the file {} begun at {start} and not finished", path.display()));
    }
    let mut replay = LogReplay::default();
    let mut end = None;
    let last = chunks.len().saturating_sub(1);
    for (i, (start, path)) in chunks.iter().enumerate() {
        if end.is_some_and(|e| e != *start) {
            return Err(StorageError::corrupt(path, "a file before this one is missing or cut"));
        }
        let bytes = read(path)?;
        let (sound, records) = read_records(&bytes, |record| replay.apply(record, path))?;
        scanned.records += records;
        // A crash may have left any part of the last file unwritten, its beginning too.
        let begun_with_nothing = records == 0 && i == last && i > 0 && !bytes.is_empty();
        if records == 0 && !begun_with_nothing {
            return Err(StorageError::corrupt(path, "holds no record"));
        }
        if sound < bytes.len() {
            if i != last {
                return Err(damaged_at(path, sound, "not at the end of the log"));
            }
            check_torn(path, &bytes, Damage { file: *start, sound, marked: replay.marked })?;
            let lost = bytes.len() - sound;
            if begun_with_nothing {
                std::fs::remove_file(path).map_err(|e| StorageError::io("remove", path, e))?;
                scanned.cut = Some(format!("the file {} whose beginning was not written", path.display()));
                break;
            }
            cut(path, sound)?;
            scanned.cut =
                Some(format!("{lost} bytes of an unfinished write at the end of {}", path.display()));
        }
        sync(path)?;
        end = Some(start.saturating_add(sound as u64));
    }
    replay.check(directory)?;
    sync_directory(directory)?;
    scanned.end = end.unwrap_or_default();
    scanned.marked = replay.marked;
    Ok(scanned)
}

/// Checks one file while the log is in use, and cuts off nothing. It is the first file that begins after `after`. The
/// end of the last file may be being written, and so may the end of the file before it until that is finished.
/// Unreadable bytes there are damage only if whole records follow.
pub(crate) fn scrub_file(
    directory: &Path,
    after: Option<u64>,
    mut each: impl FnMut(&Record),
) -> Result<Option<(u64, u64)>, StorageError> {
    let chunks = chunks(directory)?;
    let mut from = chunks.iter().enumerate().skip_while(|(_, (start, _))| Some(*start) <= after);
    let Some((at, (start, path))) = from.next() else { return Ok(None) };
    let bytes = match std::fs::read(path) {
        // The file was purged meanwhile.
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Some((*start, 0))),
        read => read.map_err(|e| StorageError::io("read", path, e))?,
    };
    let (sound, _) = read_records(&bytes, |record| {
        each(record);
        Ok(())
    })?;
    let tail = bytes.get(sound..).unwrap_or_default();
    let may_be_written = at.saturating_add(2) >= chunks.len();
    if !tail.is_empty() && (!may_be_written || next_whole_record(tail, 1).is_some()) {
        return Err(StorageError::corrupt(path, format!("damaged at byte {sound}")));
    }
    let end = start.saturating_add(bytes.len() as u64);
    if !may_be_written && from.next().is_some_and(|(_, (next, _))| *next != end) {
        return Err(StorageError::corrupt(path, "the end of the file is missing"));
    }
    Ok(Some((*start, bytes.len() as u64)))
}

/// Returns the payload of an entry; `None` for other records.
pub(crate) fn payload_of(record: &Record) -> Option<&[u8]> {
    match record {
        WALRecord::Action(RaftLogAction::Append(_, payload)) => Some(&payload.0),
        _ => None,
    }
}

/// Removes a last file whose first record is unfinished. raft-log creates a new file before it finishes the previous
/// one, and writes to it only afterwards, so such a file means that a crash came in between. If the log existed before,
/// one file is always finished.
fn remove_unfinished_file(
    chunks: &mut Vec<(u64, PathBuf)>,
    begun: bool,
) -> Result<Option<(u64, PathBuf)>, StorageError> {
    let Some((start, path)) = chunks.last().filter(|_| chunks.len() > 1 || !begun) else { return Ok(None) };
    let bytes = read(path)?;
    let (_, records) = read_records(&bytes, |_| Ok(()))?;
    // If a whole record follows, the previous file was finished.
    if records > 0 || (chunks.len() > 1 && next_whole_record(&bytes, 1).is_some()) {
        return Ok(None);
    }
    check_torn(path, &bytes, Damage { file: *start, sound: 0, marked: false })?;
    std::fs::remove_file(path).map_err(|e| StorageError::io("remove", path, e))?;
    Ok(chunks.pop())
}

fn read(path: &Path) -> Result<Vec<u8>, StorageError> {
    std::fs::read(path).map_err(|e| StorageError::io("read", path, e))
}

/// Lists the log's files with their offsets, in order.
fn chunks(directory: &Path) -> Result<Vec<(u64, PathBuf)>, StorageError> {
    let failed = |e| StorageError::io("list", directory, e);
    let mut out = Vec::new();
    for entry in std::fs::read_dir(directory).map_err(failed)? {
        let name = entry.map_err(failed)?.file_name();
        if let Some(start) =
            name.to_str().and_then(|n| raft_log::chunked_wal::Config::parse_chunk_file_name(n).ok())
        {
            out.push((start, directory.join(&name)));
        }
    }
    out.sort();
    Ok(out)
}

/// Reads records until the first unreadable one. Returns the length of the readable part and the number of its records.
fn read_records(
    bytes: &[u8],
    mut each: impl FnMut(&Record) -> Result<(), StorageError>,
) -> Result<(usize, usize), StorageError> {
    let mut rest = bytes;
    let mut count = 0;
    let mut sound = 0;
    while !rest.is_empty() {
        let Ok(record) = Record::decode(&mut rest) else { break };
        each(&record)?;
        count += 1;
        sound = bytes.len() - rest.len();
    }
    Ok((sound, count))
}

/// The place where the last file of the log becomes unreadable.
#[derive(Clone, Copy)]
struct Damage {
    /// The file's offset in the log. Units: bytes, as in a [`GroupMark`].
    file: u64,
    /// The length of the file's readable beginning. Units: bytes.
    sound: usize,
    /// Whether groups end with marks.
    marked: bool,
}

fn damaged_at(path: &Path, byte: usize, detail: &str) -> StorageError {
    StorageError::corrupt(path, format!("damaged at byte {byte}: {detail}"))
}

/// Checks that the bytes from `damage` on are what a crash leaves of an unsynced write.
/// Errors: `Corrupt` otherwise.
// INVARIANT: P6
fn check_torn(path: &Path, bytes: &[u8], damage: Damage) -> Result<(), StorageError> {
    let mut at = damage.sound;
    while let Some(whole) = next_whole_record(bytes, at.saturating_add(1)) {
        if !damage.marked || !lacks_sector(bytes, at, whole) {
            return Err(damaged_at(path, at, "whole records follow"));
        }
        at = unsynced_until(bytes, whole, damage)
            .ok_or_else(|| damaged_at(path, at, "records follow that were written after its sync"))?;
        if at == bytes.len() {
            return Ok(());
        }
    }
    let tail = bytes.get(at..).unwrap_or_default();
    let mut rest = tail;
    let short = Record::decode(&mut rest).is_err_and(|e| e.kind() == io::ErrorKind::UnexpectedEof);
    // The last byte belongs to the checksum.
    if short || has_unwritten_sector(tail, at) || tail.last().is_none_or(|b| *b == 0) {
        return Ok(());
    }
    Err(damaged_at(path, at, "the last record is whole, its checksum does not match"))
}

/// Returns where the whole records that begin at `whole` end. `None`: one of them was written after the damaged place
/// was synced.
fn unsynced_until(bytes: &[u8], whole: usize, damage: Damage) -> Option<usize> {
    let place = damage.file.saturating_add(damage.sound as u64);
    let mut end = whole;
    let mut rest = bytes.get(whole..)?;
    while let Ok(record) = Record::decode(&mut rest) {
        end = bytes.len() - rest.len();
        if let Some(GroupMark(began)) = group_mark(&record)
            && (began > place || end < bytes.len())
        {
            return None;
        }
    }
    Some(end)
}

fn group_mark(record: &Record) -> Option<GroupMark> {
    match record {
        WALRecord::Checkpoint(state) => state.user_data,
        WALRecord::Action(_) => None,
    }
}

/// Finds the first whole record that starts at `from` or later.
fn next_whole_record(bytes: &[u8], from: usize) -> Option<usize> {
    (from..bytes.len()).find(|at| {
        let mut rest = bytes.get(*at..).unwrap_or_default();
        // Record types are 0 to 5, big-endian. This rules out most offsets cheaply.
        matches!(rest, [0, 0, 0, 0..=5, ..]) && Record::decode(&mut rest).is_ok()
    })
}

fn cut(path: &Path, sound: usize) -> Result<(), StorageError> {
    let file = OpenOptions::new().write(true).open(path).map_err(|e| StorageError::io("open", path, e))?;
    file.set_len(sound as u64).map_err(|e| StorageError::io("truncate", path, e))
}

/// Syncs a file. Data that a killed process wrote may be in memory only, and counts as stored from here on.
fn sync(path: &Path) -> Result<(), StorageError> {
    File::open(path).and_then(|f| f.sync_all()).map_err(|e| StorageError::io("fsync", path, e))
}

/// The entries that remain after replaying all records. This finds a missing first file, which raft-log does not
/// notice.
#[derive(Default)]
struct LogReplay {
    first: Option<u64>,
    last: Option<LogPosition>,
    purged: Option<LogPosition>,
    /// The last entry before the first file. Files are removed only when all their entries are purged.
    before: Option<LogPosition>,
    begun: bool,
    marked: bool,
}

impl LogReplay {
    fn apply(&mut self, record: &Record, path: &Path) -> Result<(), StorageError> {
        match record {
            WALRecord::Action(RaftLogAction::Append(Position(at), _)) => {
                if self.last.is_some_and(|l| at.index != l.index.saturating_add(1) || *at <= l) {
                    return Err(StorageError::corrupt(path, format!("entry {} out of order", at.index)));
                }
                self.first.get_or_insert(at.index);
                self.last = Some(*at);
            }
            WALRecord::Action(RaftLogAction::TruncateAfter(to)) => {
                let to = to.map(|p| p.0);
                if self.last > to {
                    self.last = to;
                }
                if self.first.is_some_and(|f| to.is_none_or(|t| f > t.index)) {
                    self.first = None;
                }
            }
            WALRecord::Action(RaftLogAction::PurgeUpto(Position(upto))) => {
                self.purged = self.purged.max(Some(*upto));
                self.last = self.last.max(Some(*upto));
                let kept = self.last.is_some_and(|l| l.index > upto.index);
                self.first = self.first.filter(|_| kept).map(|f| f.max(upto.index.saturating_add(1)));
            }
            WALRecord::Checkpoint(state) => {
                let last = state.last().map(|p| p.0);
                if self.begun && last != self.last {
                    return Err(StorageError::corrupt(path, "does not continue the file before it"));
                }
                if !self.begun {
                    self.before = last;
                }
                self.last = last;
                self.purged = state.purged().map(|p| p.0);
                self.marked |= state.user_data.is_some();
            }
            WALRecord::Action(RaftLogAction::SaveVote(_) | RaftLogAction::Commit(_)) => {}
        }
        self.begun = true;
        Ok(())
    }

    fn check(&self, directory: &Path) -> Result<(), StorageError> {
        if self.before > self.purged {
            return Err(StorageError::corrupt(directory, "the oldest file is missing"));
        }
        let Some(last) = self.last.filter(|l| self.purged.is_none_or(|p| p.index < l.index)) else {
            return Ok(());
        };
        let reaches_back = match (self.first, self.purged) {
            (Some(first), Some(purged)) => first <= purged.index.saturating_add(1),
            (Some(_), None) => true,
            (None, _) => false,
        };
        if reaches_back {
            return Ok(());
        }
        let detail =
            format!("entries after {:?} up to {} are missing", self.purged.map(|p| p.index), last.index);
        Err(StorageError::corrupt(directory, detail))
    }
}
