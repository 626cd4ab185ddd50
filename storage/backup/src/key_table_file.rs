//! Where a key table is stored: a file, or the object `s3://BUCKET/KEY`.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, ensure};
use only1mcp_storage::atomic_file::{AtomicFile, Temporary};

use crate::bucket::Bucket;
use crate::place::Place as _;

/// A table of ten million persons is smaller.
const TABLE_BYTES_MAX: u64 = 4 << 30;

pub(crate) enum KeyTableFile<'p> {
    Local(&'p Path),
    Object(Bucket, &'p str),
}

impl<'p> KeyTableFile<'p> {
    pub(crate) fn open(at: &'p Path) -> anyhow::Result<Self> {
        let Some(object) = at.to_str().and_then(|at| at.strip_prefix("s3://")) else {
            return Ok(Self::Local(at));
        };
        let (prefix, name) = object.rsplit_once('/').unwrap_or_default();
        ensure!(!name.is_empty(), "{} names no object: write s3://BUCKET/KEY", at.display());
        Ok(Self::Object(Bucket::open(&format!("s3://{prefix}"))?, name))
    }

    /// Returns `None` if it does not exist.
    pub(crate) fn read(&self) -> anyhow::Result<Option<Vec<u8>>> {
        match self {
            Self::Object(bucket, name) => bucket.read(name, TABLE_BYTES_MAX),
            Self::Local(path) => match std::fs::read(path) {
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
                other => other.map(Some).with_context(|| format!("cannot read {}", path.display())),
            },
        }
    }

    /// Replaces the content atomically. It is durable on return.
    pub(crate) fn write(&self, content: &[u8]) -> anyhow::Result<()> {
        match self {
            Self::Object(bucket, name) => bucket.write(name, content),
            Self::Local(path) => AtomicFile::private(path)
                .replace(Temporary::Locked(path.with_added_extension("partial")), content)
                .with_context(|| format!("cannot write {}", path.display())),
        }
    }
}
