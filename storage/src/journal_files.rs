//! Opens, checks and creates the journal's files, and truncates a torn write at their end.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use bytes::Bytes;

use crate::error::StorageError;
use crate::files::sync_directory;
use crate::journal::JournalPosition;
use crate::journal_format::{
    FILE_HEADER_BYTES, FileHeader, Next, VERSION, decode_file_header, encode_file_header, has_frame_after,
    is_header_unfinished, read_next,
};
use crate::torn_write::is_zero;

/// One file of the journal, without its content.
#[derive(Clone, Debug)]
pub(crate) struct Segment {
    pub path: PathBuf,
    /// The position of the first record.
    pub first: u64,
    /// The position after the last record.
    pub end: u64,
    /// The length in use. Units: bytes.
    pub len: usize,
}

/// The journal's files after a start.
pub(crate) struct Recovered {
    /// Oldest first; empty only in a new journal.
    pub segments: Vec<Segment>,
    /// What was cut off as an unfinished write, if anything.
    pub cut: Option<String>,
}

/// Reads and checks every file of `directory`, and cuts off an unfinished write at the end of the last one.
pub(crate) fn recover(directory: &Path) -> Result<Recovered, StorageError> {
    let names = list(directory)?;
    let mut recovered = Recovered { segments: Vec::new(), cut: None };
    let last = names.len().saturating_sub(1);
    let mut next = None;
    for (i, (first, path)) in names.into_iter().enumerate() {
        if next.is_some_and(|n| n != first) {
            return Err(StorageError::corrupt(&path, "the file before this one is missing"));
        }
        let bytes = read(&path)?;
        if i == last && is_unfinished(&bytes) {
            // A new file's name becomes durable before its header. The crash came in between.
            File::create(&path).map_err(|e| StorageError::io("truncate", &path, e))?;
            recovered.cut = Some(format!("the header of {}", path.display()));
            let len = write_header(&open(&path)?, &path, first)?;
            recovered.segments.push(Segment { path, first, end: first, len });
            break;
        }
        check_header(&path, &bytes, first)?;
        let mut end = first;
        let stop = walk(&path, &bytes, first, |_, records| end = end.saturating_add(records.len() as u64))?;
        if let Some(detail) = stop.torn {
            if i != last || has_frame_after(&bytes, stop.at, end) {
                return Err(StorageError::corrupt(&path, format!("damaged at byte {}", stop.at)));
            }
            recovered.cut = Some(format!("{detail} at the end of {}", path.display()));
        }
        // This also frees reserved space that was not used. Data that a killed process wrote may be in memory only, so
        // it is synced before it counts as stored.
        let file = open(&path)?;
        file.set_len(stop.at as u64)
            .and_then(|()| file.sync_all())
            .map_err(|e| StorageError::io("truncate", &path, e))?;
        next = Some(end);
        recovered.segments.push(Segment { path, first, end, len: stop.at });
    }
    sync_directory(directory)?;
    Ok(recovered)
}

/// Finds the damage that [`recover`] refuses, without writing.
pub(crate) fn check(directory: &Path) -> Result<(), StorageError> {
    let mut names = list(directory)?.into_iter().peekable();
    while let Some((first, path)) = names.next() {
        let (bytes, next) = (read(&path)?, names.peek().map(|(next, _)| *next));
        if next.is_none() && is_unfinished(&bytes) {
            break;
        }
        check_header(&path, &bytes, first)?;
        let mut end = first;
        let stop = walk(&path, &bytes, first, |_, frame| end = end.saturating_add(frame.len() as u64))?;
        let is_damaged = stop.torn.is_some() && (next.is_some() || has_frame_after(&bytes, stop.at, end));
        if is_damaged || next.is_some_and(|next| next != end) {
            return Err(StorageError::corrupt(&path, format!("records are lost from byte {}", stop.at)));
        }
    }
    Ok(())
}

/// Where reading a file stopped, and the reason if that was not its end.
struct Stop {
    at: usize,
    torn: Option<String>,
}

