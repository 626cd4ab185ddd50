//! Credentials, region and endpoint of a bucket, which are found as for every other AWS service.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey, AwsCredential, Checksum};
use object_store::{CredentialProvider, Error};
use only1mcp_keys::AwsAccess;

use crate::transport::Timeouts;

/// Builds the access to a store. Credentials are not requested before the first use.
pub async fn find() -> AmazonS3Builder {
    let mut store = AmazonS3Builder::from_env();
    let access = AwsAccess::find().await;
    let lacks = |key| store.get_config_value(&key).is_none_or(|value| value.is_empty());
    let endpoint = access.endpoint("s3");
    let endpoint =
        endpoint.filter(|_| lacks(AmazonS3ConfigKey::S3Endpoint) && lacks(AmazonS3ConfigKey::Endpoint));
    if let Some(region) = access.region() {
        store = store.with_region(region);
    }
    if let Some(endpoint) = endpoint {
        store = store.with_endpoint(endpoint);
    }
    store.with_credentials(Arc::new(Credentials(access)))
}

/// Returns the client of a bucket, without sending a request.
pub fn open(mut access: AmazonS3Builder, bucket: &str, timeouts: Timeouts) -> object_store::Result<AmazonS3> {
    // A bucket with an Object Lock retention refuses uploads without a checksum.
    let is_declined = std::env::var("AWS_REQUEST_CHECKSUM_CALCULATION")
        .is_ok_and(|value| value.eq_ignore_ascii_case("when_required"));
    if !is_declined && access.get_config_value(&AmazonS3ConfigKey::Checksum).is_none() {
        access = access.with_checksum_algorithm(Checksum::SHA256);
    }
    // Not every compatible store has `POST ?delete`.
    access.with_disable_bulk_delete(true).with_bucket_name(bucket).with_http_connector(timeouts).build()
}

#[derive(Debug)]
struct Credentials(AwsAccess);

impl CredentialProvider for Credentials {
    type Credential = AwsCredential;

    fn get_credential<'a, 'b>(&'a self) -> BoxFuture<'b, object_store::Result<Arc<AwsCredential>>>
    where
        'a: 'b,
        Self: 'b,
    {
        Box::pin(async {
            let found = self.0.credentials().await;
            let found = found.map_err(|error| Error::Generic { store: "S3", source: Box::new(error) })?;
            Ok(Arc::new(AwsCredential {
                key_id: found.access_key_id().to_owned(),
                secret_key: found.secret_access_key().to_owned(),
                token: found.session_token().map(str::to_owned),
            }))
        })
    }
}
