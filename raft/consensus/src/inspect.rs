//! Checks the rows and segments of a stopped node and reports what is wrong with them. Writes nothing.

use std::collections::BTreeSet;

use only1mcp_domain::audit::{ChainHead, Verifier};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::blob::BlobKind;
use only1mcp_storage::{Engine, SegmentCopy, SegmentName, Segments, stored_files};

use crate::store::rows;

/// Events read at a time.
const EVENTS_PER_READ: usize = 1_024;

/// The contents of rows and segments, and the faults found in them.
#[derive(Debug)]
pub struct Inspected {
    /// Index of the last entry applied; `None` before the first.
    pub applied: Option<u64>,
    /// Index of the last snapshot installed from another node.
    pub installed: Option<u64>,
    /// The chain's head according to the state: the events have to end there.
    pub head: ChainHead,
    pub segments: Vec<SegmentName>,
    /// How many of them are archived, and therefore not checked.
    pub archived: usize,
    /// Complete segment files that no row names.
    pub unnamed: Vec<Digest>,
    /// The faults found, in the order of the chain.
    pub faults: Vec<InspectError>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InspectError {
    #[error("{detail}")]
    Rows { detail: String },
    #[error("events {first} to {last}, file {address}: {detail}")]
    Segment { first: AuditIndex, last: AuditIndex, address: Digest, detail: String },
    #[error("the audit chain: {detail}")]
    Chain { detail: String },
}

/// Loads the state, checks every segment that the rows name, and recomputes the chain from its first event to the head.
pub fn inspect(engine: &dyn Engine, files: &dyn Segments) -> Inspected {
    let mut out = Inspected {
        applied: None,
        installed: None,
        head: ChainHead::default(),
        segments: Vec::new(),
        archived: 0,
        unnamed: Vec::new(),
        faults: Vec::new(),
    };
    let entries = match rows::load(engine) {
        Ok(loaded) => {
            out.applied = loaded.meta.last_log_id.as_ref().map(|id| id.index);
            out.installed = loaded.installed.as_ref().map(|id| id.index);
            out.head = loaded.state.chain;
            loaded.segments
        }
        Err(error) => {
            out.faults.push(InspectError::Rows { detail: error.to_string() });
            return out;
        }
    };
    out.segments = entries.iter().map(|entry| entry.name).collect();
    out.archived = entries.iter().filter(|entry| entry.archived).count();
    for file in stored_files(&entries).filter(|file| !file.archived) {
        if let Err(error) = file.check(files, SegmentCopy::Whole) {
            out.faults.push(InspectError::Segment {
                first: file.first,
                last: file.last,
                address: file.address,
                detail: error.to_string(),
            });
        }
    }
    let closed = out.segments.last().map(SegmentName::head).unwrap_or_default();
    if let Err(detail) = check_open_events(engine, closed, out.head) {
        out.faults.push(InspectError::Chain { detail });
    }
    match files.addresses() {
        Ok(addresses) => {
            let named: BTreeSet<Digest> = out.segments.iter().map(|name| name.address).collect();
            let is_unnamed = |address: &Digest| !named.contains(address) && BlobKind::of(address).is_none();
            out.unnamed = addresses.into_iter().filter(is_unnamed).collect();
        }
        Err(error) => out.faults.push(InspectError::Rows { detail: error.to_string() }),
    }
    out
}

/// Verifies the events that are still rows, from the last segment to the head.
fn check_open_events(engine: &dyn Engine, closed: ChainHead, head: ChainHead) -> Result<(), String> {
    let mut verifier = Verifier::after(closed).expecting_head(head);
    loop {
        let next = AuditIndex(verifier.head().index.0.saturating_add(1));
        let events = rows::audit_events(engine, next, EVENTS_PER_READ).map_err(|error| error.to_string())?;
        if events.is_empty() {
            break;
        }
        for event in &events {
            verifier.push(event).map_err(|fault| fault.to_string())?;
        }
    }
    let end = verifier.finish().map_err(|fault| fault.to_string())?;
    if end == head {
        Ok(())
    } else {
        Err(format!("it continues to event {}, past its head {}", end.index, head.index))
    }
}
