//! The file of a cost export in progress. It gets its name only when it is complete. Until then, a state file beside it
//! says up to which time its records are durable. Records are ordered by time, so the export continues from there.

use std::fs::{File, OpenOptions};
use std::io::{Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::audit::progress::{SAVE_INTERVAL, cannot_resume, read_state, remove_state, write_state};

/// How far an export has come.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Position {
    /// The part of the period that is left.
    pub(super) from_ms: u64,
    pub(super) to_ms: u64,
    /// The number of records before it, and their sum in pico-USD.
    pub(super) records: u64,
    pub(super) cost: i128,
}

/// The content of the state file.
#[derive(Serialize, Deserialize)]
struct ResumePoint {
    /// The options that decide what the file holds.
    arguments: Vec<String>,
    position: Position,
    bytes: u64,
}

pub(super) struct ExportFile {
    path: PathBuf,
    file: File,
    point: ResumePoint,
    saved: Instant,
}

fn partial_path(path: &Path) -> PathBuf {
    path.with_extension("partial")
}

fn state_path(path: &Path) -> PathBuf {
    path.with_extension("partial.state")
}

impl ExportFile {
    /// Begins a new file.
    pub(super) fn create(path: &Path, arguments: Vec<String>, position: Position) -> anyhow::Result<Self> {
        remove_state(&state_path(path))?;
        Self::open(path, ResumePoint { arguments, position, bytes: 0 })
    }

    /// Continues an interrupted export; `None` if there is none. Errors: that export had other `arguments`.
    pub(super) fn resume(path: &Path, arguments: &[String]) -> anyhow::Result<Option<Self>> {
        let state_path = state_path(path);
        let Some(text) = read_state(&state_path)? else { return Ok(None) };
        let refused = |why| cannot_resume(&state_path, why);
        let point: ResumePoint =
            serde_json::from_str(&text).map_err(|_| refused("it is not the state of a cost export"))?;
        if point.arguments != arguments {
            return Err(refused("that export had another file, tenant, period or format"));
        }
        if std::fs::metadata(partial_path(path)).map_or(0, |file| file.len()) < point.bytes {
            return Err(refused("the partial file is missing or too short"));
        }
        Self::open(path, point).map(Some)
    }

    /// Opens the partial file, and discards what follows `point`.
    fn open(path: &Path, point: ResumePoint) -> anyhow::Result<Self> {
        let partial = partial_path(path);
        let open = || -> std::io::Result<File> {
            let mut file = OpenOptions::new().create(true).truncate(false).write(true).open(&partial)?;
            file.set_len(point.bytes)?;
            file.seek(SeekFrom::End(0))?;
            Ok(file)
        };
        let file = open().with_context(|| format!("cannot write {}", partial.display()))?;
        Ok(Self { path: path.to_owned(), file, point, saved: Instant::now() })
    }

    pub(super) fn position(&self) -> Position {
        self.point.position
    }

    /// Appends the lines that lead up to `position`.
    pub(super) fn append(&mut self, lines: &[u8], position: Position) -> anyhow::Result<()> {
        let written = self.file.write_all(lines);
        written.with_context(|| format!("cannot write {}", partial_path(&self.path).display()))?;
        self.point.bytes += lines.len() as u64;
        self.point.position = position;
        if self.saved.elapsed() >= SAVE_INTERVAL {
            self.save()?;
        }
        Ok(())
    }

    /// Makes the position durable. Returns false if no record was written yet.
    pub(super) fn save(&mut self) -> anyhow::Result<bool> {
        if self.point.position.records == 0 {
            return Ok(false);
        }
        self.saved = Instant::now();
        self.file.sync_data()?;
        write_state(&state_path(&self.path), &serde_json::to_string(&self.point)?).map(|()| true)
    }

    /// Appends the last lines, and gives the file its name.
    pub(super) fn finish(&mut self, lines: &[u8]) -> anyhow::Result<()> {
        let finished = self.file.write_all(lines).and_then(|()| self.file.sync_all());
        let renamed = finished.and_then(|()| std::fs::rename(partial_path(&self.path), &self.path));
        renamed.with_context(|| format!("cannot write {}", self.path.display()))?;
        remove_state(&state_path(&self.path))
    }
}
