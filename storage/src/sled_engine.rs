//! [`Engine`] over sled. Replacing all rows and defragmenting both write a new database: see `sled_generations.rs`.
//!
//! Iteration in sled is not a snapshot: a scan may show part of a concurrent write. There is only one writer, so a
//! caller that needs a consistent view scans before the next write.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use parking_lot::RwLock;

use crate::encryption::RowGuard;
use crate::engine::{Engine, Row, Rows};
use crate::error::StorageError;
use crate::files::free_bytes;
use crate::panic_safety::{PoisoningMutex, lock};
use crate::segments::len64;
use crate::sled_fragmentation::{Fragmentation, has_room_for_copy};
use crate::sled_generations::{
    Current, FILL_BATCH_ROWS, create_empty, create_filled, generations, refuse_unnamed_rows,
    remove_directory, remove_generations, rows_directory,
};
use crate::sled_rows::{TALLY_KEY, Tally, checked_rows, open_value, rows_end, stored_key, stored_value};
use crate::sled_store::Store;
use crate::temporary_thread;

/// A larger batch is written on a temporary thread, which takes far less time to start than the batch to write.
const INLINE_ROWS_MAX: usize = 128;

/// A row store in sled databases.
pub struct SledEngine {
    directory: PathBuf,
    store: RwLock<Arc<Store>>,
    writer: PoisoningMutex<WriterState>,
    closed: AtomicU8,
    guard: RowGuard,
}

/// The value of `SledEngine::closed` for an open engine.
const OPEN: u8 = 0;
/// The value of `SledEngine::closed` after damaged rows were found, while the disk itself works. Replacing all rows
/// opens the engine again.
const DAMAGED: u8 = 1;
/// The value of `SledEngine::closed` after the disk failed. This is final, because nobody knows what a failed disk has
/// stored.
const FAILED: u8 = 2;

/// The state that only the writer changes.
struct WriterState {
    current: Current,
    tally: Tally,
    fragmentation: Fragmentation,
}

impl SledEngine {
    /// Opens the rows in `directory`, and reads and checks every one of them.
    /// Errors: `Corrupt` when the rows are damaged: [`SledEngine::discard`] them and rebuild.
    pub fn open(directory: impl AsRef<Path>) -> Result<Self, StorageError> {
        Self::open_guarded(directory, RowGuard::plain())
    }

    /// Like [`SledEngine::open`] with a guard for the tally of rows. A directory always needs the same guard.
    pub fn open_guarded(directory: impl AsRef<Path>, guard: RowGuard) -> Result<Self, StorageError> {
        let directory = directory.as_ref().to_path_buf();
        std::fs::create_dir_all(&directory)
            .map_err(|e| StorageError::io("create directory", &directory, e))?;
        let (current, store, tally) = match Current::read(&directory)? {
            Some(current) if current.complete => {
                let (store, tally) = Store::open(&rows_directory(&directory, current.generation), &guard)?;
                (current, store, tally)
            }
            Some(current) => {
                (current, create_empty(&directory, current.generation, &guard)?, Tally::default())
            }
            None => {
                refuse_unnamed_rows(&directory, &guard)?;
                let current = Current { generation: 1, complete: true };
                let store = create_empty(&directory, current.generation, &guard)?;
                current.write(&directory)?;
                (current, store, Tally::default())
            }
        };
        remove_generations(&directory, Some(current.generation))?;
        let writer =
            PoisoningMutex::new(WriterState { current, tally, fragmentation: Fragmentation::unknown() });
        let closed = AtomicU8::new(OPEN);
        Ok(Self { directory, store: RwLock::new(Arc::new(store)), writer, closed, guard })
    }

