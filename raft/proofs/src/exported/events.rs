//! Reads the events of an exported file, for checks that need their content. It verifies nothing.

use std::io::{BufRead, Seek};

use only1mcp_domain::audit::AuditEvent;

use super::error::ExportError;
use super::format::Header;
use super::item::Item;
use super::read::Reader;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExportedEvent {
    pub index: u64,
    /// `None` for a placeholder.
    pub event: Option<Box<AuditEvent>>,
    /// Whether the file says that retention dropped the payload.
    pub is_expired: bool,
}

pub struct Events<R>(Reader<R>);

impl<R: BufRead + Seek> Events<R> {
    pub fn open(input: R) -> Result<Self, ExportError> {
        Ok(Self(Reader::open(input)?))
    }

    pub fn header(&self) -> &Header {
        &self.0.header
    }

    /// Returns the next event; `None` after the last.
    pub fn next_event(&mut self) -> Result<Option<ExportedEvent>, ExportError> {
        let Some(Item::Record(record)) = self.0.next_item()? else { return Ok(None) };
        let is_expired = record.expired.is_some() && record.content.is_none();
        let event = record.content.and_then(|content| content.event.ok());
        Ok(Some(ExportedEvent { index: record.index, event, is_expired }))
    }
}
