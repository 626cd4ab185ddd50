//! Reads an open compressed file. It has its own frame table and key, so readers share nothing.

use std::sync::Arc;

use only1mcp_domain::ids::Digest;

use super::codec;
use super::format::{Frame, HEAD_BYTES, TABLE_OFFSET, Table, checked_payload, position};
use super::streams::Hashes;
use crate::encryption::{Encryptor, FileDecryptor, Kind};
use crate::error::StorageError;
use crate::open_file::OpenFile;
use crate::segment_format::corrupt;
use crate::segments::len64;

pub(super) struct CompressedFile {
    address: Digest,
    stored: Box<dyn OpenFile>,
    decryptor: Option<FileDecryptor>,
    table: Table,
}

impl CompressedFile {
    pub fn open(
        address: Digest,
        stored: Box<dyn OpenFile>,
        encryptor: Option<Arc<Encryptor>>,
    ) -> Result<Self, StorageError> {
        let file =
            Self { address, stored, decryptor: encryptor.map(FileDecryptor::new), table: Table::new() };
        let table = Table::read(
            &address,
            file.stored.size(),
            |offset, length| file.stored.read(offset, length),
            |mut body| file.payload(TABLE_OFFSET, &mut body).map(<[u8]>::to_vec),
        )?;
        Ok(Self { table, ..file })
    }

    /// Authenticates a body and returns its payload.
    fn payload<'b>(&self, offset: u64, body: &'b mut [u8]) -> Result<&'b [u8], StorageError> {
        match &self.decryptor {
            Some(decryptor) => decryptor.open(Kind::CompressedFrame, &position(&self.address, offset), body),
            None => checked_payload(&self.address, offset, body),
        }
    }

    fn decompress(&self, frame: Frame, hashes: Hashes) -> Result<Vec<u8>, StorageError> {
        let mut body = self.stored.read(frame.stored_at + HEAD_BYTES as u64, frame.head.body_bytes())?;
        let payload = self.payload(frame.offset, &mut body)?;
        codec::decompress_with(payload, frame.head.uncompressed_bytes(), hashes).ok_or_else(|| {
            corrupt(&self.address, format!("the frame at {} cannot be decompressed", frame.stored_at))
        })
    }

    /// Returns the bytes from `offset` to the end of their frame.
    fn rest_of_frame(&self, offset: u64, hashes: Hashes) -> Result<Vec<u8>, StorageError> {
        let Some(frame) = self.table.frame_at(offset) else { return Ok(Vec::new()) };
        let mut bytes = self.decompress(frame, hashes)?;
        bytes.drain(..usize::try_from(offset - frame.offset).unwrap_or(usize::MAX).min(bytes.len()));
        Ok(bytes)
    }
}

impl OpenFile for CompressedFile {
    fn size(&self) -> u64 {
        self.table.size
    }

    fn read(&self, offset: u64, length: usize) -> Result<Vec<u8>, StorageError> {
        let mut out = Vec::new();
        while out.len() < length {
            let bytes = self.rest_of_frame(offset.saturating_add(len64(&out)), Hashes::Computed)?;
            if bytes.is_empty() {
                break;
            } else if out.is_empty() {
                out = bytes;
            } else {
                out.extend_from_slice(&bytes);
            }
        }
        out.truncate(length);
        Ok(out)
    }

    fn read_payloads(&self, offset: u64) -> Result<Vec<u8>, StorageError> {
        self.rest_of_frame(offset, Hashes::Omitted)
    }
}
