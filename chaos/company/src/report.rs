//! The result of a soak run, as JSON and as text.

use std::fmt;

use serde::Serialize;

use crate::growth::{BASELINE_YEAR, Growth};
use crate::refusals::Refusal;

#[derive(Debug, Serialize)]
pub struct Report {
    /// Whether nothing was refused and nothing grows.
    pub passed: bool,
    /// The simulated days that were run.
    pub days: u64,
    pub calls: u64,
    pub events: u64,
    pub segments: usize,
    pub archived_segments: usize,
    /// Objects read from the archive, including those that are read back after their upload.
    pub archive_downloads: u64,
    pub backups: usize,
    pub replaced_nodes: u64,
    pub erased_people: u64,
    pub key_generations: u32,
    /// How often retention dropped payloads from a segment.
    pub retention_drops: usize,
    /// The largest snapshot of each year.
    pub snapshot_bytes: Vec<u64>,
    pub refusals: Vec<Refusal>,
    /// Empty if the run was too short to judge growth.
    pub tables: Vec<Growth>,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{} days, {} calls, {} events in {} segments",
            self.days, self.calls, self.events, self.segments
        )?;
        writeln!(
            f,
            "{} backups, {} nodes replaced, {} people erased, {} key generations, {} retention drops",
            self.backups, self.replaced_nodes, self.erased_people, self.key_generations, self.retention_drops
        )?;
        writeln!(
            f,
            "{} segments archived, {} objects downloaded",
            self.archived_segments, self.archive_downloads
        )?;
        writeln!(f, "largest snapshot of each year, bytes: {:?}\n", self.snapshot_bytes)?;
        if self.tables.is_empty() {
            writeln!(f, "Growth is not judged: that needs {} years.", BASELINE_YEAR + 1)?;
        } else {
            let baseline = format!("year {BASELINE_YEAR}: rows");
            writeln!(
                f,
                "{:<28}{baseline:>14}{:>12}{:>18}{:>12}{:>12}",
                "table", "bytes", "last year: rows", "bytes", "by design"
            )?;
        }
        for Growth { table, baseline, last, allowed_bytes, grows } in &self.tables {
            writeln!(
                f,
                "{table:<28}{:>14}{:>12}{:>18}{:>12}{allowed_bytes:>12}{}",
                baseline.rows,
                baseline.bytes,
                last.rows,
                last.bytes,
                if *grows { "  GROWS" } else { "" }
            )?;
        }
        writeln!(f)?;
        for refusal in &self.refusals {
            writeln!(f, "REFUSED {refusal}")?;
        }
        write!(f, "{}", if self.passed { "passed" } else { "FAILED" })
    }
}
