//! Parses one line of an exported file, and makes the checks that need no other line. This is most of the work of a
//! verification, and runs on several threads.

use only1mcp_domain::audit::{self, AuditEvent, event_digest};
use only1mcp_domain::hex;
use only1mcp_domain::ids::Digest;

use super::format::{Line, Trailer, readable};
use super::read::{ExportReadError, line_text};

/// A line after the header.
#[derive(Debug)]
pub enum Item {
    Record(Record),
    /// The last line.
    Trailer(Trailer),
}

#[derive(Debug)]
pub struct Record {
    pub line: u64,
    pub index: u64,
    pub digest: Digest,
    pub hash: Digest,
    /// `None` if the record is only a placeholder.
    pub content: Option<Content>,
    pub has_text: bool,
    /// Index of the event that records the drop of the payload.
    pub expired: Option<u64>,
}

/// What the canonical bytes of a record turned out to be.
#[derive(Debug)]
pub struct Content {
    pub matches_digest: bool,
    pub matches_text: bool,
    /// The event, or why the bytes are none.
    pub event: Result<Box<AuditEvent>, String>,
}

/// Parses the line with the number `line`. `bytes` includes its line feed.
pub fn parse(bytes: &[u8], line: u64) -> Result<Item, ExportReadError> {
    let text = line_text(bytes, line)?;
    let invalid = |problem: String| ExportReadError::Line { line, problem };
    let record: Line = match serde_json::from_str(text) {
        Ok(record) => record,
        Err(error) => {
            return serde_json::from_str(text).map(Item::Trailer).map_err(|_| invalid(error.to_string()));
        }
    };
    let parse_digest = |name: &str, text: &str| {
        Digest::parse_hex(text).ok_or_else(|| invalid(format!("{name} is not 64 hexadecimal characters")))
    };
    let (digest, hash) = (parse_digest("digest", &record.digest)?, parse_digest("hash", &record.hash)?);
    let bytes = record
        .bytes
        .as_deref()
        .map(|text| hex::decode(text).ok_or_else(|| invalid("bytes are not hexadecimal".to_owned())));
    let content = bytes.transpose()?.map(|bytes| {
        let event = audit::decode(&bytes).map(Box::new).map_err(|error| error.to_string());
        Content {
            matches_digest: event_digest(&bytes) == digest,
            matches_text: record.event == event.as_deref().ok().map(readable),
            event,
        }
    });
    Ok(Item::Record(Record {
        line,
        index: record.index,
        digest,
        hash,
        content,
        has_text: record.event.is_some(),
        expired: record.expired.map(|expired| expired.record),
    }))
}
