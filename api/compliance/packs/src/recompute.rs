//! Computes the event tables of a pack again from an export of the trail, and compares them row by row. So it also finds
//! what the node that made the pack left out or changed.

use std::io::{BufRead, Read as _};

use only1mcp_proofs::ProofError;
use only1mcp_proofs::exported::{ExportedEvent, Header};
use only1mcp_text::csv_line;

use crate::collect::join;
use crate::event_tables::{EventTable, PREFIX, is_covered, tables};
use crate::manifest::{Manifest, TableEntry};
use crate::verify::{Pack, PackFiles, edited, unreadable};

/// Far more than the row of any event.
const LINE_BYTES_MAX: u64 = 4 << 20;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Recomputed {
    /// Rows that equal their events.
    pub rows: u64,
    /// Rows whose events have expired since the pack was made.
    pub expired_rows: u64,
    /// Events in the pack's range of which the export has only the hash. The exporting node says that they are other
    /// tenants', or have expired.
    pub hidden_events: u64,
}

/// Takes all events of a verified export, in order.
pub struct Recomputation<'p> {
    manifest: &'p Manifest,
    cursors: Vec<Cursor<'p>>,
    /// Whether the export is known to begin before the period.
    has_start: bool,
    counts: Recomputed,
}

/// Reads the rows of one table across its files.
struct Cursor<'p> {
    table: &'static EventTable,
    entry: &'p TableEntry,
    files: &'p dyn PackFiles,
    unread: std::slice::Iter<'p, String>,
    file: Option<Box<dyn BufRead + 'p>>,
    /// The next row, and its index; `None` at the end.
    line: String,
    index: Option<u64>,
    rows: u64,
    index_range: Option<(u64, u64)>,
}

impl<'p> Recomputation<'p> {
    /// The pack is verified, and the export agrees with [`Pack::checkpoints`].
    /// Errors: `NOT_COVERED`, `ROW_DROPPED`, `PACK_EDITED`.
    pub fn new(pack: &'p Pack<'p>, export: &Header) -> Result<Self, ProofError> {
        let manifest = &pack.manifest;
        if export.tenant != "*" && export.tenant != manifest.tenant {
            let detail =
                format!("the export is of tenant {}, the pack of {}", export.tenant, manifest.tenant);
            return Err(ProofError::new("NOT_COVERED", detail));
        }
        let mut cursors = Vec::new();
        for table in tables(manifest) {
            let entry = manifest.tables.iter().find(|entry| entry.name == table.name);
            let entry = entry.ok_or_else(|| {
                ProofError::new("ROW_DROPPED", format!("the pack lacks the table {}", table.name))
            })?;
            let (files, unread, line) = (pack.files, entry.files.iter(), String::new());
            cursors.push(Cursor {
                table,
                entry,
                files,
                unread,
                file: None,
                line,
                index: None,
                rows: 0,
                index_range: None,
            });
        }
        let mut compared: Vec<&String> = cursors.iter().flat_map(|cursor| &cursor.entry.files).collect();
        let mut listed: Vec<&String> =
            manifest.files.iter().map(|file| &file.name).filter(|name| name.starts_with(PREFIX)).collect();
        compared.sort();
        listed.sort();
        if compared != listed {
            return Err(edited("the files of the event tables are not those that the manifest lists"));
        }
        cursors.iter_mut().try_for_each(Cursor::advance)?;
        Ok(Self { manifest, cursors, has_start: export.start.index == 0, counts: Recomputed::default() })
    }

