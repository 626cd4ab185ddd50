//! Copies segments and cost files from a backup into the stores of a stopped node. A file is named by its content, and
//! is verified against the node's own list, so the backup need not be trusted.

use only1mcp_domain::audit::{ChainHead, ChainedEvent};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::model::PayloadDrop;
use only1mcp_domain::{State, limits};
use only1mcp_storage::{
    Engine, PartWriter, SegmentCopy, SegmentDraft, SegmentEntry, SegmentName, SegmentWriter, Segments,
    StorageError, StoredFile, read_segment, stored_files,
};

use super::expire::without_payload;
use crate::offline::OfflineError;
use crate::store::rows;

const EVENTS_PER_READ: usize = 1_024;

/// The files that a stopped node's rows name.
pub struct StoredHistory {
    pub state: State,
    pub(super) entries: Vec<SegmentEntry>,
}

impl StoredHistory {
    pub fn load(engine: &dyn Engine) -> Result<Self, OfflineError> {
        let loaded = rows::load(engine)?;
        Ok(Self { state: loaded.state, entries: loaded.segments })
    }

    /// Returns all segments and cost files, archived ones included.
    pub fn files(&self) -> Vec<StoredFile> {
        stored_files(&self.entries).collect()
    }

    /// Writes `file` into `to`. If `from` has it only as it was before retention dropped payloads, they are dropped
    /// again. Returns false if `from` has no version of it.
    pub fn import(
        &self,
        file: &StoredFile,
        from: &dyn Segments,
        to: &dyn Segments,
    ) -> Result<bool, StorageError> {
        if from.exists(&file.address)? {
            return copy_file(file, from, to).map(|()| true);
        }
        let Some(name) = file.segment_name() else { return Ok(false) };
        let of_segment = self.state.dropped.range((name.first, 0)..=(name.first, u32::MAX));
        let of_segment: Vec<&PayloadDrop> = of_segment.map(|(_, applied)| &applied.drop).collect();
        let mut drops = Vec::new();
        for drop in of_segment.into_iter().rev().skip_while(|drop| drop.address != name.address) {
            drops.insert(0, drop);
            if let Some(bytes) = from.size(&drop.from, SegmentCopy::Whole)? {
                let old = SegmentName { address: drop.from, bytes, ..name };
                self.repeat_drops(&old, &drops, name.address, from, to)?;
                return file.check(to, SegmentCopy::Whole).map(|()| true);
            }
        }
        Ok(false)
    }

    fn repeat_drops(
        &self,
        old: &SegmentName,
        drops: &[&PayloadDrop],
        expected: Digest,
        from: &dyn Segments,
        to: &dyn Segments,
    ) -> Result<(), StorageError> {
        let previous = self.entries.iter().rfind(|entry| entry.name.last < old.first);
        let head: ChainHead = previous.map(|entry| entry.name.head()).unwrap_or_default();
        let events = usize::try_from(old.last.0.saturating_sub(head.index.0)).unwrap_or(usize::MAX);
        let mut draft = SegmentDraft::after(head, events)?.rewritten();
        for_each_remainder(from, old, drops, |event| draft.add(event))?;
        let plan = draft.finish()?;
        if plan.name.address != expected {
            let detail = "dropping its payloads does not give the segment that this node needs".into();
            return Err(StorageError::Corrupt { what: format!("segment {}", old.address), detail });
        }
        let mut writer = SegmentWriter::begin(to, plan)?;
        for_each_remainder(from, old, drops, |event| writer.add(event))?;
        writer.finish().map(|_| ())
    }
}

/// Calls `take` with each event of a segment, as it is after `drops`.
fn for_each_remainder(
    files: &dyn Segments,
    name: &SegmentName,
    drops: &[&PayloadDrop],
    mut take: impl FnMut(&ChainedEvent) -> Result<(), StorageError>,
) -> Result<(), StorageError> {
    let mut next = name.first;
    while next <= name.last {
        let events = read_segment(files, name, next, EVENTS_PER_READ)?;
        next = AuditIndex(next.0.saturating_add(u64::try_from(events.len()).unwrap_or(u64::MAX).max(1)));
        for event in events {
            take(
                &drops.iter().fold(event, |event, drop| without_payload(&event, &drop.rule, drop.number).0),
            )?;
        }
    }
    Ok(())
}

/// Copies a file between stores with different keys. It replaces an existing copy only once it is verified.
pub fn copy_file(file: &StoredFile, from: &dyn Segments, to: &dyn Segments) -> Result<(), StorageError> {
    to.remove(&file.address, SegmentCopy::Part)?;
    if let Err(error) = write_part(file, from, to).and_then(|()| file.check(to, SegmentCopy::Part)) {
        to.remove(&file.address, SegmentCopy::Part)?;
        return Err(error);
    }
    to.finish(&file.address)
}

fn write_part(file: &StoredFile, from: &dyn Segments, to: &dyn Segments) -> Result<(), StorageError> {
    let mut part = PartWriter::open(to, file.address)?;
    while part.position() < file.bytes {
        let at = part.position();
        // Compressing again would take most of a restore's time.
        match from.read_frame(&file.address, at)? {
            Some(frame) => part.push_frame(&frame)?,
            None => part.push(&from.read(
                &file.address,
                SegmentCopy::Whole,
                at,
                limits::SEGMENT_CHUNK_BYTES_MAX,
            )?)?,
        }
        if part.position() == at {
            return Err(StorageError::Corrupt {
                what: format!("file {}", file.address),
                detail: "it is truncated".into(),
            });
        }
    }
    part.flush()
}
