//! Splits a long table into files of bounded size, each with the table's header.

use only1mcp_cluster::{FileReceiver, ReportFailure, ReportFile};

/// A file ends with the first line that reaches this size.
const PART_BYTES: usize = 32 << 20;

pub(crate) fn media_type(extension: &str) -> &'static str {
    match extension {
        "csv" => "text/csv; charset=utf-8",
        "html" => "text/html; charset=utf-8",
        "json" => "application/json",
        _ => "application/x-ndjson",
    }
}

/// The files `NAME.csv`, `NAME-part2.csv` and so on.
pub struct Parts<'f> {
    files: &'f mut dyn FileReceiver,
    name: String,
    extension: &'static str,
    header: Vec<u8>,
    content: Vec<u8>,
    part_bytes: usize,
    sent: u32,
}

impl<'f> Parts<'f> {
    pub fn new(
        files: &'f mut dyn FileReceiver,
        name: String,
        extension: &'static str,
        header: Vec<u8>,
    ) -> Self {
        Self { files, name, extension, content: header.clone(), header, part_bytes: PART_BYTES, sent: 0 }
    }

    pub fn with_part_bytes(self, part_bytes: usize) -> Self {
        Self { part_bytes, ..self }
    }

    /// The current file, to which whole lines can be added.
    pub fn content(&mut self) -> &mut Vec<u8> {
        &mut self.content
    }

    pub async fn send_if_full(&mut self) -> Result<(), ReportFailure> {
        if self.content.len() >= self.part_bytes { self.send().await } else { Ok(()) }
    }

    /// Sends the rest. A table without rows is one file with only the header.
    pub async fn finish(mut self) -> Result<(), ReportFailure> {
        if self.sent == 0 || self.content.len() > self.header.len() { self.send().await } else { Ok(()) }
    }

    async fn send(&mut self) -> Result<(), ReportFailure> {
        self.sent += 1;
        let part = if self.sent == 1 { String::new() } else { format!("-part{}", self.sent) };
        let name = format!("{}{part}.{}", self.name, self.extension);
        let content = std::mem::replace(&mut self.content, self.header.clone());
        self.files.receive(ReportFile { name, media_type: media_type(self.extension), content }).await
    }
}
