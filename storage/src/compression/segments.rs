//! [`CompressedSegments`]: a store that reads compressed and uncompressed files, and converts the latter.
//!
//! It writes uncompressed files until [`Segments::enable_compression`], because older versions read no others. A part
//! is continued in the format in which it began. A compressed part whose end was torn by a crash is removed, and is
//! then written or fetched again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, MutexGuard};

use only1mcp_domain::ids::Digest;

use super::format::{FRAME_BYTES, HEADER_BYTES, Table, is_compressed};
use super::frames::{FrameStore, Part};
use super::reader::CompressedFile;
use crate::encryption::{EncryptedSegments, Encryptor};
use crate::error::StorageError;
use crate::open_file::OpenFile;
use crate::panic_safety::{PoisoningMutex, lock};
use crate::segment_format::corrupt;
use crate::segments::{CompressedFrame, SegmentCopy, Segments, missing_segment, wrong_offset};

const LOCKS: usize = 64;
/// The maximum number of whole files whose tables are cached.
const TABLES_MAX: usize = 64;

/// The parts that this process is writing; `None` for an uncompressed one.
type OpenParts = BTreeMap<Digest, Option<Part>>;

/// Compresses the files of a store, and then encrypts them if it has keys.
pub struct CompressedSegments {
    frames: FrameStore,
    /// The same files, in the format without compression.
    uncompressed: Arc<dyn Segments>,
    enabled: AtomicBool,
    /// An address has one of these locks. It is held while a file changes and while its format is relied on, so that a
    /// rewrite neither confuses a reader nor brings back a removed or replaced file.
    locks: [PoisoningMutex<OpenParts>; LOCKS],
    tables: PoisoningMutex<BTreeMap<Digest, Arc<Table>>>,
}

/// What a copy turned out to be.
enum Stored {
    Missing,
    Uncompressed,
    Compressed(Table),
    Damaged(StorageError),
}

impl CompressedSegments {
    pub fn new(files: Arc<dyn Segments>, encryptor: Option<Arc<Encryptor>>) -> Self {
        let uncompressed: Arc<dyn Segments> = match &encryptor {
            Some(encryptor) => Arc::new(EncryptedSegments::new(Arc::clone(&files), Arc::clone(encryptor))),
            None => Arc::clone(&files),
        };
        Self {
            frames: FrameStore { files, encryptor, cache: PoisoningMutex::default() },
            uncompressed,
            enabled: AtomicBool::new(false),
            locks: std::array::from_fn(|_| PoisoningMutex::default()),
            tables: PoisoningMutex::default(),
        }
    }

