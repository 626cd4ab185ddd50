//! An image of the whole state at one log index, as a sequence of frames. Snapshots for other nodes and backups have
//! this form. This file checks everything that can be checked from the frames alone.

use bytes::Bytes;
use only1mcp_domain::State;
use only1mcp_domain::audit::{ChainError, ChainHead, ChainedEvent, Verifier};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::row::{RowKey, RowValue, Table};
use prost::Message as _;
use sha3::{Digest as _, Sha3_256};

use crate::codec;
use crate::snapshot as wire;

/// The version of the format. Since version 2, segments are only named; version 1 contained every event.
pub const FORMAT: u32 = 2;
/// The version of an image whose segments have cost files or are archived. A reader of version 2 would miss those files.
pub const FORMAT_WITH_FILES: u32 = 3;

/// The reason why frames are not a valid image.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ImageError {
    #[error("the snapshot is cut off after {frames} frames")]
    Cut { frames: usize },
    #[error("frame {frame}: {problem}")]
    Frame { frame: usize, problem: String },
    #[error("the snapshot's {what} is not what its header or trailer says")]
    Mismatch { what: &'static str },
    #[error(transparent)]
    Chain(#[from] ChainError),
}

/// An image with all frames checked.
pub struct Image {
    pub header: wire::Header,
    pub state: State,
    /// The segments of the audit trail that the image names, in order and without a gap. Its rows hold the later
    /// events.
    pub segments: Vec<wire::Segment>,
    /// The roots of the Merkle tree's first blocks, and of the tiles after them.
    pub blocks: Vec<Digest>,
    pub tiles: Vec<Digest>,
    /// The digest of all frames before the trailer, as the trailer gives it.
    pub content: Digest,
}

/// Encodes a frame with its length in front, so that frames can follow each other in a file.
pub fn encode_frame(part: wire::frame::Part) -> Bytes {
    wire::Frame { part: Some(part) }.encode_length_delimited_to_vec().into()
}

/// Decodes frame `number`. Errors: `Frame`.
pub fn decode_frame(number: usize, frame: &Bytes) -> Result<wire::frame::Part, ImageError> {
    let problem = |problem: String| ImageError::Frame { frame: number, problem };
    let mut bytes = frame.clone();
    let decoded =
        wire::Frame::decode_length_delimited(&mut bytes).map_err(|error| problem(error.to_string()))?;
    if !bytes.is_empty() {
        return Err(problem(format!("{} bytes follow it", bytes.len())));
    }
    decoded.part.ok_or_else(|| problem("it is empty".into()))
}

/// Checks the frames of an image in order.
pub struct ImageCheck {
    /// Returns whether the rows of a table are kept beside the state, and not as a part of it.
    is_outside_state: fn(Table) -> bool,
    header: Option<(wire::Header, Digest)>,
    digest: Sha3_256,
    last_key: Vec<u8>,
    frames: usize,
    rows: u64,
    values: Vec<RowValue>,
    segments: Vec<wire::Segment>,
    blocks: Vec<Digest>,
    tiles: Vec<Digest>,
    chain: Verifier,
    /// The digest of all frames. Set by the trailer.
    content: Option<Digest>,
}

impl ImageCheck {
    pub fn new(is_outside_state: fn(Table) -> bool) -> Self {
        Self {
            is_outside_state,
            header: None,
            digest: Sha3_256::new(),
            last_key: Vec::new(),
            frames: 0,
            rows: 0,
            values: Vec::new(),
            segments: Vec::new(),
            blocks: Vec::new(),
            tiles: Vec::new(),
            chain: Verifier::default(),
            content: None,
        }
    }

    /// Checks the next frame. Errors: the image is invalid, and no part of it may be used.
    pub fn take(&mut self, frame: &Bytes) -> Result<(), ImageError> {
        let number = self.frames;
        let problem = |problem: &str| ImageError::Frame { frame: number, problem: problem.into() };
        if self.content.is_some() {
            return Err(problem("it follows the trailer"));
        }
        match decode_frame(number, frame)? {
            wire::frame::Part::Header(header) if number == 0 => self.header = Some(check_header(header)?),
            wire::frame::Part::Segments(named) if number > 0 && self.rows == 0 => {
                for segment in named.segments {
                    self.segment(segment)?;
                }
                let roots = |bytes: &[u8]| match bytes.as_chunks() {
                    (roots, []) => Ok(roots.iter().copied().map(Digest).collect::<Vec<_>>()),
                    _ => Err(problem("a Merkle root is cut off")),
                };
                self.blocks.extend(roots(&named.blocks)?);
                self.tiles.extend(roots(&named.tiles)?);
                self.tiles.extend(roots(&named.tiles_after_blocks)?);
            }
            wire::frame::Part::Rows(rows) if number > 0 => {
                for row in rows.rows {
                    self.row(&row)?;
                }
            }
            wire::frame::Part::Trailer(trailer) if number > 0 => {
                let digest: [u8; 32] = self.digest.clone().finalize().into();
                if trailer.rows != self.rows || trailer.digest.as_ref() != digest.as_slice() {
                    return Err(ImageError::Mismatch { what: "content" });
                }
                self.content = Some(Digest(digest));
            }
            _ => return Err(problem("it is out of place")),
        }
        self.digest.update(frame);
        self.frames = self.frames.saturating_add(1);
        Ok(())
    }

    fn problem(&self, problem: impl ToString) -> ImageError {
        ImageError::Frame { frame: self.frames, problem: problem.to_string() }
    }

    fn segment(&mut self, segment: wire::Segment) -> Result<(), ImageError> {
        let hash = segment.hash.as_ref().try_into();
        let hash = hash.map(Digest).map_err(|_| self.problem("a segment's hash is not 32 bytes long"))?;
        if segment.address.len() != 32 {
            return Err(self.problem("a segment's address is not 32 bytes long"));
        }
        let next = self.chain.head().index.0.saturating_add(1);
        if segment.first != next || segment.last < segment.first {
            return Err(self.problem("its segments are not in a row"));
        }
        if segment.costs.is_some() && self.segments.last().is_some_and(|before| before.costs.is_none()) {
            return Err(self.problem("a segment has a cost file, and the one before it has none"));
        }
        // The content of the segment is checked against this hash when the segment arrives.
        self.chain = Verifier::after(ChainHead { index: AuditIndex(segment.last), hash });
        self.segments.push(segment);
        Ok(())
    }

    fn row(&mut self, row: &wire::Row) -> Result<(), ImageError> {
        if self.rows > 0 && row.key.as_ref() <= self.last_key.as_slice() {
            return Err(self.problem("its keys do not ascend"));
        }
        let table = row.key.first().copied().and_then(Table::from_number);
        let table = table.ok_or_else(|| self.problem("a row of an unknown table"))?;
        let value = codec::decode_row(table, &row.value).map_err(|error| self.problem(error))?;
        if let RowValue::Audit(event) = &value {
            self.event(row, event)?;
        }
        if !(self.is_outside_state)(table) {
            self.values.push(value);
        }
        self.last_key = row.key.to_vec();
        self.rows = self.rows.saturating_add(1);
        Ok(())
    }

    fn event(&mut self, row: &wire::Row, event: &ChainedEvent) -> Result<(), ImageError> {
        if row.key.as_ref() != RowKey::audit(event.index).0.as_slice() {
            return Err(self.problem("not the audit event its key names"));
        }
        Ok(self.chain.push(event)?)
    }

    /// Makes the checks that need the whole image, and builds the state.
    // INVARIANT: P3 (the chain that arrives is the chain the state names)
    pub fn finish(self) -> Result<Image, ImageError> {
        let frames = self.frames;
        let (Some((header, state_digest)), Some(content)) = (self.header, self.content) else {
            return Err(ImageError::Cut { frames });
        };
        let state = State::from_rows(self.values)
            .map_err(|fault| ImageError::Frame { frame: frames, problem: fault.to_string() })?;
        if state.digest(codec::encode_row) != state_digest {
            return Err(ImageError::Mismatch { what: "state" });
        }
        if self.chain.head() != state.chain {
            return Err(ImageError::Mismatch { what: "audit chain" });
        }
        Ok(Image { header, state, segments: self.segments, blocks: self.blocks, tiles: self.tiles, content })
    }
}

fn check_header(header: wire::Header) -> Result<(wire::Header, Digest), ImageError> {
    let problem = |problem: String| ImageError::Frame { frame: 0, problem };
    if ![FORMAT, FORMAT_WITH_FILES].contains(&header.format) {
        return Err(problem(format!("format {} is not known here", header.format)));
    }
    let digest: Result<[u8; 32], _> = header.state_digest.as_ref().try_into();
    let digest = digest.map_err(|_| problem("no state digest".into()))?;
    Ok((header, Digest(digest)))
}
