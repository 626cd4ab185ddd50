//! The file of a cost export. Records are ordered by time, so an interrupted export continues at a time.

use std::path::Path;

use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::audit::progress::SAVE_INTERVAL;
use crate::partial_file::{PartialFile, refuse_resume, saved_state};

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
    checksum: String,
}

pub(super) struct ExportFile {
    file: PartialFile,
    point: ResumePoint,
    saved: Instant,
}

impl ExportFile {
    /// Begins a new file.
    pub(super) fn create(path: &Path, arguments: Vec<String>, position: Position) -> anyhow::Result<Self> {
        let point = ResumePoint { arguments, position, bytes: 0, checksum: String::new() };
        Ok(Self { file: PartialFile::create(path)?, point, saved: Instant::now() })
    }

    /// Continues an interrupted export; `None` if there is none. Errors: that export had other `arguments`.
    pub(super) fn resume(path: &Path, arguments: &[String]) -> anyhow::Result<Option<Self>> {
        let Some(point) = saved_state::<ResumePoint>(path)? else { return Ok(None) };
        if point.arguments != arguments {
            return Err(refuse_resume(
                path,
                "that export had another file, caller, tenant, period, filter or format",
            ));
        }
        let file = PartialFile::reopen(path, point.bytes, &point.checksum)?;
        Ok(Some(Self { file, point, saved: Instant::now() }))
    }

    pub(super) fn position(&self) -> Position {
        self.point.position
    }

    /// Appends the lines that lead up to `position`.
    pub(super) fn append(&mut self, lines: &[u8], position: Position) -> anyhow::Result<()> {
        self.file.append(lines)?;
        self.point.bytes += lines.len() as u64;
        self.point.checksum = self.file.checksum();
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
        self.file.save(&self.point).map(|()| true)
    }

    /// Appends the last lines, and gives the file its name.
    pub(super) fn finish(&mut self, lines: &[u8]) -> anyhow::Result<()> {
        self.file.append(lines)?;
        self.file.finish()
    }
}