    fn lock(&self, address: &Digest) -> Result<MutexGuard<'_, OpenParts>, StorageError> {
        let number = usize::try_from(crc32fast::hash(&address.0)).unwrap_or(0) % LOCKS;
        lock(self.locks.get(number).ok_or(StorageError::Closed)?)
    }

    fn is_enabled(&self) -> bool {
        self.enabled.load(Ordering::Relaxed)
    }

    /// Reads a copy's format and table from the disk.
    fn inspect(&self, address: &Digest, copy: SegmentCopy) -> Result<Stored, StorageError> {
        let files = &self.frames.files;
        let Some(stored_bytes) = files.size(address, copy)? else { return Ok(Stored::Missing) };
        let read = || {
            if !is_compressed(address, &files.read(address, copy, 0, HEADER_BYTES)?)? {
                return Ok(Stored::Uncompressed);
            }
            if copy == SegmentCopy::Whole {
                return self.frames.read_table(address, stored_bytes).map(Stored::Compressed);
            }
            let table = self.frames.scan_part(address, stored_bytes)?;
            if table.stored_end != stored_bytes {
                return Err(corrupt(address, "it ends within a frame"));
            }
            Ok(Stored::Compressed(table))
        };
        match read() {
            Err(error @ StorageError::Corrupt { .. }) => Ok(Stored::Damaged(error)),
            other => other,
        }
    }

    /// Like `inspect`, but removes a damaged part.
    fn open(&self, address: &Digest, copy: SegmentCopy) -> Result<Stored, StorageError> {
        match self.inspect(address, copy)? {
            Stored::Damaged(_) if copy == SegmentCopy::Part => {
                self.uncompressed.remove(address, copy).map(|()| Stored::Missing)
            }
            stored => Ok(stored),
        }
    }

    /// Opens the part for an append at `offset`; `None` if it is uncompressed.
    fn open_part(&self, address: &Digest, offset: u64) -> Result<Option<Part>, StorageError> {
        match self.open(address, SegmentCopy::Part)? {
            Stored::Compressed(table) => self.frames.resume(address, table).map(Some),
            Stored::Missing if offset > 0 => Err(wrong_offset(address, 0, offset)),
            Stored::Missing if self.is_enabled() => self.frames.begin(address).map(Some),
            Stored::Missing | Stored::Uncompressed | Stored::Damaged(_) => Ok(None),
        }
    }

    /// Opens the part, which must end at `offset`, and lets `append` write to it. `append` gets `None` for an
    /// uncompressed part.
    fn append_with(
        &self,
        address: &Digest,
        offset: u64,
        append: impl FnOnce(Option<&mut Part>) -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        let mut parts = self.lock(address)?;
        // After an error it is unknown how much was written, so the part is not put back.
        let mut open = match parts.remove(address) {
            Some(open) => open,
            None => self.open_part(address, offset)?,
        };
        let mut result = Ok(());
        match &mut open {
            None => append(None)?,
            Some(part) if part.table.size != offset => {
                result = Err(wrong_offset(address, part.table.size, offset));
            }
            Some(part) => {
                let before = part.table.stored_end;
                append(Some(part))?;
                if let Some(encryptor) = &self.frames.encryptor {
                    encryptor.count(usize::try_from(part.table.stored_end - before).unwrap_or(usize::MAX));
                }
            }
        }
        parts.insert(*address, open);
        result
    }

    fn cache_table(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        table: Table,
    ) -> Result<Arc<Table>, StorageError> {
        let table = Arc::new(table);
        if copy == SegmentCopy::Whole {
            let mut tables = lock(&self.tables)?;
            if tables.len() >= TABLES_MAX {
                tables.clear();
            }
            tables.insert(*address, Arc::clone(&table));
        }
        Ok(table)
    }

    fn forget(&self, address: &Digest) -> Result<(), StorageError> {
        lock(&self.tables)?.remove(address);
        lock(&self.frames.cache)?.forget(address);
        Ok(())
    }

    /// Replaces the whole copy by the part that `fill` writes. Returns the length of the new file.
    fn rewrite(
        &self,
        address: &Digest,
        fill: impl FnOnce(&mut Part) -> Result<(), StorageError>,
    ) -> Result<u64, StorageError> {
        self.uncompressed.remove(address, SegmentCopy::Part)?;
        let written = self.frames.begin(address).and_then(|mut part| {
            fill(&mut part)?;
            self.forget(address)?;
            self.frames.finish(part)
        });
        if written.is_err() {
            self.uncompressed.remove(address, SegmentCopy::Part)?;
        }
        written
    }

    /// Replaces an uncompressed whole copy. It may be the only one, so each piece is read back first. INVARIANT: P6
    fn convert(&self, address: &Digest) -> Result<u64, StorageError> {
        self.rewrite(address, |part| {
            loop {
                let at = part.table.size;
                let piece = self.uncompressed.read(address, SegmentCopy::Whole, at, FRAME_BYTES)?;
                if piece.is_empty() {
                    return Ok(());
                }
                self.frames.append(part, &piece)?;
                if self.frames.read((address, SegmentCopy::Part), &part.table, at, FRAME_BYTES)? != piece {
                    return Err(corrupt(address, "it is not what was written"));
                }
            }
        })
    }
}

