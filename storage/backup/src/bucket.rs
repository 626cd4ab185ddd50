//! A bucket that holds backups, in AWS S3 or a compatible store. Large files pass through a directory for temporary
//! files, so that objects are written completely or not at all, and fetched in one request.
//!
//! `bucket_objects.rs` has the large files.

use std::fmt;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use futures_util::TryStreamExt as _;
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::path::Path;
use object_store::{ObjectStore as _, ObjectStoreExt as _, PutMode, PutPayload};
use only1mcp_bucket::{BucketUrl, Timeouts, find_access, open_bucket};
use only1mcp_storage::{FileSegments, Segments};
use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

use crate::bucket_objects::Objects;
use crate::place::{Part, Place, WriteOutcome};

/// A large image is fetched in one request.
const TIMEOUTS: Timeouts = Timeouts {
    connect: Duration::from_secs(5),
    silence: Duration::from_secs(60),
    request: Duration::from_secs(3_600),
};

pub(crate) struct Bucket {
    shared: Arc<BucketState>,
}

pub(crate) struct BucketState {
    store: AmazonS3,
    prefix: Path,
    location: String,
    pub(crate) worker: Worker,
    /// Deleted when dropped.
    temporary: tempfile::TempDir,
}

/// Runs requests in a runtime of its own, so that callers can be inside or outside of one.
pub(crate) struct Worker {
    handle: Handle,
    _stop: oneshot::Sender<()>,
}

impl Worker {
    fn start() -> anyhow::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let handle = runtime.handle().clone();
        let (stop, stopped) = oneshot::channel();
        std::thread::Builder::new().name("bucket".to_owned()).spawn(move || runtime.block_on(stopped))?;
        Ok(Self { handle, _stop: stop })
    }

    pub(crate) fn wait<T: Send + 'static>(
        &self,
        work: impl Future<Output = object_store::Result<T>> + Send + 'static,
    ) -> object_store::Result<T> {
        let (done, result) = mpsc::channel();
        self.handle.spawn(async move {
            // The send fails only when the process is exiting.
            let _ = done.send(work.await);
        });
        result.recv().unwrap_or_else(|_| {
            let source = "the work was given up".into();
            Err(object_store::Error::Generic { store: "S3", source })
        })
    }
}

impl fmt::Debug for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Bucket").field(&self.shared.location).finish()
    }
}

impl Bucket {
    pub(crate) fn open(at: &str) -> anyhow::Result<Self> {
        Self::over(Worker::start()?.wait(async { Ok(find_access().await) })?, at)
    }

    /// Opens a bucket through the access that `store` describes.
    pub(crate) fn over(store: AmazonS3Builder, at: &str) -> anyhow::Result<Self> {
        let BucketUrl { bucket, prefix } = BucketUrl::parse(at)?;
        let store = open_bucket(store, &bucket, TIMEOUTS);
        let shared = BucketState {
            store: store.with_context(|| at.to_owned())?,
            prefix,
            location: at.to_owned(),
            worker: Worker::start()?,
            temporary: tempfile::tempdir().context("cannot create a temporary directory")?,
        };
        Ok(Self { shared: Arc::new(shared) })
    }
}

impl BucketState {
    /// Returns the URL as the user gave it.
    pub(crate) fn location(&self) -> &str {
        &self.location
    }

    fn path(&self, name: &str) -> Path {
        name.split('/').fold(self.prefix.clone(), |path, part| path.join(part))
    }

