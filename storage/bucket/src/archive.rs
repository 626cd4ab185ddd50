//! The archive in a bucket. An object's key is the prefix, then the address of its file in hexadecimal.

use std::time::Duration;

use bytes::Bytes;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};
use object_store::path::Path;
use object_store::{ClientConfigKey, Error, ObjectStoreExt as _, RetryConfig};
use only1mcp_domain::ids::Digest;
use only1mcp_storage::archive::{Archive, ArchiveResponse};

use crate::url::BucketUrl;

/// Queries wait for downloads, so a request gives up early. Uploads are tried again in the next round.
const RETRIES_MAX: usize = 2;
const RETRY_TIMEOUT: Duration = Duration::from_secs(5);
const TIMEOUTS: [(ClientConfigKey, &str); 3] = [
    (ClientConfigKey::ConnectTimeout, "3 seconds"),
    (ClientConfigKey::ReadTimeout, "20 seconds"),
    (ClientConfigKey::Timeout, "5 minutes"),
];

pub struct S3Archive {
    store: AmazonS3,
    prefix: Path,
}

impl S3Archive {
    /// Opens the archive without sending a request, so an unreachable bucket does not prevent a start.
    pub fn open(access: AmazonS3Builder, url: BucketUrl) -> anyhow::Result<Self> {
        let retry =
            RetryConfig { max_retries: RETRIES_MAX, retry_timeout: RETRY_TIMEOUT, ..RetryConfig::default() };
        let mut store = access.with_bucket_name(url.bucket).with_retry(retry);
        for (key, timeout) in TIMEOUTS {
            store = store.with_config(AmazonS3ConfigKey::Client(key), timeout);
        }
        Ok(Self { store: store.build()?, prefix: url.prefix })
    }

    fn path(&self, address: Digest) -> Path {
        self.prefix.clone().join(address.to_string())
    }
}

impl Archive for S3Archive {
    fn get(&self, address: Digest) -> ArchiveResponse<'_, Option<Bytes>> {
        Box::pin(async move {
            match self.store.get(&self.path(address)).await {
                Ok(object) => object.bytes().await.map(Some).map_err(|error| error.to_string()),
                Err(Error::NotFound { .. }) => Ok(None),
                Err(error) => Err(error.to_string()),
            }
        })
    }

    fn put(&self, address: Digest, object: Bytes) -> ArchiveResponse<'_, ()> {
        Box::pin(async move {
            let put = self.store.put(&self.path(address), object.into()).await;
            put.map(|_| ()).map_err(|error| error.to_string())
        })
    }

    fn delete(&self, address: Digest) -> ArchiveResponse<'_, ()> {
        Box::pin(async move {
            match self.store.delete(&self.path(address)).await {
                Ok(()) | Err(Error::NotFound { .. }) => Ok(()),
                Err(error) => Err(error.to_string()),
            }
        })
    }
}