    /// Removes all rows in `directory`, because they are damaged or ahead of the log. The next open returns an empty
    /// engine that is incomplete until [`Engine::replace_all`].
    pub fn discard(directory: impl AsRef<Path>) -> Result<(), StorageError> {
        let directory = directory.as_ref();
        std::fs::create_dir_all(directory).map_err(|e| StorageError::io("create directory", directory, e))?;
        let generation = generations(directory)?.into_iter().max().unwrap_or(0).saturating_add(1);
        Current { generation, complete: false }.write(directory)?;
        remove_generations(directory, None)
    }

    fn store(&self) -> Result<Arc<Store>, StorageError> {
        if self.is_closed() {
            return Err(StorageError::Closed);
        }
        Ok(Arc::clone(&self.store.read()))
    }

    /// Runs one operation. A failure closes the engine.
    fn run<T>(&self, operation: impl FnOnce(&Store) -> Result<T, StorageError>) -> Result<T, StorageError> {
        self.close_on_failure(operation(&*self.store()?))
    }

    fn close_on_failure<T>(&self, result: Result<T, StorageError>) -> Result<T, StorageError> {
        match &result {
            // This comes from rows that are read from this engine in order to replace its rows.
            Err(StorageError::Closed) => {}
            Err(StorageError::Corrupt { .. }) => {
                self.closed.fetch_max(DAMAGED, Ordering::AcqRel);
            }
            Err(error) if error.closes() => self.closed.store(FAILED, Ordering::Release),
            _ => {}
        }
        result
    }

    /// Writes `rows` and their tally atomically.
    fn write_batch(
        &self,
        store: &Store,
        writer: &mut WriterState,
        rows: &BTreeMap<Vec<u8>, Option<Vec<u8>>>,
        durable: bool,
    ) -> Result<(), StorageError> {
        let mut tally = writer.tally;
        tally.batch = tally.batch.saturating_add(1);
        let mut batch = sled::Batch::default();
        for (key, value) in rows {
            let key = stored_key(key);
            if let Some(old) = store.get(&key)? {
                open_value(&key, &old)?;
                tally.remove(&self.guard, (&key, &old));
                writer.fragmentation.record_change(len64(&old));
            }
            match value {
                Some(value) => {
                    let stored = stored_value(&key, value);
                    tally.add(&self.guard, (&key, &stored));
                    writer.fragmentation.record_change(len64(&stored));
                    batch.insert(key, stored);
                }
                None => batch.remove(key),
            }
        }
        batch.insert(TALLY_KEY, tally.encode(&self.guard)?);
        store.apply(batch)?;
        writer.tally = tally;
        if durable { store.sync(tally) } else { Ok(()) }
    }

    /// Creates the next generation with `rows`.
    fn fill_next(
        &self,
        writer: &WriterState,
        rows: impl Iterator<Item = Result<Row, StorageError>>,
    ) -> Result<(Store, Tally), StorageError> {
        create_filled(&self.directory, writer.current.generation.saturating_add(1), &self.guard, rows)
    }

    /// Returns all rows in order. The caller must keep writers out.
    fn all_rows(&self) -> impl Iterator<Item = Result<Row, StorageError>> {
        let mut from = Some(stored_key(b""));
        let pages = std::iter::from_fn(move || {
            let start = from.take()?;
            let page = self.run(|store| store.scan(start, rows_end(), FILL_BATCH_ROWS, false));
            let last = page.as_ref().ok().and_then(|rows| rows.last());
            from = last.map(|(key, _)| [stored_key(key).as_slice(), &[0]].concat());
            Some(page.map_or_else(|error| vec![Err(error)], |rows| rows.into_iter().map(Ok).collect()))
        });
        pages.flatten()
    }

