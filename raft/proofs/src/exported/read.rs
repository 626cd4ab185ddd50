//! Reads an exported file line by line. Errors name the number of the damaged line.

use std::io::{BufRead, Read as _, Seek, SeekFrom};

use only1mcp_domain::ids::Digest;

use super::format::{FORMAT, Header, Line, Trailer};
use crate::text::unhex;

/// The longest line that is read, which limits what a forged file can cost.
const LINE_BYTES_MAX: u64 = 1 << 20;

/// Why a file cannot be read as an export.
#[derive(Debug, thiserror::Error)]
pub enum ExportReadError {
    #[error("the file cannot be read: {0}")]
    Io(#[from] std::io::Error),
    #[error("the file has no header line")]
    NoHeader,
    #[error("the header is of format {found:?}; this binary reads {FORMAT:?}")]
    Format { found: String },
    #[error("there are more lines after the exporter's signature, which must be the last line")]
    AfterTheEnd,
    #[error("line {line}: {problem}")]
    Line { line: u64, problem: String },
}

/// One record of the file, its hexadecimal text decoded.
#[derive(Clone, PartialEq, Debug)]
pub struct Record {
    pub line: u64,
    pub index: u64,
    pub digest: Digest,
    pub hash: Digest,
    /// `None` if the record is only a placeholder.
    pub bytes: Option<Vec<u8>>,
    pub event: Option<serde_json::Value>,
    /// Index of the event that records the drop of the payload.
    pub expired: Option<u64>,
}

/// A line after the header.
#[derive(Clone, PartialEq, Debug)]
pub enum Item {
    Record(Record),
    /// The last line.
    Trailer(Trailer),
}

/// Returns the last line of the file, unless it is too long. Afterwards the input is at its beginning again.
pub fn last_line(input: &mut (impl BufRead + Seek)) -> Result<Option<String>, ExportReadError> {
    let end = input.seek(SeekFrom::End(0))?;
    input.seek(SeekFrom::Start(end.saturating_sub(LINE_BYTES_MAX)))?;
    let mut tail = Vec::new();
    input.by_ref().take(LINE_BYTES_MAX).read_to_end(&mut tail)?;
    input.seek(SeekFrom::Start(0))?;
    let text = tail.strip_suffix(b"\n").unwrap_or(&tail);
    let line = text.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
    Ok(String::from_utf8(line.to_vec()).ok())
}

/// A reader for the lines after the header.
#[derive(Debug)]
pub struct Reader<R> {
    input: R,
    line: u64,
    pub header: Header,
}

impl<R: BufRead> Reader<R> {
    /// Reads the header.
    pub fn open(mut input: R) -> Result<Self, ExportReadError> {
        only1mcp_text::skip_byte_order_mark(&mut input)?;
        let text = next_line(&mut input, 1)?.ok_or(ExportReadError::NoHeader)?;
        let named: serde_json::Value = serde_json::from_str(&text).map_err(|_| ExportReadError::NoHeader)?;
        let found =
            named.get("format").and_then(|format| format.as_str()).ok_or(ExportReadError::NoHeader)?;
        if found != FORMAT {
            return Err(ExportReadError::Format { found: found.to_owned() });
        }
        let header = serde_json::from_value(named);
        let header = header.map_err(|error| ExportReadError::Line { line: 1, problem: error.to_string() })?;
        Ok(Self { input, line: 1, header })
    }

    /// Reads the next line. `None` at the end of the file.
    pub fn next_item(&mut self) -> Result<Option<Item>, ExportReadError> {
        let line = self.line + 1;
        let Some(text) = next_line(&mut self.input, line)? else { return Ok(None) };
        self.line = line;
        let fault = |problem: String| ExportReadError::Line { line, problem };
        let record: Line = match serde_json::from_str(&text) {
            Ok(record) => record,
            Err(error) => {
                let trailer = serde_json::from_str(&text).map_err(|_| fault(error.to_string()))?;
                return Ok(Some(Item::Trailer(trailer)));
            }
        };
        let digest = |name: &str, text: &str| {
            Digest::parse_hex(text).ok_or_else(|| fault(format!("{name} is not 64 hexadecimal characters")))
        };
        let bytes = record
            .bytes
            .as_deref()
            .map(|text| unhex(text).ok_or_else(|| fault("bytes are not hexadecimal".to_owned())));
        Ok(Some(Item::Record(Record {
            line,
            index: record.index,
            digest: digest("digest", &record.digest)?,
            hash: digest("hash", &record.hash)?,
            bytes: bytes.transpose()?,
            event: record.event,
            expired: record.expired.map(|expired| expired.record),
        })))
    }
}

fn next_line(input: &mut impl BufRead, line: u64) -> Result<Option<String>, ExportReadError> {
    let mut text = Vec::new();
    let read = input.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut text)?;
    if read == 0 {
        return Ok(None);
    }
    if !text.ends_with(b"\n") {
        let problem = if u64::try_from(read).unwrap_or(u64::MAX) < LINE_BYTES_MAX {
            "the file was cut in the middle of this line".to_owned()
        } else {
            format!("is longer than {LINE_BYTES_MAX} bytes")
        };
        return Err(ExportReadError::Line { line, problem });
    }
    let not_utf8 = |_| {
        let problem = "is not UTF-8: save the file as UTF-8, or export it again".to_owned();
        ExportReadError::Line { line, problem }
    };
    String::from_utf8(text).map(Some).map_err(not_utf8)
}