    /// Errors: `ROW_DROPPED`, `ROW_ADDED`, `ROW_CHANGED`, `NOT_COVERED`.
    pub fn push(&mut self, exported: &ExportedEvent) -> Result<(), ProofError> {
        let (manifest, index, event) = (self.manifest, exported.index, exported.event.as_deref());
        self.has_start |= event.is_some_and(|event| event.log_time.0 < manifest.from_ms);
        if index >= manifest.first_index {
            self.check_start()?;
            self.counts.hidden_events += u64::from(event.is_none() && index <= manifest.last_index);
        }
        let covered = event.filter(|event| is_covered(manifest, index, event));
        for cursor in &mut self.cursors {
            let expected = covered.and_then(|event| cursor.table.row(index, event));
            match (cursor.index, expected) {
                (Some(next), _) if next < index => return Err(cursor.added("it is repeated or out of order")),
                (Some(next), Some(line)) if next == index && line == cursor.line => self.counts.rows += 1,
                (Some(next), Some(line)) if next == index => {
                    let detail = format!(
                        "the row of event {index} in {} should be: {}",
                        cursor.table.name,
                        line.trim_end()
                    );
                    return Err(ProofError::new("ROW_CHANGED", detail));
                }
                (_, Some(_)) => {
                    let detail = format!("{} lacks the row of event {index}", cursor.table.name);
                    return Err(ProofError::new("ROW_DROPPED", detail));
                }
                (Some(next), None) if next == index && exported.is_expired => self.counts.expired_rows += 1,
                (Some(next), None) if next == index && event.is_none() => {
                    return Err(cursor.added(
                        "the export has only its hash. If it has expired, use an export of all tenants",
                    ));
                }
                (Some(next), None) if next == index => {
                    return Err(cursor.added("that event does not belong in the table"));
                }
                (_, None) => continue,
            }
            cursor.advance()?;
        }
        Ok(())
    }

    /// Errors: `ROW_ADDED`, `PACK_EDITED`, `NOT_COVERED`.
    pub fn finish(self) -> Result<Recomputed, ProofError> {
        self.check_start()?;
        for cursor in &self.cursors {
            if cursor.index.is_some() {
                return Err(cursor.added("the trail has no such event"));
            }
            if (cursor.rows, cursor.index_range) != (cursor.entry.rows, cursor.entry.index_range) {
                return Err(edited(format!(
                    "the manifest misstates the row count or index range of {}",
                    cursor.table.name
                )));
            }
        }
        Ok(self.counts)
    }

    /// The manifest's own first index is no evidence that the period has no earlier event.
    fn check_start(&self) -> Result<(), ProofError> {
        let detail = "the export has no event from before the period, so it cannot show where the period begins: export from \
                      an earlier event";
        if self.has_start { Ok(()) } else { Err(ProofError::new("NOT_COVERED", detail)) }
    }
}

impl Cursor<'_> {
    fn added(&self, why: &str) -> ProofError {
        let (table, index) = (self.table.name, self.index.unwrap_or_default());
        ProofError::new("ROW_ADDED", format!("{table} has an extra row for event {index}: {why}"))
    }

    /// Reads the next line of the current file. Returns false at its end.
    fn read_line(&mut self) -> Result<bool, ProofError> {
        self.line.clear();
        let Some(file) = &mut self.file else { return Ok(false) };
        let read = file.by_ref().take(LINE_BYTES_MAX).read_line(&mut self.line);
        read.map(|length| length > 0).map_err(|error| unreadable(self.table.name, error))
    }

    fn advance(&mut self) -> Result<(), ProofError> {
        let files = self.files;
        while !self.read_line()? {
            let Some(name) = self.unread.next() else {
                self.index = None;
                return Ok(());
            };
            self.file = Some(files.open(name).map_err(|error| unreadable(name, error))?);
            if !self.read_line()? || self.line != csv_line(self.table.columns()) {
                return Err(ProofError::new(
                    "ROW_CHANGED",
                    format!("{name} does not begin with the header of its table"),
                ));
            }
        }
        let index = self.line.split(',').next().and_then(|first| first.parse::<u64>().ok());
        let index = index.ok_or_else(|| {
            ProofError::new("ROW_ADDED", format!("{} has a row without an index", self.table.name))
        })?;
        self.index = Some(index);
        self.rows += 1;
        self.index_range = join(self.index_range, Some((index, index)));
        Ok(())
    }
}