    /// Copies the rows to a new generation if the file has too much dead space. If the disk has no room for the copy,
    /// or writing it fails, the current generation stays in use.
    fn defragment_if_due(&self, writer: &mut WriterState) -> Result<(), StorageError> {
        let bytes_before = self.size_bytes();
        if !writer.fragmentation.take_if_due(writer.tally.bytes, bytes_before) {
            return Ok(());
        }
        if free_bytes(&self.directory).is_ok_and(|free| !has_room_for_copy(writer.tally.bytes, free)) {
            tracing::warn!(bytes_before, "the disk has too little free space to defragment the database");
            return Ok(());
        }
        match self.fill_next(writer, self.all_rows()) {
            Ok((store, tally)) if tally.same_rows(writer.tally) => {
                self.close_on_failure(self.switch(writer, (store, tally)))?;
                tracing::info!(bytes_before, bytes_after = self.size_bytes(), "defragmented the database");
                Ok(())
            }
            Ok(_) => {
                let lost = StorageError::corrupt(&self.directory, "rows were lost or are outdated");
                self.close_on_failure(Err(lost))
            }
            Err(error) if self.is_closed() => Err(error),
            Err(error) => {
                let removed = remove_generations(&self.directory, Some(writer.current.generation)).is_ok();
                tracing::warn!(%error, removed, "the database could not be defragmented; it stays in use");
                Ok(())
            }
        }
    }

    /// Makes the next generation current, and removes the one before.
    fn switch(&self, writer: &mut WriterState, (store, tally): (Store, Tally)) -> Result<(), StorageError> {
        let next = Current { generation: writer.current.generation.saturating_add(1), complete: true };
        // INVARIANT: P6
        next.write(&self.directory)?;
        (writer.current, writer.tally) = (next, tally);
        let old = std::mem::replace(&mut *self.store.write(), Arc::new(store));
        let old_directory = old.directory().to_path_buf();
        drop(old);
        remove_directory(&old_directory)
    }
}

impl Engine for SledEngine {
    fn write(&self, rows: Rows, durable: bool) -> Result<(), StorageError> {
        let rows = checked_rows(rows)?;
        let mut writer = lock(&self.writer)?;
        if !writer.current.complete {
            let detail = "the content is incomplete and has to be replaced first".to_owned();
            return Err(StorageError::Refused { operation: "write", detail });
        }
        let state = &mut *writer;
        let mut write = || self.run(|store| self.write_batch(store, state, &rows, durable));
        if rows.len() > INLINE_ROWS_MAX { temporary_thread::run("rows-write", write) } else { write() }?;
        if durable { self.defragment_if_due(&mut writer) } else { Ok(()) }
    }

    fn sync(&self) -> Result<(), StorageError> {
        let writer = lock(&self.writer)?;
        self.run(|store| store.sync(writer.tally))
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.run(|store| {
            let key = stored_key(key);
            let Some(stored) = store.get(&key)? else { return Ok(None) };
            Ok(Some(open_value(&key, &stored)?.to_vec()))
        })
    }

    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Row>, StorageError> {
        self.run(|store| store.scan(stored_key(from), stored_key(to), limit, false))
    }