/// Calls `each` with the first position and the records of every frame, in order.
/// Errors: `Corrupt` on damage that a crash cannot cause.
fn walk(
    path: &Path,
    bytes: &Bytes,
    first: u64,
    mut each: impl FnMut(u64, Vec<Bytes>),
) -> Result<Stop, StorageError> {
    let mut at = FILE_HEADER_BYTES;
    let mut position = first;
    loop {
        match read_next(bytes, at) {
            Next::End => return Ok(Stop { at, torn: None }),
            Next::Torn => {
                let written = bytes.len() - bytes.iter().rev().take_while(|b| **b == 0).count();
                let lost = written.saturating_sub(at);
                return Ok(Stop { at, torn: Some(format!("{lost} bytes of an unfinished write")) });
            }
            Next::Rotten(what) => {
                return Err(StorageError::corrupt(path, format!("{what} at byte {at}")));
            }
            Next::Frame { first, .. } if first != position => {
                let detail = format!("position {first} at byte {at}, where {position} should be");
                return Err(StorageError::corrupt(path, detail));
            }
            Next::Frame { records, end, .. } => {
                let count = records.len() as u64;
                each(position, records);
                position = position.saturating_add(count);
                at = end;
            }
        }
    }
}

/// Adds every record of `segment` after `after` to `out`.
pub(crate) fn read_segment(
    segment: &Segment,
    after: JournalPosition,
    out: &mut Vec<(JournalPosition, Bytes)>,
) -> Result<(), StorageError> {
    let mut bytes = read(&segment.path)?;
    bytes.truncate(segment.len);
    check_header(&segment.path, &bytes, segment.first)?;
    let stop = walk(&segment.path, &bytes, segment.first, |first, records| {
        let numbered = (first..).map(JournalPosition).zip(records);
        out.extend(numbered.filter(|(position, _)| *position > after));
    })?;
    if stop.at == segment.len {
        return Ok(());
    }
    Err(StorageError::corrupt(&segment.path, format!("ends at byte {}, not at {}", stop.at, segment.len)))
}

/// Creates the file for the records from `first` on, with `reserve_bytes` of disk space reserved, durably.
pub(crate) fn create(
    directory: &Path,
    first: u64,
    reserve_bytes: u64,
) -> Result<(File, Segment), StorageError> {
    let path = directory.join(format!("journal-{first:020}.log"));
    let file = OpenOptions::new()
        .read(true)
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&path)
        .map_err(|e| StorageError::io("create", &path, e))?;
    reserve(&file, &path, reserve_bytes)?;
    let len = write_header(&file, &path, first)?;
    sync_directory(directory)?;
    Ok((file, Segment { path, first, end: first, len }))
}

/// Reserves disk space, so that most writes change no metadata. This takes a third off each sync, as measured on ext4.
/// A file system that cannot reserve space is used without.
pub(crate) fn reserve(file: &File, path: &Path, bytes: u64) -> Result<(), StorageError> {
    only1mcp_platform::current().reserve_space(file, bytes).map_err(|e| StorageError::io("reserve", path, e))
}

fn write_header(file: &File, path: &Path, first: u64) -> Result<usize, StorageError> {
    file.write_all_at(&encode_file_header(first), 0)
        .and_then(|()| file.sync_all())
        .map_err(|e| StorageError::io("write", path, e))?;
    Ok(FILE_HEADER_BYTES)
}

pub(crate) fn open(path: &Path) -> Result<File, StorageError> {
    OpenOptions::new().read(true).write(true).open(path).map_err(|e| StorageError::io("open", path, e))
}

fn read(path: &Path) -> Result<Bytes, StorageError> {
    std::fs::read(path).map(Bytes::from).map_err(|e| StorageError::io("read", path, e))
}

/// Whether the file's header was never completely written and nothing follows it.
fn is_unfinished(bytes: &Bytes) -> bool {
    is_header_unfinished(bytes) && is_zero(bytes.get(FILE_HEADER_BYTES..).unwrap_or_default())
}

fn check_header(path: &Path, bytes: &Bytes, first: u64) -> Result<(), StorageError> {
    match decode_file_header(bytes) {
        FileHeader::First(found) if found == first => Ok(()),
        FileHeader::First(found) => {
            Err(StorageError::corrupt(path, format!("begins at {found}, its name says {first}")))
        }
        FileHeader::Version(found) => {
            Err(StorageError::Version { path: path.display().to_string(), found, known: VERSION })
        }
        FileHeader::Damaged => Err(StorageError::corrupt(path, "file header")),
    }
}

fn list(directory: &Path) -> Result<Vec<(u64, PathBuf)>, StorageError> {
    let failed = |e| StorageError::io("list", directory, e);
    let mut out = Vec::new();
    for entry in std::fs::read_dir(directory).map_err(failed)? {
        let name = entry.map_err(failed)?.file_name();
        let first =
            name.to_str().and_then(|n| n.strip_prefix("journal-")?.strip_suffix(".log")?.parse().ok());
        out.extend(first.map(|f: u64| (f, directory.join(&name))));
    }
    out.sort();
    Ok(out)
}
