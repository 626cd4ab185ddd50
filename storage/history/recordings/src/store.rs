//! A node's files of recordings. Every method may wait for the disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use only1mcp_domain::State;
use only1mcp_proto::model::StoredRecording;
use only1mcp_proto::peer::RecordingName;
use only1mcp_storage::{SegmentCopy, Segments, StorageError};
use parking_lot::Mutex;

use crate::catalog::{Catalog, StoreUsage};
use crate::expiry::{is_due, is_kept};
use crate::file;
use crate::name::FileName;

pub(crate) struct Store {
    files: Arc<dyn Segments>,
    /// `None` until it is first used. The lock is held while a file is read or changed.
    catalog: Mutex<Option<Catalog>>,
    /// A copy of the catalog's, for readers that must not wait for the disk.
    usage: Mutex<StoreUsage>,
    discarded: AtomicU64,
}

impl Store {
    pub(crate) fn new(files: Arc<dyn Segments>) -> Self {
        Self { files, catalog: Mutex::default(), usage: Mutex::default(), discarded: AtomicU64::new(0) }
    }

    /// Returns the usage as of the last operation.
    pub(crate) fn last_usage(&self) -> StoreUsage {
        self.usage.lock().clone()
    }

    /// The number of damaged files that this process has deleted.
    pub(crate) fn discarded(&self) -> u64 {
        self.discarded.load(Ordering::Relaxed)
    }

    pub(crate) fn inspect<T>(&self, look: impl FnOnce(&Catalog) -> T) -> Result<T, StorageError> {
        self.with_catalog(|catalog| Ok(look(catalog)))
    }

    /// Stores a file durably, and merges it with its neighbors if they are complete.
    pub(crate) fn put(&self, name: FileName, recordings: Vec<StoredRecording>) -> Result<(), StorageError> {
        self.with_catalog(|catalog| self.write_and_merge(catalog, name, recordings))
    }

    /// Returns the recordings of a file; none if it is not here anymore.
    pub(crate) fn get(&self, name: FileName) -> Result<Vec<StoredRecording>, StorageError> {
        self.with_catalog(
            |catalog| if catalog.has_file(name) { self.read(catalog, name) } else { Ok(Vec::new()) },
        )
    }

    /// Errors: it was not found, and a file that may hold it cannot be read.
    pub(crate) fn find(&self, wanted: &RecordingName) -> Result<Option<StoredRecording>, StorageError> {
        self.with_catalog(|catalog| {
            let is_wanted = |one: &StoredRecording| one.call == wanted.call && one.part == wanted.part;
            let mut outcome = Ok(None);
            for name in catalog.select(|file| (file.from_ms..=file.to_ms).contains(&wanted.admitted_at_ms)) {
                match self.read(catalog, name).map(|recordings| recordings.into_iter().find(is_wanted)) {
                    Ok(Some(found)) => return Ok(Some(found)),
                    Ok(None) => {}
                    Err(error) => outcome = Err(error),
                }
            }
            outcome
        })
    }

    /// Deletes the recordings that are no longer kept. `state` is called for each file, so that a legal hold counts from
    /// the moment at which it is applied.
    /// Errors: the last failure. The other files are still processed.
    pub(crate) fn expire(&self, state: impl Fn() -> Arc<State>) -> Result<(), StorageError> {
        let current = state();
        let mut outcome = Ok(());
        for name in self.inspect(|catalog| catalog.select(|file| is_due(&current, file)))? {
            outcome = self.with_catalog(|catalog| self.expire_file(catalog, name, &state())).and(outcome);
        }
        outcome
    }

    fn expire_file(&self, catalog: &mut Catalog, name: FileName, state: &State) -> Result<(), StorageError> {
        if !catalog.has_file(name) {
            return Ok(());
        }
        let mut recordings = self.read(catalog, name)?;
        let before = recordings.len();
        recordings.retain(|recording| is_kept(state, recording));
        if recordings.is_empty() {
            self.files.remove(&name.address(), SegmentCopy::Whole)?;
            catalog.remove(name);
        } else if recordings.len() < before {
            self.write_and_merge(catalog, name, recordings)?;
        }
        Ok(())
    }

    fn with_catalog<T>(
        &self,
        work: impl FnOnce(&mut Catalog) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let mut guard = self.catalog.lock();
        let mut catalog = guard.take().map_or_else(|| self.load(), Ok)?;
        let outcome = work(&mut catalog);
        self.usage.lock().clone_from(catalog.usage());
        *guard = Some(catalog);
        outcome
    }

    /// Reads the summaries of all files, and removes what a crash has left behind.
    fn load(&self) -> Result<Catalog, StorageError> {
        for name in self.files.parts()?.iter().filter_map(FileName::of) {
            self.files.remove(&name.address(), SegmentCopy::Part)?;
        }
        let mut catalog = Catalog::default();
        for name in self.files.addresses()?.iter().filter_map(FileName::of) {
            match file::read_summary(&*self.files, name) {
                Ok(summary) => self.delete(catalog.insert(name, summary)),
                Err(error) => self.unreadable(&mut catalog, name, &error),
            }
        }
        Ok(catalog)
    }

    fn read(&self, catalog: &mut Catalog, name: FileName) -> Result<Vec<StoredRecording>, StorageError> {
        file::read(&*self.files, name).inspect_err(|error| self.unreadable(catalog, name, error))
    }

    /// Deletes a damaged file, so that it is copied from another member again. After an I/O error the file stays.
    fn unreadable(&self, catalog: &mut Catalog, name: FileName, error: &StorageError) {
        tracing::error!(code = "RECORDINGS_UNREADABLE", %error, "a file of recordings cannot be read");
        if matches!(error, StorageError::Corrupt { .. }) {
            catalog.remove(name);
            self.delete(vec![name]);
            self.discarded.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Deletes files that are not in the catalog. One that stays is found again at the next start.
    fn delete(&self, names: Vec<FileName>) {
        for name in names {
            if let Err(error) = self.files.remove(&name.address(), SegmentCopy::Whole) {
                tracing::warn!(%error, "a redundant file of recordings cannot be deleted");
            }
        }
    }

    fn write(
        &self,
        catalog: &mut Catalog,
        name: FileName,
        recordings: Vec<StoredRecording>,
    ) -> Result<(), StorageError> {
        let summary = file::write(&*self.files, name, recordings)?;
        self.delete(catalog.insert(name, summary));
        Ok(())
    }

    fn write_and_merge(
        &self,
        catalog: &mut Catalog,
        name: FileName,
        recordings: Vec<StoredRecording>,
    ) -> Result<(), StorageError> {
        self.write(catalog, name, recordings)?;
        if let Err(error) = self.merge(catalog, name) {
            tracing::warn!(%error, "files of recordings cannot be merged, and stay as they are");
        }
        Ok(())
    }

    fn merge(&self, catalog: &mut Catalog, mut name: FileName) -> Result<(), StorageError> {
        while let Some(parent) = catalog.mergeable_parent(name) {
            let mut merged = Vec::new();
            for child in parent.children() {
                merged.extend(self.read(catalog, child)?);
            }
            self.write(catalog, parent, merged)?;
            name = parent;
        }
        Ok(())
    }
}