    fn scan_back(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Row>, StorageError> {
        self.run(|store| store.scan(stored_key(from), stored_key(to), limit, true))
    }

    fn replace_with(
        &self,
        rows: Box<dyn Iterator<Item = Result<Row, StorageError>> + Send + '_>,
    ) -> Result<(), StorageError> {
        let mut writer = lock(&self.writer)?;
        if self.closed.load(Ordering::Acquire) == FAILED {
            return Err(StorageError::Closed);
        }
        // INVARIANT: P6: damaged rows are replaced with all others.
        let filled = self.fill_next(&writer, rows);
        self.close_on_failure(filled.and_then(|filled| self.switch(&mut writer, filled)))?;
        // The engine stays closed if a concurrent reader met a disk failure meanwhile.
        let damaged = self.closed.compare_exchange(DAMAGED, OPEN, Ordering::AcqRel, Ordering::Acquire);
        if damaged == Err(FAILED) { Err(StorageError::Closed) } else { Ok(()) }
    }

    fn stored_tally(&self) -> Result<Option<Vec<u8>>, StorageError> {
        self.run(|store| {
            let stored = store.get(TALLY_KEY)?;
            stored.map(|stored| Ok(open_value(TALLY_KEY, &stored)?.to_vec())).transpose()
        })
    }

    fn is_complete(&self) -> Result<bool, StorageError> {
        Ok(lock(&self.writer)?.current.complete)
    }

    fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Acquire) != OPEN
    }

    fn size_bytes(&self) -> u64 {
        self.store().map_or(0, |s| s.size_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn engine(directory: &Path) -> SledEngine {
        let engine = SledEngine::open(directory).unwrap();
        let rows = [b"a", b"b"].map(|key| (key.to_vec(), Some(vec![7; 40])));
        engine.write(rows.into(), true).unwrap();
        engine
    }

    /// Flips one bit of a row in the database of an open engine.
    fn rot(engine: &SledEngine, key: &[u8]) {
        let (store, key) = (engine.store().unwrap(), stored_key(key));
        let mut stored = store.get(&key).unwrap().unwrap().to_vec();
        stored[20] ^= 1;
        let mut batch = sled::Batch::default();
        batch.insert(key, stored);
        store.apply(batch).unwrap();
    }

    fn replacement_rows() -> Box<dyn Iterator<Item = Row> + Send> {
        Box::new([(b"c".to_vec(), vec![8])].into_iter())
    }

    #[test]
    fn rotten_row_closes_engine_until_rows_are_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let engine = engine(directory.path());
        rot(&engine, b"b");
        assert!(matches!(engine.scan(b"", b"~", 9), Err(StorageError::Corrupt { .. })));
        assert!(matches!(engine.get(b"a"), Err(StorageError::Closed)));
        assert!(matches!(engine.write(vec![(b"a".to_vec(), None)], true), Err(StorageError::Closed)));
        engine.replace_all(replacement_rows()).unwrap();
        assert_eq!(engine.scan(b"", b"~", 9).unwrap(), vec![(b"c".to_vec(), vec![8])]);
        engine.write(vec![(b"d".to_vec(), Some(vec![9]))], true).unwrap();
        drop(engine);
        assert_eq!(SledEngine::open(directory.path()).unwrap().scan(b"", b"~", 9).unwrap().len(), 2);
    }

    /// The rows that replace all others may be read from the same engine.
    #[test]
    fn rot_found_while_replacing_keeps_engine_closed() {
        let directory = tempfile::tempdir().unwrap();
        let engine = engine(directory.path());
        rot(&engine, b"b");
        let own = engine.scan(b"a", b"a~", 9).unwrap().into_iter().map(Ok);
        let rotten = std::iter::once_with(|| engine.get(b"b").map(|_| (b"b".to_vec(), Vec::new())));
        assert!(matches!(
            engine.replace_with(Box::new(own.chain(rotten))),
            Err(StorageError::Corrupt { .. })
        ));
        assert!(matches!(engine.get(b"a"), Err(StorageError::Closed)));
        engine.replace_all(replacement_rows()).unwrap();
        assert_eq!(engine.get(b"c").unwrap(), Some(vec![8]));
    }

    #[test]
    fn engine_stays_closed_after_disk_failure() {
        let directory = tempfile::tempdir().unwrap();
        let engine = engine(directory.path());
        let failed = StorageError::io("flush", directory.path(), std::io::Error::other("EIO"));
        assert!(engine.run::<()>(|_| Err(failed)).is_err());
        assert!(matches!(engine.replace_all(replacement_rows()), Err(StorageError::Closed)));
        // Damage that is found afterwards does not change this.
        assert!(engine.close_on_failure::<()>(Err(StorageError::corrupt(directory.path(), "rot"))).is_err());
        assert!(matches!(engine.replace_all(replacement_rows()), Err(StorageError::Closed)));
        drop(engine);
        assert_eq!(SledEngine::open(directory.path()).unwrap().get(b"a").unwrap(), Some(vec![7; 40]));
    }
}
