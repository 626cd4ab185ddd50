//! Writes the cost records of a period in one of the export formats.

use std::io::{self, Write};

use jiff::tz::TimeZone;
use only1mcp_cluster::Period;
use only1mcp_domain::model::Schedule;
use only1mcp_proto::admin as pb;

use crate::focus::{FocusVersion, FocusWriter};
use crate::record_line::{write_csv, write_csv_header, write_json};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExportFormat {
    Csv,
    JsonLines,
    Focus(FocusVersion),
}

impl ExportFormat {
    pub fn of(schedule: &Schedule) -> Self {
        match schedule.format() {
            "jsonl" => Self::JsonLines,
            Schedule::FOCUS => Self::Focus(schedule.focus_version.parse().unwrap_or_default()),
            _ => Self::Csv,
        }
    }

    pub fn extension(self) -> &'static str {
        if self == Self::JsonLines { "jsonl" } else { "csv" }
    }
}

pub struct ExportWriter {
    format: ExportFormat,
    focus: Option<FocusWriter>,
}

impl ExportWriter {
    /// `zone` defines the days and months of FOCUS.
    pub fn new(format: ExportFormat, zone: &TimeZone, period: Period) -> Self {
        let focus = match format {
            ExportFormat::Focus(version) => Some(FocusWriter::new(version, zone.clone(), period)),
            ExportFormat::Csv | ExportFormat::JsonLines => None,
        };
        Self { format, focus }
    }

    /// Writes what each file begins with.
    pub fn header(&self, out: &mut impl Write) -> io::Result<()> {
        match &self.focus {
            Some(focus) => focus.header(out),
            None if self.format == ExportFormat::Csv => write_csv_header(out),
            None => Ok(()),
        }
    }

    /// Takes the next record in the order of time. Only whole lines are written, possibly none.
    pub fn record(&mut self, out: &mut impl Write, record: &pb::CostRecord) -> io::Result<()> {
        match &mut self.focus {
            Some(focus) => focus.record(out, record),
            None if self.format == ExportFormat::Csv => write_csv(out, record),
            None => write_json(out, record),
        }
    }

    /// Writes the lines that are still held.
    pub fn finish(&mut self, out: &mut impl Write) -> io::Result<()> {
        self.focus.as_mut().map_or(Ok(()), |focus| focus.flush(out))
    }
}
