//! The archive in a bucket. An object's key is the prefix, then the address of its file in hexadecimal.

use std::time::Duration;

use bytes::Bytes;
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::path::Path;
use object_store::{Error, ObjectStoreExt as _, RetryConfig};
use only1mcp_domain::ids::Digest;
use only1mcp_storage::archive::{Archive, ArchiveError, ArchiveResponse};

use crate::transport::Timeouts;
use crate::url::BucketUrl;

/// Queries wait for downloads, so a request gives up early. Uploads are tried again in the next round.
const RETRIES_MAX: usize = 2;
const RETRY_TIMEOUT: Duration = Duration::from_secs(5);
const TIMEOUTS: Timeouts = Timeouts {
    connect: Duration::from_secs(3),
    silence: Duration::from_secs(20),
    request: Duration::from_secs(300),
};

pub struct S3Archive {
    store: AmazonS3,
    prefix: Path,
}

impl S3Archive {
    /// Opens the archive without sending a request, so an unreachable bucket does not prevent a start.
    pub fn open(access: AmazonS3Builder, url: BucketUrl) -> anyhow::Result<Self> {
        let retry =
            RetryConfig { max_retries: RETRIES_MAX, retry_timeout: RETRY_TIMEOUT, ..RetryConfig::default() };
        Ok(Self {
            store: crate::access::open(access.with_retry(retry), &url.bucket, TIMEOUTS)?,
            prefix: url.prefix,
        })
    }

    fn path(&self, address: Digest) -> Path {
        self.prefix.clone().join(address.to_string())
    }
}

fn classify(error: Error) -> ArchiveError {
    // The library exposes S3's error code only in its message.
    let message = error.to_string();
    if message.contains("<Code>InvalidObjectState<") {
        ArchiveError::ColdStorage
    } else {
        ArchiveError::Failed(message)
    }
}

impl Archive for S3Archive {
    fn get(&self, address: Digest) -> ArchiveResponse<'_, Option<Bytes>> {
        Box::pin(async move {
            match self.store.get(&self.path(address)).await {
                Ok(object) => object.bytes().await.map(Some).map_err(classify),
                Err(Error::NotFound { .. }) => Ok(None),
                Err(error) => Err(classify(error)),
            }
        })
    }

    fn put(&self, address: Digest, object: Bytes) -> ArchiveResponse<'_, ()> {
        Box::pin(async move {
            let put = self.store.put(&self.path(address), object.into()).await;
            put.map(|_| ()).map_err(classify)
        })
    }

    fn delete(&self, address: Digest) -> ArchiveResponse<'_, ()> {
        Box::pin(async move {
            match self.store.delete(&self.path(address)).await {
                Ok(()) | Err(Error::NotFound { .. }) => Ok(()),
                Err(error) => Err(classify(error)),
            }
        })
    }
}
