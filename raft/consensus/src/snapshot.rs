//! Snapshots: all rows of the state at one log index, the names of the closed segments, and the audit events after
//! them.
//!
//! A snapshot of this node's own is a clone of shared maps. Its frames are made one at a time while they are sent. A
//! snapshot from another node is kept on disk, up to `limits::SNAPSHOT_BYTES_MAX`, and replaces the rows only once it
//! is checked: see `received_snapshot.rs`.
//!
//! History adds only the names of its segments and the Merkle roots of archived ones, about 200 bytes for 8,000 calls.
//! The segments themselves are fetched afterwards, and only those that are missing.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::{self, BoxStream};
use only1mcp_domain::State;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::limits;
use only1mcp_domain::row::RowValue;
use only1mcp_proto::image::{FORMAT_WITH_FILES, ImageError, encode_frame as encode};
use only1mcp_proto::{codec, snapshot as wire};
use only1mcp_storage::{SegmentEntry, SegmentName, StorageError};
use sha3::{Digest as _, Sha3_256};
use tokio::sync::mpsc;

use crate::convert;
use crate::received_snapshot::{SnapshotReceiver, VerifiedSnapshot};
use crate::store::{SideTableRows, rows};
use crate::trail::{RootReader, SnapshotCosts, StoredRoots, Trail, TrailError, segment_to_wire};
use crate::types::SnapshotMeta;

/// Segment names in one frame.
const NAMES_PER_FRAME: usize = 1_024;

