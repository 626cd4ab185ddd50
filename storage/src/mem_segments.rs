//! [`Segments`] on a [`MemDisk`](crate::MemDisk). Whole copies are synced. Of a part, a crash keeps only the beginning,
//! in which one sector may be unwritten.

use std::collections::BTreeMap;

use only1mcp_domain::ids::Digest;

use crate::error::StorageError;
use crate::memory::{Handle, SplitMix, flip_bit};
use crate::segments::{SegmentCopy, Segments, len64, missing_segment, wrong_offset};
use crate::torn_write::SECTOR_BYTES;

/// The segments on a [`MemDisk`](crate::MemDisk).
#[derive(Debug, Default)]
pub(crate) struct SegmentDisk {
    pub whole: BTreeMap<Digest, Vec<u8>>,
    pub parts: BTreeMap<Digest, Vec<u8>>,
}

impl SegmentDisk {
    pub fn crash(&mut self, random: &mut SplitMix) {
        for part in self.parts.values_mut() {
            part.truncate(random.up_to(part.len()));
            let sectors = part.len().div_ceil(SECTOR_BYTES);
            if random.up_to(3) == 0
                && let Some(sector) =
                    part.chunks_mut(SECTOR_BYTES).nth(random.up_to(sectors.saturating_sub(1)))
            {
                sector.fill(0);
            }
        }
    }

    pub fn rot(&mut self, random: &mut SplitMix) -> Option<Digest> {
        let at = random.up_to(self.whole.len().saturating_sub(1));
        let (address, bytes) = self.whole.iter_mut().nth(at)?;
        flip_bit(bytes, random);
        Some(*address)
    }

    fn get(&self, address: &Digest, copy: SegmentCopy) -> Option<&Vec<u8>> {
        match copy {
            SegmentCopy::Whole => self.whole.get(address),
            SegmentCopy::Part => self.parts.get(address),
        }
    }
}

/// Segments in memory.
#[derive(Debug)]
pub struct MemSegments {
    handle: Handle,
}

impl MemSegments {
    pub(crate) fn new(handle: Handle) -> Self {
        Self { handle }
    }
}

impl Segments for MemSegments {
    fn size(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<u64>, StorageError> {
        self.handle.read(|disk| Ok(disk.segments.get(address, copy).map(|bytes| len64(bytes))))
    }

    fn read(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        self.handle.read(|disk| {
            let bytes = disk.segments.get(address, copy).ok_or_else(|| missing_segment(address))?;
            let from = usize::try_from(offset).unwrap_or(usize::MAX);
            let rest = bytes.get(from..).unwrap_or_default();
            Ok(rest.get(..length.min(rest.len())).unwrap_or_default().to_vec())
        })
    }

    fn append(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        self.handle.write(|disk| {
            disk.write_allowed()?;
            let end = disk.segments.parts.get(address).map_or(0, |part| len64(part));
            if end != offset {
                return Err(wrong_offset(address, end, offset));
            }
            disk.segments.parts.entry(*address).or_default().extend_from_slice(bytes);
            Ok(((), Vec::new()))
        })
    }

    fn finish(&self, address: &Digest) -> Result<(), StorageError> {
        self.handle.write(|disk| {
            disk.write_allowed()?;
            let part = disk.segments.parts.remove(address).ok_or_else(|| missing_segment(address))?;
            disk.segments.whole.insert(*address, part);
            Ok(((), Vec::new()))
        })
    }

    fn remove(&self, address: &Digest, copy: SegmentCopy) -> Result<(), StorageError> {
        self.handle.write(|disk| {
            match copy {
                SegmentCopy::Whole => disk.segments.whole.remove(address),
                SegmentCopy::Part => disk.segments.parts.remove(address),
            };
            Ok(((), Vec::new()))
        })
    }

    fn addresses(&self) -> Result<Vec<Digest>, StorageError> {
        self.handle.read(|disk| Ok(disk.segments.whole.keys().copied().collect()))
    }

    fn parts(&self) -> Result<Vec<Digest>, StorageError> {
        self.handle.read(|disk| Ok(disk.segments.parts.keys().copied().collect()))
    }
}
