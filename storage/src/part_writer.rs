//! Collects the small chunks of a transfer, so that the copy has frames as large as those of the original.

use only1mcp_domain::ids::Digest;

use crate::compression::FRAME_BYTES;
use crate::error::StorageError;
use crate::segments::{CompressedFrame, SegmentCopy, Segments, len64};

/// Appends to a part. Call [`PartWriter::flush`] at the end, and also after a failed transfer, to resume from there.
pub struct PartWriter<'a> {
    files: &'a dyn Segments,
    address: Digest,
    written: u64,
    buffer: Vec<u8>,
}

impl<'a> PartWriter<'a> {
    /// Continues the part of `address`, or begins one.
    pub fn open(files: &'a dyn Segments, address: Digest) -> Result<Self, StorageError> {
        let written = files.size(&address, SegmentCopy::Part)?.unwrap_or(0);
        Ok(Self { files, address, written, buffer: Vec::new() })
    }

    /// Returns the offset of the next chunk.
    pub fn position(&self) -> u64 {
        self.written.saturating_add(len64(&self.buffer))
    }

    pub fn push(&mut self, chunk: &[u8]) -> Result<(), StorageError> {
        if self.buffer.len().saturating_add(chunk.len()) > FRAME_BYTES {
            self.flush()?;
        }
        self.buffer.extend_from_slice(chunk);
        Ok(())
    }

    pub fn push_frame(&mut self, frame: &CompressedFrame) -> Result<(), StorageError> {
        self.flush()?;
        self.files.append_frame(&self.address, self.written, frame)?;
        self.written = self.written.saturating_add(u64::from(frame.uncompressed_bytes));
        Ok(())
    }

    pub fn flush(&mut self) -> Result<(), StorageError> {
        if !self.buffer.is_empty() {
            self.files.append(&self.address, self.written, &self.buffer)?;
            self.written = self.position();
            self.buffer.clear();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{MemDisk, MemOptions};

    #[test]
    fn chunks_are_written_a_frame_at_a_time_and_a_transfer_resumes() {
        let (files, address) = (MemDisk::new(MemOptions::default()).segments(), Digest([1; 32]));
        let size = || files.size(&address, SegmentCopy::Part).unwrap();
        let mut writer = PartWriter::open(&files, address).unwrap();
        writer.push(&vec![1; FRAME_BYTES - 1]).unwrap();
        writer.push(&[2]).unwrap();
        assert_eq!(size(), None);
        writer.push(&[3]).unwrap();
        assert_eq!(size(), Some(FRAME_BYTES as u64));
        writer.flush().unwrap();
        assert_eq!(PartWriter::open(&files, address).unwrap().position(), FRAME_BYTES as u64 + 1);
        assert_eq!(files.read(&address, SegmentCopy::Part, FRAME_BYTES as u64 - 2, 9).unwrap(), [1, 2, 3]);
    }
}
