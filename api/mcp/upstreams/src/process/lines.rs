//! Reads the lines that a process writes. Lines that are too long are skipped, and bytes that are not UTF-8 are
//! replaced.

use only1mcp_inspection::Redactor;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, BufReader};

use crate::process::id_scanner::IdScanner;

/// The capacity of a pipe on Linux, so that one read empties it.
const READ_BYTES: usize = 64 << 10;

pub(crate) struct Lines<R> {
    reader: BufReader<R>,
    bytes_max: usize,
    redactor: Redactor,
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum OutputLine {
    Text(String),
    /// A line beyond the length bound, which is not kept. `answered_id` is the request that it answered, if any.
    TooLong {
        answered_id: Option<u64>,
    },
}

impl<R: AsyncRead + Unpin> Lines<R> {
    pub(crate) fn new(reader: R, bytes_max: usize) -> Self {
        Self {
            reader: BufReader::with_capacity(READ_BYTES, reader),
            bytes_max,
            redactor: Redactor::default(),
        }
    }

    pub(super) fn redacted_by(self, redactor: Redactor) -> Self {
        Self { redactor, ..self }
    }

    /// Returns the next line. `None` at the stream's end.
    pub(crate) async fn next(&mut self) -> Option<OutputLine> {
        let (mut line, mut too_long) = (Vec::new(), None::<IdScanner>);
        loop {
            let chunk = self.reader.fill_buf().await.unwrap_or_default();
            if chunk.is_empty() && line.is_empty() && too_long.is_none() {
                return None;
            }
            let end = memchr::memchr(b'\n', chunk);
            let part = chunk.get(..end.unwrap_or(chunk.len())).unwrap_or_default();
            match &mut too_long {
                Some(scanner) => scanner.read(part),
                None if line.len() + part.len() > self.bytes_max => {
                    let scanner = too_long.insert(IdScanner::default());
                    scanner.read(&std::mem::take(&mut line));
                    scanner.read(part);
                }
                None => line.extend_from_slice(part),
            }
            let (is_last, read) = (chunk.is_empty(), end.map_or(chunk.len(), |end| end + 1));
            self.reader.consume(read);
            if end.is_some() || is_last {
                return Some(match too_long {
                    Some(scanner) => OutputLine::TooLong { answered_id: scanner.answered_id() },
                    None => OutputLine::Text(text_of(self.redactor.bytes(line))),
                });
            }
        }
    }
}

/// Copies only what is not UTF-8, to repair it.
fn text_of(line: Vec<u8>) -> String {
    String::from_utf8(line).unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn all(text: &[u8], bytes_max: usize) -> Vec<OutputLine> {
        let (mut lines, mut found) = (Lines::new(text, bytes_max), Vec::new());
        while let Some(line) = lines.next().await {
            found.push(line);
        }
        found
    }

    #[tokio::test]
    async fn only_lines_beyond_the_bound_are_skipped() {
        let text = |text: &str| OutputLine::Text(text.to_owned());
        let lines = all(b"12345\n123456\n\nab\r\nlast", 5).await;
        assert_eq!(
            lines,
            [text("12345"), OutputLine::TooLong { answered_id: None }, text(""), text("ab\r"), text("last")]
        );
        let long =
            format!("{{\"result\":\"{}\",\"jsonrpc\":\"2.0\",\"id\":7}}\nb", "x".repeat(3 * READ_BYTES));
        assert_eq!(
            all(long.as_bytes(), 5_000).await,
            [OutputLine::TooLong { answered_id: Some(7) }, text("b")]
        );
    }

    #[tokio::test]
    async fn invalid_utf_8_is_replaced() {
        assert_eq!(all(b"caf\xe9!\n", 10).await, [OutputLine::Text("caf\u{fffd}!".to_owned())]);
    }
}
