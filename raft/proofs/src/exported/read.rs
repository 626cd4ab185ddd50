//! Reads an exported file line by line. It reads ahead, and parses chunks of lines on several threads. Errors name the
//! number of the damaged line.

use std::collections::VecDeque;
use std::io::{BufRead, Read as _, Seek, SeekFrom};
use std::num::NonZero;
use std::ops::Range;
use std::thread::{self, JoinHandle};

use serde::{Deserialize, Serialize};

use super::format::{FORMAT, Header};
use super::item::{self, Item};

/// A chunk ends with the first line that reaches this size.
const CHUNK_BYTES: usize = 512 << 10;
/// More threads would wait for the one that links the events.
const THREADS_MAX: usize = 16;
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

/// A place between two lines.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Position {
    /// The number of bytes before it.
    pub offset: u64,
    /// The number of lines before it.
    pub line: u64,
}

/// Parsed lines, each with the position after it.
type Chunk = Vec<(Position, Result<Item, ExportReadError>)>;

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
pub struct Reader<R> {
    input: R,
    pub header: Header,
    /// The position after the last item that was returned.
    returned: Position,
    /// The position of the input.
    read: Position,
    parsing: VecDeque<JoinHandle<Chunk>>,
    parsed: <Chunk as IntoIterator>::IntoIter,
    threads: usize,
}

impl<R: BufRead + Seek> Reader<R> {
    /// Reads the header.
    pub fn open(mut input: R) -> Result<Self, ExportReadError> {
        only1mcp_text::skip_byte_order_mark(&mut input)?;
        let mut bytes = Vec::new();
        if read_line(&mut input, &mut bytes)? == 0 {
            return Err(ExportReadError::NoHeader);
        }
        let named: serde_json::Value =
            serde_json::from_str(line_text(&bytes, 1)?).map_err(|_| ExportReadError::NoHeader)?;
        let found =
            named.get("format").and_then(|format| format.as_str()).ok_or(ExportReadError::NoHeader)?;
        if found != FORMAT {
            return Err(ExportReadError::Format { found: found.to_owned() });
        }
        let header = serde_json::from_value(named);
        let header = header.map_err(|error| ExportReadError::Line { line: 1, problem: error.to_string() })?;
        let read = Position { offset: input.stream_position()?, line: 1 };
        // One chunk more than there are CPUs, so that none is idle while a finished chunk is checked.
        let threads = thread::available_parallelism().map_or(1, NonZero::get).min(THREADS_MAX) + 1;
        let (parsing, parsed) = (VecDeque::new(), Vec::new().into_iter());
        Ok(Self { input, header, returned: read, read, parsing, parsed, threads })
    }

    /// Returns the position after the last item.
    pub fn position(&self) -> Position {
        self.returned
    }

    /// Continues at a position that a reader of the same file returned.
    pub fn seek(&mut self, position: Position) -> Result<(), ExportReadError> {
        self.input.seek(SeekFrom::Start(position.offset))?;
        self.parsing.clear();
        (self.returned, self.read, self.parsed) = (position, position, Vec::new().into_iter());
        Ok(())
    }

    /// Returns the next line. `None` at the end of the file.
    pub fn next_item(&mut self) -> Result<Option<Item>, ExportReadError> {
        loop {
            if let Some((position, item)) = self.parsed.next() {
                self.returned = position;
                return item.map(Some);
            }
            while self.parsing.len() < self.threads && self.start_chunk()? {}
            let Some(oldest) = self.parsing.pop_front() else { return Ok(None) };
            self.parsed = oldest.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)).into_iter();
        }
    }

    /// Reads the next chunk and starts to parse it. Returns false at the end of the file.
    fn start_chunk(&mut self) -> Result<bool, ExportReadError> {
        let (mut bytes, mut lines) = (Vec::new(), Vec::new());
        while bytes.len() < CHUNK_BYTES {
            let start = bytes.len();
            let length = read_line(&mut self.input, &mut bytes)?;
            if length == 0 {
                break;
            }
            let Position { offset, line } = self.read;
            self.read = Position { offset: offset.saturating_add(length), line: line.saturating_add(1) };
            lines.push((self.read, start..bytes.len()));
        }
        if lines.is_empty() {
            return Ok(false);
        }
        self.parsing.push_back(thread::Builder::new().spawn(move || {
            let line = |range: Range<usize>| bytes.get(range).unwrap_or_default();
            lines.into_iter().map(|(end, range)| (end, item::parse(line(range), end.line))).collect()
        })?);
        Ok(true)
    }
}

/// Appends the next line, or as much of it as a line may have. Returns its length.
fn read_line(input: &mut impl BufRead, bytes: &mut Vec<u8>) -> std::io::Result<u64> {
    input.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', bytes).map(|length| length as u64)
}

/// Checks that a line is complete and UTF-8.
pub(super) fn line_text(bytes: &[u8], line: u64) -> Result<&str, ExportReadError> {
    let invalid = |problem: &str| ExportReadError::Line { line, problem: problem.to_owned() };
    if bytes.ends_with(b"\n") {
        str::from_utf8(bytes).map_err(|_| invalid("is not UTF-8: save the file as UTF-8, or export it again"))
    } else if (bytes.len() as u64) < LINE_BYTES_MAX {
        Err(invalid("the file was cut in the middle of this line"))
    } else {
        Err(invalid(&format!("is longer than {LINE_BYTES_MAX} bytes")))
    }
}
