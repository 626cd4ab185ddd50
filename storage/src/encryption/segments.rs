//! [`EncryptedSegments`]: segments as files of encrypted frames. All its offsets and lengths count plain bytes, not those
//! of the file.
//!
//! A frame is: plain length u32, CRC-32 of that length with address and offset u32, encrypted piece. Each file that a
//! process writes has a salt of its own. A part whose end was cut by a crash is removed, and is then written or fetched
//! again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_domain::ids::Digest;

use super::encryptor::{CiphertextHeader, Encryptor, Kind, SEALED_BYTES, Stream, data_key_of};
use crate::error::StorageError;
use crate::panic_safety::{PoisoningMutex, lock};
use crate::segments::{SegmentCopy, Segments, missing_segment, wrong_offset};

/// The maximum plain length of a frame. To read one byte, its whole frame is decrypted. Units: bytes.
const FRAME_BYTES: usize = 32 << 10;
const FRAME_HEAD_BYTES: usize = 8;
/// The maximum number of whole files whose frame positions are cached.
const FRAME_CACHE_FILES_MAX: usize = 64;

/// Encrypts the segments of the store `S`.
pub struct EncryptedSegments<S> {
    inner: S,
    encryptor: Arc<Encryptor>,
    /// The parts that this process is writing.
    parts: PoisoningMutex<BTreeMap<Digest, Part>>,
    /// The frame positions of whole files.
    frame_cache: PoisoningMutex<BTreeMap<Digest, Arc<Frames>>>,
    /// Held while a file is re-encrypted and while one is removed, so that a removed file does not come back.
    replacing: PoisoningMutex<()>,
}

/// A part that is being written.
struct Part {
    stream: Arc<Stream>,
    frames: Frames,
}

/// Where each frame begins: its offset in the plain bytes, and in the file.
#[derive(Clone, Default, Debug)]
struct Frames {
    starts: Vec<(u64, u64)>,
    /// The length of the plain bytes.
    inside: u64,
    /// The length of the file up to the last whole frame.
    file: u64,
    /// Whether bytes follow that are not a whole frame.
    torn: bool,
}

impl Frames {
    fn add(&mut self, inside: usize) {
        self.starts.push((self.inside, self.file));
        self.inside = self.inside.saturating_add(len64(inside));
        self.file = self.file.saturating_add(len64(FRAME_HEAD_BYTES + SEALED_BYTES + inside));
    }

    /// Returns the frame that contains `offset`: where it begins in the plain bytes and in the file, and its plain
    /// length.
    fn at(&self, offset: u64) -> Option<(u64, u64, usize)> {
        if offset >= self.inside {
            return None;
        }
        let next = self.starts.partition_point(|(inside, _)| *inside <= offset);
        let (inside, file) = self.starts.get(next.checked_sub(1)?).copied()?;
        let end = self.starts.get(next).map_or(self.inside, |(inside, _)| *inside);
        Some((inside, file, usize::try_from(end.saturating_sub(inside)).ok()?))
    }
}

fn len64(length: usize) -> u64 {
    u64::try_from(length).unwrap_or(u64::MAX)
}

fn frame_position(address: &Digest, offset: u64) -> [u8; 40] {
    let mut out = [0; 40];
    let (name, at) = out.split_at_mut(32);
    name.copy_from_slice(&address.0);
    at.copy_from_slice(&offset.to_be_bytes());
    out
}

/// Encodes a frame's head. The CRC detects a write that a crash cut short. The encryption protects against changes.
fn frame_head(address: &Digest, offset: u64, inside: u32) -> [u8; FRAME_HEAD_BYTES] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&frame_position(address, offset));
    hasher.update(&inside.to_le_bytes());
    let mut out = [0; FRAME_HEAD_BYTES];
    let (length, crc) = out.split_at_mut(4);
    length.copy_from_slice(&inside.to_le_bytes());
    crc.copy_from_slice(&hasher.finalize().to_le_bytes());
    out
}

impl<S: Segments> EncryptedSegments<S> {
    pub fn new(inner: S, encryptor: Arc<Encryptor>) -> Self {
        Self {
            inner,
            encryptor,
            parts: PoisoningMutex::default(),
            frame_cache: PoisoningMutex::default(),
            replacing: PoisoningMutex::default(),
        }
    }

