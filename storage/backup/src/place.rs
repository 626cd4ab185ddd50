//! The place that holds backups: a directory, or a bucket of an S3-compatible store. Names of files are relative to it,
//! as in `manifests/NAME.json`.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;

use only1mcp_storage::Segments;

use crate::bucket::Bucket;
use crate::directory::Directory;

/// A subfolder of a place. Besides them, a place has small files at its top.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Part {
    Images,
    Segments,
    Manifests,
    Markers,
}

impl Part {
    pub(crate) const ALL: [Self; 4] = [Self::Images, Self::Segments, Self::Manifests, Self::Markers];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Images => "images",
            Self::Segments => "segments",
            Self::Manifests => "manifests",
            Self::Markers => "markers",
        }
    }
}

/// The result of [`Place::write_new`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WriteOutcome {
    New,
    /// Nothing was written: a file with that name exists.
    AlreadyExists,
    /// The file was written, but the store cannot prevent that another writer does so at the same time.
    Unguarded,
}

pub(crate) trait Place: Send + Sync + Debug {
    /// Returns the path or URL as the user gave it.
    fn location(&self) -> &str;

    /// Returns the store of a part's large files, which are named by hashes.
    fn files(&self, part: Part) -> Arc<dyn Segments>;

    /// Returns the names of the files in a part, ascending.
    fn names(&self, part: Part) -> anyhow::Result<Vec<String>>;

    /// Reads a small file; `None` if it does not exist. Errors: it has more than `max` bytes.
    fn read(&self, name: &str, max: u64) -> anyhow::Result<Option<Vec<u8>>>;

    /// Replaces a small file atomically. It is durable on return.
    fn write(&self, name: &str, content: &[u8]) -> anyhow::Result<()>;

    /// Writes a small file in the same way, unless a file with that name exists.
    fn write_new(&self, name: &str, content: &[u8]) -> anyhow::Result<WriteOutcome>;

    /// Removes a file if it exists. That is durable on return.
    fn remove(&self, name: &str) -> anyhow::Result<()>;

    /// Removes `names`, which no backup refers to, if no other backup can be under way.
    fn sweep(&self, names: &[String]) -> anyhow::Result<()>;

    /// Returns the free space, if it is known. Units: bytes.
    fn free_bytes(&self) -> anyhow::Result<Option<u64>>;

    /// Returns the names of the segment files that may be incomplete. Any other listed file counts as complete.
    fn unconfirmed_segments(&self) -> anyhow::Result<BTreeSet<String>> {
        Ok(BTreeSet::new())
    }
}

/// Opens a place for writing, and creates it if it does not exist.
pub(crate) fn create(at: &str) -> anyhow::Result<Box<dyn Place>> {
    Ok(match remote(at)? {
        Some(bucket) => Box::new(bucket),
        None => Box::new(Directory::create(at)?),
    })
}

/// Opens a place for reading. Errors: it holds no backups.
pub(crate) fn existing(at: &str) -> anyhow::Result<Box<dyn Place>> {
    Ok(match remote(at)? {
        Some(bucket) => Box::new(bucket),
        None => Box::new(Directory::existing(at)?),
    })
}

fn remote(at: &str) -> anyhow::Result<Option<Bucket>> {
    if at.starts_with("s3://") {
        return Bucket::open(at).map(Some);
    }
    anyhow::ensure!(!at.contains("://"), "{at} is neither a directory nor s3://BUCKET/PREFIX");
    Ok(None)
}