    /// Runs a request on the object `name`. Returns `Ok(None)` if there is no such object.
    pub(crate) fn ask<T, F>(
        &self,
        name: &str,
        work: impl FnOnce(AmazonS3, Path) -> F,
    ) -> object_store::Result<Option<T>>
    where
        T: Send + 'static,
        F: Future<Output = object_store::Result<T>> + Send + 'static,
    {
        let (store, path) = (self.store.clone(), self.path(name));
        match self.worker.wait(work(store, path)) {
            Ok(found) => Ok(Some(found)),
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub(crate) fn list(&self, part: Part) -> object_store::Result<Vec<String>> {
        let listed = self.ask(part.name(), |store, path| async move {
            let found: Vec<_> = store.list(Some(&path)).try_collect().await?;
            let names = found.iter().filter_map(|object| object.location.filename().map(str::to_owned));
            Ok(names.collect::<Vec<_>>())
        });
        let mut names = listed?.unwrap_or_default();
        names.sort_unstable();
        Ok(names)
    }
}

/// Returns whether an error says that the store does not support conditional puts.
fn refuses_conditions(error: &object_store::Error) -> bool {
    let mut cause: Option<&(dyn std::error::Error + 'static)> = Some(error);
    while let Some(error) = cause {
        let text = error.to_string();
        if text.contains("NotImplemented") || text.contains("501 Not Implemented") {
            return true;
        }
        cause = error.source();
    }
    false
}

impl Place for Bucket {
    fn location(&self) -> &str {
        &self.shared.location
    }

    fn files(&self, part: Part) -> Arc<dyn Segments> {
        let spool = FileSegments::existing(self.shared.temporary.path());
        Arc::new(Objects { shared: self.shared.clone(), part, spool, kept: Mutex::default() })
    }

    fn names(&self, part: Part) -> anyhow::Result<Vec<String>> {
        self.shared.list(part).with_context(|| format!("listing {}", self.shared.location))
    }

    fn read(&self, name: &str, max: u64) -> anyhow::Result<Option<Vec<u8>>> {
        let got = self.shared.ask(name, |store, path| async move {
            let got = store.get(&path).await?;
            if got.meta.size > max {
                return Ok(None);
            }
            Ok(Some(got.bytes().await?.to_vec()))
        });
        match got.with_context(|| format!("reading {name} in {}", self.shared.location))? {
            Some(None) => bail!("it is too large"),
            Some(content) => Ok(content),
            None => Ok(None),
        }
    }

    fn write(&self, name: &str, content: &[u8]) -> anyhow::Result<()> {
        let content = PutPayload::from(content.to_vec());
        let put = self.shared.ask(name, |store, path| async move { store.put(&path, content).await });
        let put = put.with_context(|| format!("writing {name} in {}", self.shared.location))?;
        ensure!(put.is_some(), "{}: there is no such bucket", self.shared.location);
        Ok(())
    }

    /// Puts the object twice, on the condition that it does not exist. A store that accepts the second put as well
    /// ignores conditions.
    fn write_new(&self, name: &str, content: &[u8]) -> anyhow::Result<WriteOutcome> {
        let put = || {
            let content = PutPayload::from(content.to_vec());
            self.shared.ask(name, |store, path| async move {
                store.put_opts(&path, content, PutMode::Create.into()).await
            })
        };
        let failed = || format!("writing {name} in {}", self.shared.location);
        match put() {
            Ok(None) => bail!("{}: there is no such bucket", self.shared.location),
            Err(object_store::Error::AlreadyExists { .. }) => return Ok(WriteOutcome::AlreadyExists),
            Err(error) if refuses_conditions(&error) => self.write(name, content)?,
            Err(error) => return Err(error).with_context(failed),
            Ok(Some(_)) => match put() {
                Err(object_store::Error::AlreadyExists { .. }) => return Ok(WriteOutcome::New),
                Err(error) => return Err(error).with_context(failed),
                Ok(_) => {}
            },
        }
        Ok(WriteOutcome::Unguarded)
    }

    fn remove(&self, name: &str) -> anyhow::Result<()> {
        let deleted = self.shared.ask(name, |store, path| async move { store.delete(&path).await });
        deleted.map(drop).with_context(|| format!("deleting {name} in {}", self.shared.location))
    }

    /// Removes nothing: files without a manifest may belong to another backup that is under way.
    fn sweep(&self, _names: &[String]) -> anyhow::Result<()> {
        Ok(())
    }

    fn free_bytes(&self) -> anyhow::Result<Option<u64>> {
        Ok(None)
    }
}