impl Segments for CompressedSegments {
    /// A damaged whole copy has the size 0, and reading it fails.
    fn size(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<u64>, StorageError> {
        let parts = self.lock(address)?;
        if let (SegmentCopy::Part, Some(Some(part))) = (copy, parts.get(address)) {
            return Ok(Some(part.table.size));
        }
        if copy == SegmentCopy::Whole {
            lock(&self.tables)?.remove(address);
        }
        match self.open(address, copy)? {
            Stored::Missing => Ok(None),
            Stored::Uncompressed => self.uncompressed.size(address, copy),
            Stored::Compressed(table) => Ok(Some(self.cache_table(address, copy, table)?.size)),
            Stored::Damaged(_) => Ok(Some(0)),
        }
    }

    fn exists(&self, address: &Digest) -> Result<bool, StorageError> {
        self.frames.files.exists(address)
    }

    fn stored_bytes(&self, address: &Digest) -> Result<Option<u64>, StorageError> {
        self.frames.files.stored_bytes(address)
    }

    fn open_file(&self, address: &Digest) -> Result<Option<Box<dyn OpenFile>>, StorageError> {
        let mut locked = None;
        loop {
            let Some(stored) = self.frames.files.open_file(address)? else { return Ok(None) };
            if is_compressed(address, &stored.read(0, HEADER_BYTES)?)? {
                let file = CompressedFile::open(*address, stored, self.frames.encryptor.clone())?;
                return Ok(Some(Box::new(file)));
            }
            if locked.is_some() {
                return self.uncompressed.open_file(address);
            }
            // An uncompressed file may be converted at any time, so its format counts only under the lock.
            locked = Some(self.lock(address)?);
        }
    }

    fn read(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        let read = |table: &Table| self.frames.read((address, copy), table, offset, length);
        // This needs no lock: if the file was replaced, its frames either fit the cached table or fail their checks.
        let cached = lock(&self.tables)?.get(address).filter(|_| copy == SegmentCopy::Whole).cloned();
        if let Some(bytes) = cached.and_then(|table| read(&table).ok()).filter(|bytes| !bytes.is_empty()) {
            return Ok(bytes);
        }
        let parts = self.lock(address)?;
        if let (SegmentCopy::Part, Some(Some(part))) = (copy, parts.get(address)) {
            return read(&part.table);
        }
        match self.open(address, copy)? {
            Stored::Missing => Err(missing_segment(address)),
            Stored::Uncompressed => self.uncompressed.read(address, copy, offset, length),
            Stored::Compressed(table) => read(&*self.cache_table(address, copy, table)?),
            Stored::Damaged(error) => Err(error),
        }
    }

    fn append(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        self.append_with(address, offset, |part| match part {
            Some(part) => self.frames.append(part, bytes),
            None => self.uncompressed.append(address, offset, bytes),
        })
    }

    fn read_frame(&self, address: &Digest, offset: u64) -> Result<Option<CompressedFrame>, StorageError> {
        let _parts = self.lock(address)?;
        let table = match self.inspect(address, SegmentCopy::Whole)? {
            Stored::Missing => return Err(missing_segment(address)),
            Stored::Uncompressed => return Ok(None),
            Stored::Compressed(table) => table,
            Stored::Damaged(error) => return Err(error),
        };
        let Some(frame) = table.frame_at(offset).filter(|frame| frame.offset == offset) else {
            return Ok(None);
        };
        let payload = self.frames.read_payload(address, frame)?.into();
        Ok(Some(CompressedFrame { payload, uncompressed_bytes: frame.head.uncompressed }))
    }

    fn append_frame(
        &self,
        address: &Digest,
        offset: u64,
        frame: &CompressedFrame,
    ) -> Result<(), StorageError> {
        let length = usize::try_from(frame.uncompressed_bytes).unwrap_or(usize::MAX);
        if !(1..=FRAME_BYTES).contains(&length) {
            return Err(corrupt(address, format!("a frame cannot have {length} bytes")));
        }
        self.append_with(address, offset, |part| match part {
            Some(part) => self.frames.append_payload(part, length, &frame.payload),
            None => self.uncompressed.append(address, offset, &frame.decompress(address)?),
        })
    }

    fn finish(&self, address: &Digest) -> Result<(), StorageError> {
        let mut parts = self.lock(address)?;
        self.forget(address)?;
        let open = match parts.remove(address) {
            Some(open) => open,
            None => match self.open(address, SegmentCopy::Part)? {
                Stored::Compressed(table) => Some(self.frames.resume(address, table)?),
                Stored::Missing | Stored::Uncompressed | Stored::Damaged(_) => None,
            },
        };
        match open {
            Some(part) => self.frames.finish(part).map(drop),
            None => self.uncompressed.finish(address),
        }
    }

    fn remove(&self, address: &Digest, copy: SegmentCopy) -> Result<(), StorageError> {
        let mut parts = self.lock(address)?;
        if copy == SegmentCopy::Part {
            parts.remove(address);
        }
        self.forget(address)?;
        self.uncompressed.remove(address, copy)
    }

    fn addresses(&self) -> Result<Vec<Digest>, StorageError> {
        self.frames.files.addresses()
    }

    fn parts(&self) -> Result<Vec<Digest>, StorageError> {
        self.frames.files.parts()
    }

    fn enable_compression(&self) {
        self.enabled.store(true, Ordering::Relaxed);
    }

    fn compress(&self, address: &Digest) -> Result<u64, StorageError> {
        let parts = self.lock(address)?;
        if !self.is_enabled() || parts.contains_key(address) {
            return Ok(0);
        }
        match self.inspect(address, SegmentCopy::Whole)? {
            Stored::Uncompressed => self.convert(address),
            Stored::Missing | Stored::Compressed(_) | Stored::Damaged(_) => Ok(0),
        }
    }

    /// Frames are not compressed again, so they keep their positions for concurrent readers.
    fn reencrypt(&self, address: &Digest) -> Result<u64, StorageError> {
        let parts = self.lock(address)?;
        if parts.contains_key(address) {
            return Ok(0);
        }
        match self.inspect(address, SegmentCopy::Whole)? {
            Stored::Uncompressed => self.uncompressed.reencrypt(address),
            Stored::Compressed(table) if self.frames.has_old_key(address, &table)? => {
                self.rewrite(address, |part| {
                    table.frames.iter().try_for_each(|frame| {
                        let payload = self.frames.read_payload(address, *frame)?;
                        self.frames.append_payload(part, frame.head.uncompressed_bytes(), &payload)
                    })
                })
            }
            Stored::Missing | Stored::Compressed(_) | Stored::Damaged(_) => Ok(0),
        }
    }

    fn sealed_under(&self, address: &Digest, copy: SegmentCopy) -> Result<BTreeSet<u32>, StorageError> {
        if self.frames.encryptor.is_none() {
            return self.uncompressed.sealed_under(address, copy);
        }
        let _parts = self.lock(address)?;
        match self.open(address, copy)? {
            Stored::Missing => Ok(BTreeSet::new()),
            Stored::Uncompressed => self.uncompressed.sealed_under(address, copy),
            Stored::Compressed(table) => self.frames.data_keys(address, copy, &table),
            Stored::Damaged(error) => Err(error),
        }
    }
}
