//! One sled database in one directory, with workarounds for sled's known defects:
//!
//! - `flush()` ends in `sync_file_range`, which is not durable. [`Store::sync`] adds `fdatasync` of the file `db`.
//! - `flush_async` deadlocks, so it is not used, and the timer that would call `flush` is off.
//! - Values above a quarter of a segment go to separate files that are never synced. A leaf holds up to about 20 rows
//!   (it splits by number, not by size). So segments are 8 MiB, and 20 of the largest rows stay below a quarter.
//! - That timer also collects sled's garbage. Without it the file keeps growing, so the engine defragments it.
//! - Memory that a thread has retired stays allocated while that thread is idle, so it is collected after each write.
//! - It panics on some damage. Every call catches panics and returns `Corrupt`.
//! - It takes damage anywhere in its file for the unfinished end of its log, and silently returns to the state before
//!   that place. So after each sync the number of the last synced batch is written to a separate file, `synced`. A
//!   database that opens at an earlier batch is `Corrupt`.
//! - A dropped database is not closed at once: its writes run on separate threads, which keep the file and its lock
//!   until they finish. So opening the directory again waits for the lock.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use only1mcp_domain::limits::ENGINE_CACHE_BYTES_MAX;

use crate::encryption::RowGuard;
use crate::engine::Row;
use crate::error::StorageError;
use crate::files::sync_directory;
use crate::pending_writes::StoreKind;
use crate::sled_rows::{TALLY_KEY, Tally, open_value, rows_end, stored_key};

/// This is persisted in sled's configuration file, and cannot be changed for existing data.
const SEGMENT_BYTES: usize = 8 << 20;
const MARK_BYTES: usize = 16;
/// How often opening a locked database is tried.
const LOCK_TRIES_MAX: u32 = 500;
/// The delay between two tries.
const LOCK_RETRY: Duration = Duration::from_millis(10);

/// An open sled database.
pub(crate) struct Store {
    db: sled::Db,
    /// Opened before anything is written, so that a failed write-back is reported to its `fdatasync`.
    file: File,
    mark: File,
    directory: PathBuf,
    guard: RowGuard,
}

impl Store {
    /// Opens the database in `directory` or creates one, and writes an empty tally, durably.
    pub fn create(directory: &Path, guard: &RowGuard) -> Result<Self, StorageError> {
        let store = Self::open_unchecked(directory, guard)?;
        let mut batch = sled::Batch::default();
        batch.insert(TALLY_KEY, Tally::default().encode(guard)?);
        store.apply(batch)?;
        store.sync(Tally::default())?;
        store.sync_names()?;
        Ok(store)
    }

    /// Opens an existing database, reads every row and compares the tally.
    /// Errors: `Corrupt`, also when the database does not exist.
    pub fn open(directory: &Path, guard: &RowGuard) -> Result<(Self, Tally), StorageError> {
        if !directory.join("db").is_file() {
            return Err(StorageError::corrupt(directory, "the file `db` is missing"));
        }
        let store = Self::open_unchecked(directory, guard)?;
        let mut tally = store.read_tally()?;
        let found = store.count()?;
        tally.bytes = found.bytes;
        if !found.same_rows(tally) {
            let detail = format!("rows were lost or are outdated: {found:?} found, {tally:?} written");
            return Err(StorageError::corrupt(directory, detail));
        }
        let synced = store.read_mark()?;
        if tally.batch < synced {
            let detail =
                format!("the database returned to batch {}, although batch {synced} was synced", tally.batch);
            return Err(StorageError::corrupt(directory, detail));
        }
        // Data that a killed process wrote may be in memory only. It is synced because it is relied on from here on.
        store.sync(tally)?;
        store.sync_names()?;
        Ok((store, tally))
    }

    /// Whether the database holds any row, regardless of the stored tally.
    pub fn holds_rows(directory: &Path, guard: &RowGuard) -> Result<bool, StorageError> {
        let empty = Tally::default();
        Ok(directory.join("db").is_file()
            && !Self::open_unchecked(directory, guard)?.count()?.same_rows(empty))
    }

