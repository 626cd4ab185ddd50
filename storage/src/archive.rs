//! The interface to the archive: object storage that all nodes share, for segments that have left their disks.

use std::collections::BTreeMap;
use std::future::{Future, ready};
use std::pin::Pin;

use bytes::Bytes;
use only1mcp_domain::ids::Digest;
use parking_lot::{Mutex, MutexGuard};

/// Why the store did not complete a request.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ArchiveError {
    #[error("the object is in a storage class that needs a restore request")]
    ColdStorage,
    #[error("{0}")]
    Failed(String),
}

pub type ArchiveResponse<'a, T> = Pin<Box<dyn Future<Output = Result<T, ArchiveError>> + Send + 'a>>;

/// A store of objects by address. Every request ends in bounded time.
pub trait Archive: Send + Sync + 'static {
    /// Returns `None` if the object does not exist.
    fn get(&self, address: Digest) -> ArchiveResponse<'_, Option<Bytes>>;

    /// Creates or replaces an object, atomically.
    fn put(&self, address: Digest, object: Bytes) -> ArchiveResponse<'_, ()>;

    /// Deletes an object if it exists.
    fn delete(&self, address: Digest) -> ArchiveResponse<'_, ()>;
}

/// An archive in memory, for simulations.
#[derive(Default)]
pub struct MemArchive(Mutex<MemArchiveContent>);

#[derive(Default)]
pub struct MemArchiveContent {
    pub objects: BTreeMap<Digest, Bytes>,
    /// Whether requests fail.
    pub unreachable: bool,
    /// Whether `put` reports success but stores only half of the object.
    pub truncates: bool,
    /// Whether `delete` fails.
    pub denies_deletion: bool,
    /// The number of objects returned.
    pub downloads: u64,
}

impl MemArchive {
    pub fn content(&self) -> MutexGuard<'_, MemArchiveContent> {
        self.0.lock()
    }

    fn request<T: Send + 'static>(
        &self,
        serve: impl FnOnce(&mut MemArchiveContent) -> T,
    ) -> ArchiveResponse<'_, T> {
        let mut content = self.content();
        let result = if content.unreachable {
            Err(ArchiveError::Failed("unreachable".into()))
        } else {
            Ok(serve(&mut content))
        };
        Box::pin(ready(result))
    }
}

impl Archive for MemArchive {
    fn get(&self, address: Digest) -> ArchiveResponse<'_, Option<Bytes>> {
        self.request(|content| {
            let object = content.objects.get(&address).cloned();
            content.downloads += u64::from(object.is_some());
            object
        })
    }

    fn put(&self, address: Digest, mut object: Bytes) -> ArchiveResponse<'_, ()> {
        self.request(|content| {
            if content.truncates {
                object.truncate(object.len() / 2);
            }
            content.objects.insert(address, object);
        })
    }

    fn delete(&self, address: Digest) -> ArchiveResponse<'_, ()> {
        if self.content().denies_deletion {
            return Box::pin(ready(Err(ArchiveError::Failed("denied".into()))));
        }
        self.request(|content| drop(content.objects.remove(&address)))
    }
}