    /// Finds the whole frames of a copy; `None` if there is no such copy.
    fn walk(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<Frames>, StorageError> {
        let Some(end) = self.inner.size(address, copy)? else { return Ok(None) };
        let mut frames = Frames::default();
        while frames.file < end {
            let head = self.inner.read(address, copy, frames.file, FRAME_HEAD_BYTES)?;
            let Some(length) = head.first_chunk::<4>().map(|length| u32::from_le_bytes(*length)) else {
                break;
            };
            let Ok(inside) = usize::try_from(length) else { break };
            let sound =
                head == frame_head(address, frames.inside, length) && (1..=FRAME_BYTES).contains(&inside);
            let whole = len64(FRAME_HEAD_BYTES + SEALED_BYTES + inside) <= end.saturating_sub(frames.file);
            if !sound || !whole {
                break;
            }
            frames.add(inside);
        }
        frames.torn = frames.file != end;
        Ok(Some(frames))
    }

    fn whole_frames(&self, address: &Digest) -> Result<Option<Arc<Frames>>, StorageError> {
        if let Some(frames) = lock(&self.frame_cache)?.get(address) {
            // The cached positions are void if the file was replaced by hand.
            if self.inner.size(address, SegmentCopy::Whole)? == Some(frames.file) {
                return Ok(Some(Arc::clone(frames)));
            }
        }
        let Some(frames) = self.walk(address, SegmentCopy::Whole)? else { return Ok(None) };
        let frames = Arc::new(frames);
        if frames.torn {
            return Ok(Some(frames));
        }
        let mut frame_cache = lock(&self.frame_cache)?;
        if frame_cache.len() >= FRAME_CACHE_FILES_MAX {
            frame_cache.clear();
        }
        frame_cache.insert(*address, Arc::clone(&frames));
        Ok(Some(frames))
    }

    /// Returns the frames of a part that can be continued. A part that ends within a frame is removed.
    fn part_frames(&self, address: &Digest) -> Result<Option<Frames>, StorageError> {
        match self.walk(address, SegmentCopy::Part)? {
            Some(frames) if !frames.torn => Ok(Some(frames)),
            Some(_) => {
                self.inner.remove(address, SegmentCopy::Part)?;
                Ok(None)
            }
            None => Ok(None),
        }
    }

    fn forget(&self, address: &Digest) -> Result<(), StorageError> {
        lock(&self.frame_cache)?.remove(address);
        Ok(())
    }

    fn read_frames(
        &self,
        (address, copy): (&Digest, SegmentCopy),
        frames: &Frames,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        if frames.torn {
            let detail = "it ends within a frame".to_owned();
            return Err(StorageError::Corrupt { what: format!("segment {address}"), detail });
        }
        let left = usize::try_from(frames.inside.saturating_sub(offset)).unwrap_or(0);
        let mut out = Vec::with_capacity(length.min(left));
        while out.len() < length {
            let at = offset.saturating_add(len64(out.len()));
            let Some((inside, file, bytes)) = frames.at(at) else { break };
            let frame = self.inner.read(address, copy, file, FRAME_HEAD_BYTES + bytes + SEALED_BYTES)?;
            let head = frame_head(address, inside, u32::try_from(bytes).unwrap_or(u32::MAX));
            let sealed = frame.strip_prefix(&head).ok_or_else(|| StorageError::Corrupt {
                what: format!("segment {address}"),
                detail: format!("the frame at {file} is damaged or was moved"),
            })?;
            let plain = self.encryptor.open(Kind::Frame, &frame_position(address, inside), sealed)?;
            let skip = usize::try_from(at.saturating_sub(inside)).unwrap_or(usize::MAX);
            let rest = plain.get(skip..).unwrap_or_default();
            if rest.is_empty() {
                break;
            }
            out.extend_from_slice(rest.get(..length - out.len()).unwrap_or(rest));
        }
        Ok(out)
    }

    /// Returns the bytes written.
    fn add(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<usize, StorageError> {
        let mut parts = lock(&self.parts)?;
        if !parts.contains_key(address) {
            let frames = self.part_frames(address)?.unwrap_or_default();
            parts.insert(*address, Part { stream: self.encryptor.stream()?, frames });
        }
        let Some(part) = parts.get_mut(address) else { return Err(missing_segment(address)) };
        if part.frames.inside != offset {
            return Err(wrong_offset(address, part.frames.inside, offset));
        }
        let mut at = offset;
        let mut file = Vec::with_capacity(
            bytes.len() + bytes.len().div_ceil(FRAME_BYTES) * (FRAME_HEAD_BYTES + SEALED_BYTES),
        );
        for piece in bytes.chunks(FRAME_BYTES) {
            let inside = u32::try_from(piece.len()).unwrap_or(u32::MAX);
            file.extend_from_slice(&frame_head(address, at, inside));
            file.extend(part.stream.seal(Kind::Frame, &frame_position(address, at), piece)?);
            at = at.saturating_add(len64(piece.len()));
        }
        match self.inner.append(address, part.frames.file, &file) {
            Ok(()) => {
                bytes.chunks(FRAME_BYTES).for_each(|piece| part.frames.add(piece.len()));
                Ok(file.len())
            }
            Err(error) => {
                // It is unknown how much was written.
                parts.remove(address);
                Err(error)
            }
        }
    }
}

impl<S: Segments> Segments for EncryptedSegments<S> {
    fn size(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<u64>, StorageError> {
        match copy {
            SegmentCopy::Whole => Ok(self.whole_frames(address)?.map(|frames| frames.inside)),
            SegmentCopy::Part => {
                let parts = lock(&self.parts)?;
                if let Some(part) = parts.get(address) {
                    return Ok(Some(part.frames.inside));
                }
                Ok(self.part_frames(address)?.map(|frames| frames.inside))
            }
        }
    }

    fn exists(&self, address: &Digest) -> Result<bool, StorageError> {
        self.inner.exists(address)
    }

    fn stored_bytes(&self, address: &Digest) -> Result<Option<u64>, StorageError> {
        self.inner.stored_bytes(address)
    }

    fn read(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        match copy {
            SegmentCopy::Whole => {
                let frames = self.whole_frames(address)?.ok_or_else(|| missing_segment(address))?;
                self.read_frames((address, copy), &frames, offset, length)
            }
            SegmentCopy::Part => {
                let parts = lock(&self.parts)?;
                if let Some(part) = parts.get(address) {
                    return self.read_frames((address, copy), &part.frames, offset, length);
                }
                let frames = self.part_frames(address)?.ok_or_else(|| missing_segment(address))?;
                self.read_frames((address, copy), &frames, offset, length)
            }
        }
    }

    fn append(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        self.encryptor.count(self.add(address, offset, bytes)?);
        Ok(())
    }

    fn finish(&self, address: &Digest) -> Result<(), StorageError> {
        lock(&self.parts)?.remove(address);
        self.forget(address)?;
        self.inner.finish(address)
    }

    fn remove(&self, address: &Digest, copy: SegmentCopy) -> Result<(), StorageError> {
        let _alone = lock(&self.replacing)?;
        match copy {
            SegmentCopy::Whole => self.forget(address)?,
            SegmentCopy::Part => drop(lock(&self.parts)?.remove(address)),
        }
        self.inner.remove(address, copy)
    }

    fn addresses(&self) -> Result<Vec<Digest>, StorageError> {
        self.inner.addresses()
    }

    fn parts(&self) -> Result<Vec<Digest>, StorageError> {
        self.inner.parts()
    }

    /// Reads every frame, because a part may have been begun under one key and finished under another. Bytes after the
    /// last whole frame of a part are never read.
    fn sealed_under(&self, address: &Digest, copy: SegmentCopy) -> Result<BTreeSet<u32>, StorageError> {
        let Some(frames) = self.walk(address, copy)? else { return Ok(BTreeSet::new()) };
        if frames.torn && copy == SegmentCopy::Whole {
            let detail = "it ends within a frame".to_owned();
            return Err(StorageError::Corrupt { what: format!("segment {address}"), detail });
        }
        let named = |(_, file): &(u64, u64)| {
            let at = file.saturating_add(len64(FRAME_HEAD_BYTES));
            data_key_of(&self.inner.read(address, copy, at, SEALED_BYTES)?, "segment")
        };
        frames.starts.iter().map(named).collect()
    }

    /// Encrypts frame by frame, so that the new file has the same frame positions as the old one, for concurrent
    /// readers.
    fn reencrypt(&self, address: &Digest) -> Result<u64, StorageError> {
        let _alone = lock(&self.replacing)?;
        let Some(frames) = self.whole_frames(address)? else { return Ok(0) };
        if frames.torn || frames.starts.is_empty() || lock(&self.parts)?.contains_key(address) {
            // The segment has to be fetched again, or is already being written again.
            return Ok(0);
        }
        let head = self.inner.read(address, SegmentCopy::Whole, 0, FRAME_HEAD_BYTES + SEALED_BYTES)?;
        let head = head.get(FRAME_HEAD_BYTES..).and_then(CiphertextHeader::of);
        if head.is_some_and(|head| head.data_key == self.encryptor.current()) {
            return Ok(0);
        }
        self.inner.remove(address, SegmentCopy::Part)?;
        for (inside, _) in &frames.starts {
            let (_, _, bytes) = frames.at(*inside).ok_or_else(|| missing_segment(address))?;
            let piece = self.read_frames((address, SegmentCopy::Whole), &frames, *inside, bytes)?;
            self.add(address, *inside, &piece)?;
        }
        self.finish(address)?;
        Ok(frames.file)
    }
}