    fn open_unchecked(directory: &Path, guard: &RowGuard) -> Result<Self, StorageError> {
        let config = sled::Config::new()
            .path(directory)
            .mode(sled::Mode::HighThroughput)
            .cache_capacity(ENGINE_CACHE_BYTES_MAX)
            .segment_size(SEGMENT_BYTES)
            .flush_every_ms(None)
            .use_compression(false);
        let db = catch_panic(directory, "open", || open_when_unlocked(&config))?;
        let path = directory.join("db");
        let file = File::open(&path).map_err(|e| StorageError::io("open", &path, e))?;
        let path = directory.join("synced");
        let mark = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&path)
            .map_err(|e| StorageError::io("open", &path, e))?;
        Ok(Self { db, file, mark, directory: directory.to_path_buf(), guard: guard.clone() })
    }

    /// Reads the number of the last batch known to be synced.
    fn read_mark(&self) -> Result<u64, StorageError> {
        let path = self.directory.join("synced");
        let mut bytes = [0; MARK_BYTES];
        self.mark.read_exact_at(&mut bytes, 0).map_err(|e| match e.kind() {
            std::io::ErrorKind::UnexpectedEof => StorageError::corrupt(&path, "too short"),
            _ => StorageError::io("read", &path, e),
        })?;
        let stored = bytes.first_chunk::<8>().map(|b| u64::from_le_bytes(*b));
        stored
            .filter(|batch| encode_mark(*batch) == bytes)
            .ok_or_else(|| StorageError::corrupt(&path, "checksum does not match"))
    }

    fn read_tally(&self) -> Result<Tally, StorageError> {
        let missing = || StorageError::corrupt(&self.directory, "the tally of rows is missing");
        Tally::decode(&self.guard, &self.get(TALLY_KEY)?.ok_or_else(missing)?)
    }

    fn count(&self) -> Result<Tally, StorageError> {
        let mut tally = Tally::default();
        let mut rows = self.db.range(stored_key(b"")..rows_end());
        while let Some((key, stored)) = self.call("scan", || rows.next().transpose())? {
            open_value(&key, &stored)?;
            tally.add(&self.guard, (&key, &stored));
        }
        Ok(tally)
    }

    fn call<T>(
        &self,
        operation: &'static str,
        call: impl FnOnce() -> sled::Result<T>,
    ) -> Result<T, StorageError> {
        catch_panic(&self.directory, operation, call)
    }

    pub fn directory(&self) -> &Path {
        &self.directory
    }

    pub fn get(&self, stored_key: &[u8]) -> Result<Option<sled::IVec>, StorageError> {
        self.call("get", || self.db.get(stored_key))
    }

    pub fn apply(&self, batch: sled::Batch) -> Result<(), StorageError> {
        let _pending = StoreKind::Rows.begin_write();
        self.call("write", || self.db.apply_batch(batch).inspect(|()| collect_garbage()))
    }

    /// Returns the rows of `from..to` as callers' keys and values, after checking them.
    pub fn scan(
        &self,
        from: Vec<u8>,
        to: Vec<u8>,
        limit: usize,
        backwards: bool,
    ) -> Result<Vec<Row>, StorageError> {
        let mut out = Vec::new();
        if from >= to {
            return Ok(out);
        }
        let mut rows = self.db.range(from..to);
        while out.len() < limit {
            let next = self.call("scan", || {
                if backwards { rows.next_back().transpose() } else { rows.next().transpose() }
            })?;
            let Some((key, stored)) = next else { break };
            let value = open_value(&key, &stored)?.to_vec();
            out.push((crate::sled_rows::caller_key(&key).to_vec(), value));
        }
        Ok(out)
    }

    /// Makes everything written durable, up to the batch that wrote `tally`.
    // INVARIANT: P6
    pub fn sync(&self, tally: Tally) -> Result<(), StorageError> {
        let _pending = StoreKind::Rows.begin_write();
        self.call("flush", || self.db.flush().inspect(|_| collect_garbage()))?;
        self.file.sync_data().map_err(|e| StorageError::io("fdatasync", self.directory.join("db"), e))?;
        // The mark is written after the rows, never before. It lies within one sector, so it is written whole or not at
        // all.
        self.mark
            .write_all_at(&encode_mark(tally.batch), 0)
            .and_then(|()| self.mark.sync_data())
            .map_err(|e| StorageError::io("write", self.directory.join("synced"), e))
    }

    /// Makes the names of this database's files durable, and sled's configuration file, which sled never syncs.
    fn sync_names(&self) -> Result<(), StorageError> {
        let _pending = StoreKind::Rows.begin_write();
        let path = self.directory.join("conf");
        File::open(&path).and_then(|f| f.sync_all()).map_err(|e| StorageError::io("fsync", &path, e))?;
        sync_directory(&self.directory)
    }

    pub fn size_bytes(&self) -> u64 {
        self.db.size_on_disk().unwrap_or(0)
    }
}

/// Frees what sled has retired on this thread, such as its write buffers of [`SEGMENT_BYTES`]. A thread otherwise keeps
/// them until it has retired dozens of objects, which one that rarely writes never does.
fn collect_garbage() {
    // Garbage expires after two epochs, and each flush can advance the epoch by one.
    for _ in 0..3 {
        crossbeam_epoch::pin().flush();
    }
}

/// Encodes the number twice, once inverted. For 8 bytes this detects more than a checksum.
fn encode_mark(batch: u64) -> [u8; MARK_BYTES] {
    let mut out = [0; MARK_BYTES];
    let (number, inverted) = out.split_at_mut(MARK_BYTES / 2);
    number.copy_from_slice(&batch.to_le_bytes());
    inverted.copy_from_slice(&(!batch).to_le_bytes());
    out
}

/// Opens the database, and waits while an earlier handle still has it locked.
fn open_when_unlocked(config: &sled::Config) -> sled::Result<sled::Db> {
    let mut tries = 0;
    loop {
        match config.open() {
            Err(sled::Error::Io(error)) if tries < LOCK_TRIES_MAX && is_locked(&error) => {
                tries += 1;
                std::thread::sleep(LOCK_RETRY);
            }
            result => return result,
        }
    }
}

/// Whether the database is locked. sled puts the system's error into a text of its own.
fn is_locked(error: &std::io::Error) -> bool {
    error.to_string().contains("could not acquire lock")
}

fn catch_panic<T>(
    directory: &Path,
    operation: &'static str,
    call: impl FnOnce() -> sled::Result<T>,
) -> Result<T, StorageError> {
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(sled::Error::Io(e))) => Err(StorageError::io(operation, directory, e)),
        Ok(Err(other)) => Err(StorageError::corrupt(directory, format!("{operation}: {other}"))),
        Err(_) => Err(StorageError::corrupt(directory, format!("{operation}: sled panicked"))),
    }
}
