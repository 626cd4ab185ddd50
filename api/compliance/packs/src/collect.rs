//! Turns the events of a period into the event tables, and into what the report says about the period.

use only1mcp_controls::{History, Timeline};
use only1mcp_domain::audit::{self, AuditEvent, ChainedEvent, EventKind, EventOutcome, Expired};
use only1mcp_domain::model::{Incident, REVIEW_CLOSE_ACTION};
use only1mcp_text::csv_line;

use crate::event_tables::{is_covered, tables};
use crate::gaps::{Losses, check_gaps, is_loss};
use crate::manifest::{Manifest, PackFile, TableSource};
use crate::table::TableWriter;

/// The report lists this many lapses, reviews or steps of incidents. The tables have all.
pub(crate) const REPORT_ROWS_MAX: usize = 500;

#[derive(Default)]
struct Rows {
    lines: String,
    count: u64,
    index_range: Option<(u64, u64)>,
}

/// What consecutive events add to a pack. Batches can be computed on several threads.
pub struct Batch {
    /// For each event table.
    rows: Vec<Rows>,
    /// The erasable texts in those rows, decrypted.
    texts: Rows,
    /// The events that the report or the gaps mention.
    notable: Vec<(u64, AuditEvent)>,
    journaled_calls: u64,
    unreadable: u64,
    pub last_index: u64,
}

impl Batch {
    /// `events`: of all tenants. Those after the period can only reveal that events were lost.
    /// `decrypt` returns an event with its erasable texts decrypted, if it has any.
    pub fn of(
        manifest: &Manifest,
        events: &[ChainedEvent],
        decrypt: impl Fn(&AuditEvent) -> Option<AuditEvent>,
    ) -> Self {
        let tables = tables(manifest);
        let mut batch = Self {
            rows: tables.iter().map(|_| Rows::default()).collect(),
            texts: Rows::default(),
            notable: Vec::new(),
            journaled_calls: 0,
            unreadable: 0,
            last_index: events.last().map_or(0, |event| event.index.0),
        };
        for chained in events.iter().filter(|event| Expired::parse(&event.bytes).is_none()) {
            let Ok(event) = audit::decode(&chained.bytes) else {
                batch.unreadable += 1;
                continue;
            };
            let index = chained.index.0;
            let is_own = is_covered(manifest, index, &event);
            if is_own {
                let mut has_row = false;
                for (table, rows) in tables.iter().zip(&mut batch.rows) {
                    let Some(line) = table.row(index, &event) else { continue };
                    rows.lines.push_str(&line);
                    rows.count += 1;
                    has_row = true;
                    rows.index_range = join(rows.index_range, Some((index, index)));
                }
                if has_row && let Some(shown) = decrypt(&event) {
                    for (field, text) in event.decrypted_fields(&shown) {
                        batch.texts.lines.push_str(&csv_line([
                            index.to_string(),
                            field,
                            text.replace(char::is_control, " "),
                        ]));
                        batch.texts.count += 1;
                    }
                }
                batch.journaled_calls += u64::from(event.detail("seal_mode") == Some("journaled"));
            }
            let is_reported = event.kind == EventKind::ComplianceCheck || event.action == Incident::ACTION;
            if (is_own && is_reported) || is_loss(&event) {
                batch.notable.push((index, decrypt(&event).unwrap_or(event)));
            }
        }
        batch
    }
}

/// Joins a range of indexes with a later one.
pub(crate) fn join(earlier: Option<(u64, u64)>, later: Option<(u64, u64)>) -> Option<(u64, u64)> {
    Some((earlier.or(later)?.0, later.or(earlier)?.1))
}

/// What happened in the period.
pub struct Summary {
    pub(crate) timeline: Timeline,
    /// The events that closed access reviews.
    pub(crate) reviews: Vec<AuditEvent>,
    pub(crate) incidents: Vec<AuditEvent>,
}

/// Takes the batches of a period in order. It holds at most one file of each table.
pub struct Collector {
    writers: Vec<TableWriter>,
    /// A table of its own, because a verifier has no keys to recompute it.
    texts: TableWriter,
    history: History,
    losses: Losses,
    reviews: Vec<AuditEvent>,
    incidents: Vec<AuditEvent>,
}

impl Collector {
    pub fn new(manifest: &Manifest) -> Self {
        let writers = tables(manifest).into_iter().map(|table| {
            TableWriter::new(
                TableSource::Events,
                table.name,
                table.title,
                &table.query(manifest),
                &table.columns(),
            )
        });
        Self {
            writers: writers.collect(),
            texts: TableWriter::new(
                TableSource::Report,
                "decrypted-texts",
                "The encrypted texts of the event tables, decrypted",
                "",
                &["index", "field", "text"],
            ),
            history: History::new(manifest.from_ms, manifest.until_ms()),
            losses: Losses::default(),
            reviews: Vec::new(),
            incidents: Vec::new(),
        }
    }

    /// Returns the files that are full.
    pub fn push(&mut self, batch: Batch) -> Vec<PackFile> {
        self.losses.journaled_calls += batch.journaled_calls;
        self.losses.unreadable += batch.unreadable;
        for (index, event) in batch.notable {
            if is_loss(&event) {
                self.losses.push(index, &event);
                continue;
            }
            self.history.push(index, &event);
            let list = match event.action.as_str() {
                REVIEW_CLOSE_ACTION => &mut self.reviews,
                Incident::ACTION => &mut self.incidents,
                _ => continue,
            };
            if event.outcome == EventOutcome::Success && list.len() < REPORT_ROWS_MAX {
                list.push(event);
            }
        }
        let mut full = Vec::from_iter(self.texts.lines(&batch.texts.lines, batch.texts.count));
        for (writer, rows) in self.writers.iter_mut().zip(batch.rows) {
            writer.entry.index_range = join(writer.entry.index_range, rows.index_range);
            full.extend(writer.lines(&rows.lines, rows.count));
        }
        full
    }

    /// Adds the event tables and the gaps in the period to the manifest. Returns the remaining files.
    pub fn finish(self, manifest: &mut Manifest) -> (Summary, Vec<PackFile>) {
        let (timeline, mut files) = (self.history.finish(), Vec::new());
        manifest.gaps.extend(self.losses.gaps(&timeline));
        manifest.gaps.extend(check_gaps(manifest, &timeline));
        let texts = Some(self.texts).filter(|texts| texts.entry.rows > 0);
        for writer in self.writers.into_iter().chain(texts) {
            let (entry, rest) = writer.finish();
            manifest.tables.push(entry);
            files.extend(rest);
        }
        (Summary { timeline, reviews: self.reviews, incidents: self.incidents }, files)
    }
}