/// Why received bytes are not a valid snapshot, or why none could be made.
#[derive(Debug, Clone, thiserror::Error)]
pub enum SnapshotError {
    #[error("the snapshot is truncated after {frames} frames")]
    Cut { frames: usize },
    #[error("frame {frame}: {problem}")]
    Frame { frame: usize, problem: String },
    #[error("the snapshot's {what} is not what its header or trailer says")]
    Mismatch { what: &'static str },
    #[error("the snapshot is larger than {max} bytes")]
    TooLarge { max: u64 },
    #[error("a snapshot could not be stored on disk: {0}")]
    Spool(#[from] StorageError),
    #[error(transparent)]
    Rows(#[from] rows::LoadError),
    #[error(transparent)]
    Trail(#[from] TrailError),
    #[error(transparent)]
    Chain(#[from] only1mcp_domain::audit::ChainError),
}

impl From<ImageError> for SnapshotError {
    fn from(fault: ImageError) -> Self {
        match fault {
            ImageError::Cut { frames } => Self::Cut { frames },
            ImageError::Frame { frame, problem } => Self::Frame { frame, problem },
            ImageError::Mismatch { what } => Self::Mismatch { what },
            ImageError::Chain(fault) => Self::Chain(fault),
        }
    }
}

/// The state at one log index, with access to its audit events.
pub struct SnapshotPoint {
    pub state: State,
    pub meta: SnapshotMeta,
    pub trail: Arc<Trail>,
    /// Names of the segments that were closed at that index, as they were then. If payloads were dropped from a segment
    /// since, its name has changed, but this state has no record of the drop.
    pub names: Vec<SegmentName>,
}

/// The snapshot data that openraft passes between its parts.
pub enum SnapshotData {
    Live(Arc<SnapshotPoint>),
    /// Received from another node and checked.
    Received(Box<VerifiedSnapshot>),
}

/// Frames being sent. Each is made when it is needed.
pub type FrameStream = BoxStream<'static, Result<Bytes, SnapshotError>>;

/// Frames made in advance.
const FRAMES_AHEAD: usize = 1;

impl SnapshotData {
    pub fn into_frames(self) -> FrameStream {
        match self {
            SnapshotData::Live(point) => stream_frames(point),
            SnapshotData::Received(verified) => stream::iter(verified.into_frames()).boxed(),
        }
    }

    /// Checks the whole snapshot, and that its position is `expected`. A received snapshot was checked before, so only
    /// its position is compared.
    pub fn verify(self, expected: &SnapshotMeta) -> Result<VerifiedSnapshot, SnapshotError> {
        match self {
            SnapshotData::Live(point) => {
                let mut receiving = SnapshotReceiver::begin(point.trail.shared_files())?;
                for frame in frames(&point)? {
                    receiving.take(&frame?)?;
                }
                receiving.finish()?.check_position(expected)
            }
            SnapshotData::Received(verified) => verified.check_position(expected),
        }
    }
}

/// Makes the frames in a task of its own, which borrows from the state. So only one frame is in memory, and no copy of
/// the rows.
fn stream_frames(point: Arc<SnapshotPoint>) -> FrameStream {
    let (sender, receiver) = mpsc::channel(FRAMES_AHEAD);
    tokio::spawn(async move {
        let frames = match frames(&point) {
            Ok(frames) => frames,
            Err(error) => return drop(sender.send(Err(error)).await),
        };
        for frame in frames {
            if sender.send(frame).await.is_err() {
                return;
            }
        }
    });
    let next = |mut receiver: mpsc::Receiver<_>| async move { Some((receiver.recv().await?, receiver)) };
    stream::unfold(receiver, next).boxed()
}

/// Returns the frames of a snapshot point, made one at a time.
pub fn frames(point: &SnapshotPoint) -> Result<Frames<'_>, SnapshotError> {
    // Already in key order.
    let state = point.state.each_row().filter_map(|change| Some((change.key.0, change.value?)));
    // Events whose segment is closed from here on are still read and sent as rows.
    let segments = point.trail.closed_until(point.state.chain.index);
    let last = segments.checked_sub(1).and_then(|place| point.trail.names(place, 1).pop());
    let closed = last.map_or(AuditIndex(0), |name| name.last);
    let state: Box<dyn Iterator<Item = (Vec<u8>, RowValue)> + Send + '_> = Box::new(state);
    let head = point.state.chain.index;
    let costs = SnapshotCosts::begin(Arc::clone(&point.trail), segments, head)?;
    Ok(Frames {
        stage: Stage::Header,
        cost_files: costs.files,
        archived: AuditIndex(0),
        roots: RootReader::default(),
        segments: 0..segments,
        state: state.peekable(),
        side_rows: SideTableRows::new(Arc::clone(&point.trail), costs, closed, head),
        digest: Sha3_256::new(),
        rows: 0,
        point,
    })
}

enum Stage {
    Header,
    Segments,
    Rows,
    Done,
}

pub struct Frames<'a> {
    point: &'a SnapshotPoint,
    stage: Stage,
    /// Positions of the names that are still to be sent.
    segments: std::ops::Range<usize>,
    /// The number of segments whose cost files are named. The cost records of later ones are sent as rows.
    cost_files: usize,
    /// The last event of the archived segments that were named so far.
    archived: AuditIndex,
    roots: RootReader,
    state: std::iter::Peekable<Box<dyn Iterator<Item = (Vec<u8>, RowValue)> + Send + 'a>>,
    side_rows: SideTableRows,
    digest: Sha3_256,
    rows: u64,
}

impl Frames<'_> {
    fn header(&self) -> Bytes {
        let state = &self.point.state;
        encode(wire::frame::Part::Header(wire::Header {
            format: FORMAT_WITH_FILES,
            meta: Some(convert::meta_to_wire(&self.point.meta)),
            cluster_id: state
                .cluster
                .as_ref()
                .map_or_else(Bytes::new, |cluster| Bytes::copy_from_slice(&cluster.id.0)),
            state_digest: Bytes::copy_from_slice(&state.digest(codec::encode_row).0),
        }))
    }

    /// Returns the next row in key order. Rows of the side tables come at the places of their tables.
    fn next_row(&mut self) -> Result<Option<wire::Row>, SnapshotError> {
        let table = self.state.peek().map(|(key, _)| key.first().copied().unwrap_or_default());
        if let Some((key, value)) = self.side_rows.next_before(table)? {
            return Ok(Some(wire::Row { key: key.into(), value: value.into() }));
        }
        Ok(self
            .state
            .next()
            .map(|(key, value)| wire::Row { key: key.into(), value: codec::encode_row(&value).into() }))
    }

    /// Returns the next names of segments, and after the last of them the Merkle roots that cover the archived ones.
    fn segments_frame(&mut self) -> Result<Option<Bytes>, SnapshotError> {
        let (place, limit) = (self.segments.start, self.segments.len().min(NAMES_PER_FRAME));
        let mut frame = wire::Segments::default();
        for (place, entry) in (place..).zip(self.point.trail.entries(place, limit)) {
            let entry = self.as_of_point(place, entry);
            if entry.archived {
                self.archived = entry.name.last;
            }
            frame.segments.push(segment_to_wire(&entry));
        }
        self.segments.start = place.saturating_add(frame.segments.len());
        if frame.segments.is_empty() {
            let bytes = |roots: Vec<Digest>| roots.iter().flat_map(|root| root.0).collect();
            match self.roots.next(self.point.trail.engine(), self.archived).map_err(TrailError::from)? {
                Some(StoredRoots::Blocks(roots)) => frame.blocks = bytes(roots),
                Some(StoredRoots::Tiles(roots)) => frame.tiles_after_blocks = bytes(roots),
                None => return Ok(None),
            }
        }
        Ok(Some(encode(wire::frame::Part::Segments(frame))))
    }

    /// Removes from a current entry what the rest of the snapshot does not reflect.
    fn as_of_point(&self, place: usize, mut entry: SegmentEntry) -> SegmentEntry {
        // A segment that was closed since the snapshot point has no earlier name.
        if let Some(name) = self.point.names.get(place).filter(|name| **name != entry.name) {
            entry.retired.retain(|file| file.address != name.address);
            (entry.name, entry.archived) = (*name, false);
        }
        entry.costs = entry.costs.filter(|_| place < self.cost_files);
        entry
    }

    fn rows_frame(&mut self) -> Result<Option<Bytes>, SnapshotError> {
        let mut taken = Vec::new();
        let mut bytes: usize = 0;
        while bytes < limits::SNAPSHOT_FRAME_BYTES_MAX {
            let Some(row) = self.next_row()? else { break };
            bytes = bytes.saturating_add(row.key.len()).saturating_add(row.value.len());
            self.rows = self.rows.saturating_add(1);
            taken.push(row);
        }
        Ok((!taken.is_empty()).then(|| encode(wire::frame::Part::Rows(wire::Rows { rows: taken }))))
    }

    fn trailer(&mut self) -> Bytes {
        let digest: [u8; 32] = self.digest.clone().finalize().into();
        encode(wire::frame::Part::Trailer(wire::Trailer {
            rows: self.rows,
            digest: Bytes::copy_from_slice(&digest),
        }))
    }
}

impl Iterator for Frames<'_> {
    type Item = Result<Bytes, SnapshotError>;

    fn next(&mut self) -> Option<Self::Item> {
        if matches!(self.stage, Stage::Segments) {
            match self.segments_frame() {
                Ok(Some(frame)) => {
                    self.digest.update(&frame);
                    return Some(Ok(frame));
                }
                Ok(None) => self.stage = Stage::Rows,
                Err(error) => {
                    self.stage = Stage::Done;
                    return Some(Err(error));
                }
            }
        }
        let frame = match self.stage {
            Stage::Done => return None,
            Stage::Header => {
                self.stage = Stage::Segments;
                self.header()
            }
            Stage::Segments | Stage::Rows => match self.rows_frame() {
                Ok(Some(frame)) => frame,
                Ok(None) => {
                    self.stage = Stage::Done;
                    return Some(Ok(self.trailer()));
                }
                Err(error) => {
                    self.stage = Stage::Done;
                    return Some(Err(error));
                }
            },
        };
        self.digest.update(&frame);
        Some(Ok(frame))
    }
}
