//! Reads and checks the log's files at startup. A torn write at the end is truncated and reported, and any other damage
//! is `Corrupt`.

use std::fs::{File, OpenOptions};
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::buffer::{Buffer, Location, LogFile};
use super::files::{damaged_at, list, read, remove};
use super::guard::{Guard, Guarded};
use super::record::Record;
use super::torn::{Damage, check_torn, is_preallocated, next_whole_record};
use crate::error::StorageError;
use crate::files::{read_if_exists, sync_directory};
use crate::log_content::{Change, Content};

/// The log that the files hold.
#[derive(Default)]
pub(super) struct Recovered {
    pub buffer: Buffer,
    /// A description of what was cut off, if anything.
    pub cut: Option<String>,
}

/// Checks all files in `directory`, cuts off an unfinished write at the end, and makes the rest durable. `begun`: whether
/// the log existed before this start.
pub(super) fn recover(directory: &Path, begun: bool, guard: &Guard) -> Result<Recovered, StorageError> {
    let mut files = list(directory)?;
    let mut recovered = Recovered::default();
    if let Some((start, path)) = remove_unfinished_file(&mut files, begun, guard)? {
        recovered.cut = Some(format!("the file {} begun at {start} and not finished", path.display()));
    }
    for (at, (start, path)) in files.iter().enumerate() {
        recovered.read_file(*start, path, at + 1 == files.len(), guard)?;
    }
    recovered.check_complete(directory)?;
    // A truncation between two records, or a missing last file, leaves nothing unreadable.
    let expected = guard.get();
    if expected.is_open || recovered.buffer.end < expected.end {
        guard.record_truncation()?;
    }
    sync_directory(directory)?;
    Ok(recovered)
}

/// Checks that every synced record of an open log is intact, without writing. `directory` has `guard` and `wal/`.
pub(crate) fn check(directory: &Path) -> Result<(), StorageError> {
    let guarded = read_if_exists(&directory.join("guard"))?;
    let synced = guarded.as_deref().and_then(Guarded::decode).map_or(0, |guarded| guarded.end);
    let mut files = list(&directory.join("wal"))?.into_iter().peekable();
    while let Some((start, path)) = files.next() {
        let bytes = read(&path)?;
        let sound = Record::decode_all(&bytes, 0).last().map_or(0, |(_, end)| end);
        if start.saturating_add(sound as u64) < files.peek().map_or(synced, |(next, _)| synced.min(*next)) {
            return Err(damaged_at(&path, sound, "synced records are lost"));
        }
    }
    Ok(())
}

/// Removes a last file whose first record is unfinished. Released versions create a new file before they finish the
/// previous one, which may therefore be torn too. If the log existed before, one file is always finished.
fn remove_unfinished_file(
    files: &mut Vec<(u64, PathBuf)>,
    begun: bool,
    guard: &Guard,
) -> Result<Option<(u64, PathBuf)>, StorageError> {
    let Some((start, path)) = files.last().filter(|_| files.len() > 1 || !begun) else { return Ok(None) };
    let bytes = read(path)?;
    // If a whole record follows, the previous file was finished.
    if Record::decode(&bytes, 0).is_ok() || (files.len() > 1 && next_whole_record(&bytes, 1).is_some()) {
        return Ok(None);
    }
    check_torn(path, &bytes, Damage { file: *start, sound: 0, marked: false })?;
    guard.record_truncation()?;
    remove(path)?;
    Ok(files.pop())
}

impl Recovered {
    fn read_file(
        &mut self,
        start: u64,
        path: &Path,
        is_last: bool,
        guard: &Guard,
    ) -> Result<(), StorageError> {
        let is_first = self.buffer.files.is_empty();
        if !is_first && self.buffer.end != start {
            return Err(StorageError::corrupt(path, "a file before this one is missing or cut"));
        }
        let bytes = read(path)?;
        let offset = |at: usize| start.saturating_add(at as u64);
        let mut sound = 0;
        for (record, end) in Record::decode_all(&bytes, 0) {
            self.replay(record, offset(sound)..offset(end), path)?;
            if sound == 0 {
                self.buffer.files.push_back(LogFile { start, after: self.buffer.content.state.last });
            }
            sound = end;
        }
        // A crash may have left any part of the last file unwritten, its beginning too.
        if sound == 0 && (is_first || !is_last || bytes.is_empty()) {
            return Err(StorageError::corrupt(path, "holds no record"));
        }
        let tail = bytes.get(sound..).unwrap_or_default();
        if !tail.is_empty() {
            if !is_last {
                return Err(damaged_at(path, sound, "not at the end of the log"));
            }
            if is_preallocated(tail) {
                guard.update(|content| content.is_open = false)?;
            } else {
                check_torn(path, &bytes, Damage { file: start, sound, marked: self.buffer.mark.is_some() })?;
                guard.record_truncation()?;
                let lost = tail.iter().rposition(|byte| *byte != 0).map_or(tail.len(), |last| last + 1);
                self.cut =
                    Some(format!("{lost} bytes of an unfinished write at the end of {}", path.display()));
            }
            if sound == 0 {
                self.cut = Some(format!("the file {} whose beginning was not written", path.display()));
                guard.record_truncation()?;
                return remove(path);
            }
            let file = OpenOptions::new().write(true).open(path);
            file.and_then(|file| file.set_len(sound as u64))
                .map_err(|e| StorageError::io("truncate", path, e))?;
        }
        self.buffer.end = offset(sound);
        // Data that a killed process wrote may be in memory only, and counts as stored from here on.
        File::open(path).and_then(|file| file.sync_all()).map_err(|e| StorageError::io("fsync", path, e))
    }

    fn replay(&mut self, record: Record, bytes: Range<u64>, path: &Path) -> Result<(), StorageError> {
        let Buffer { content, files, mark, .. } = &mut self.buffer;
        match record {
            Record::Change(Change::Append(entry)) => {
                let position = entry.position;
                let out_of_order =
                    |_| StorageError::corrupt(path, format!("entry {} out of order", position.index));
                content.apply(&Change::Append(Location { position, bytes })).map_err(out_of_order)?;
            }
            // These two cannot be checked again: the entry that they name may have been in a removed file.
            Record::Change(Change::TruncateAfter(last)) => content.remove_after(last),
            Record::Change(Change::Purge(upto)) => content.remove_upto(upto),
            Record::Change(Change::Vote(vote)) => content.state.vote = Some(vote),
            Record::Change(Change::Committed(at)) => content.state.committed = Some(at),
            Record::Checkpoint(state, _) if !files.is_empty() && state.last != content.state.last => {
                return Err(StorageError::corrupt(path, "does not continue the file before it"));
            }
            Record::Checkpoint(state, latest) => (content.state, *mark) = (state, latest.or(*mark)),
        }
        Ok(())
    }

    /// Checks that no file with entries that are not purged is missing.
    fn check_complete(&self, directory: &Path) -> Result<(), StorageError> {
        let Content { state, records } = &self.buffer.content;
        if self.buffer.files.front().is_some_and(|oldest| oldest.after > state.purged) {
            return Err(StorageError::corrupt(directory, "the oldest file is missing"));
        }
        let purged = state.purged.map(|purged| purged.index);
        let Some(last) = state.last.filter(|last| Some(last.index) > purged) else { return Ok(()) };
        let follows = |first: &u64| purged.is_none_or(|purged| *first <= purged.saturating_add(1));
        if records.keys().next().is_some_and(follows) {
            return Ok(());
        }
        Err(StorageError::corrupt(
            directory,
            format!("entries after {purged:?} up to {} are missing", last.index),
        ))
    }
}
