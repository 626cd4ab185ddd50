//! Credentials, region and endpoint of a bucket, from the environment (`AWS_ACCESS_KEY_ID`, `AWS_REGION`,
//! `AWS_ENDPOINT_URL_S3`, …) or a profile, as for AWS KMS.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, AwsCredential};
use object_store::{CredentialProvider, Error};
use only1mcp_keys::AwsAccess;
use tokio::sync::Mutex;

/// Variables with keys, which take precedence over everything else.
const KEYS: [&str; 2] = ["AWS_ACCESS_KEY_ID", "AWS_SKIP_SIGNATURE"];
/// Variables from which the library of the store gets credentials itself, unless a profile is named.
const LIBRARY_SOURCES: [&str; 5] = [
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_METADATA_ENDPOINT",
    "AWS_IMDSV1_FALLBACK",
];
const PROFILE: &str = "AWS_PROFILE";
/// How long before their end credentials are renewed.
const RENEW_MS: u64 = 5 * 60_000;

/// Returns whether credentials must come from a profile or from the machine.
fn wants_profile(is_set: impl Fn(&str) -> bool) -> bool {
    let any = |names: &[&str]| names.iter().any(|name| is_set(name));
    !any(&KEYS) && (is_set(PROFILE) || !any(&LIBRARY_SOURCES))
}

fn is_set(name: &str) -> bool {
    std::env::var_os(name).is_some_and(|value| !value.is_empty())
}

/// Builds the access to a store. Credentials are not requested before the first use.
pub async fn find() -> AmazonS3Builder {
    let mut store = AmazonS3Builder::from_env();
    let access = AwsAccess::find().await;
    let lacks = |key| store.get_config_value(&key).is_none_or(|value| value.is_empty());
    let region = access.region().filter(|_| !is_set("AWS_REGION") && !is_set("AWS_DEFAULT_REGION"));
    let endpoint = access.endpoint("s3");
    let endpoint =
        endpoint.filter(|_| lacks(AmazonS3ConfigKey::S3Endpoint) && lacks(AmazonS3ConfigKey::Endpoint));
    if let Some(region) = region {
        store = store.with_region(region);
    }
    if let Some(endpoint) = endpoint {
        store = store.with_endpoint(endpoint);
    }
    if wants_profile(is_set) {
        store = store.with_credentials(Arc::new(CachedCredentials { access, kept: Mutex::default() }));
    }
    store
}

/// Caches credentials until they expire, so that a profile's credential process does not run for each request.
#[derive(Debug)]
struct CachedCredentials {
    access: AwsAccess,
    kept: Mutex<Option<CachedCredential>>,
}

#[derive(Debug)]
struct CachedCredential {
    credential: Arc<AwsCredential>,
    /// `None` if they never expire.
    expires_ms: Option<u64>,
}

impl CachedCredential {
    fn is_valid(&self, now_ms: u64) -> bool {
        self.expires_ms.is_none_or(|expires_ms| now_ms.saturating_add(RENEW_MS) < expires_ms)
    }
}

impl CachedCredentials {
    async fn get(&self) -> object_store::Result<Arc<AwsCredential>> {
        let mut kept = self.kept.lock().await;
        if let Some(kept) = kept.as_ref().filter(|kept| kept.is_valid(only1mcp_platform::now_ms())) {
            return Ok(kept.credential.clone());
        }
        let found = self.access.credentials().await;
        let found = found.map_err(|error| Error::Generic { store: "S3", source: Box::new(error) })?;
        let credential = Arc::new(AwsCredential {
            key_id: found.access_key_id,
            secret_key: found.secret_access_key.to_string(),
            token: found.session_token,
        });
        *kept = Some(CachedCredential { credential: credential.clone(), expires_ms: found.expires_ms });
        Ok(credential)
    }
}

impl CredentialProvider for CachedCredentials {
    type Credential = AwsCredential;

    fn get_credential<'a, 'b>(&'a self) -> BoxFuture<'b, object_store::Result<Arc<AwsCredential>>>
    where
        'a: 'b,
        Self: 'b,
    {
        Box::pin(self.get())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn profile_is_used_without_keys_in_the_environment() {
        let of = |set: &[&str]| wants_profile(|name| set.contains(&name));
        assert!(of(&[]) && of(&[PROFILE]));
        assert!(!of(&["AWS_ACCESS_KEY_ID", PROFILE]));
        assert!(!of(&["AWS_WEB_IDENTITY_TOKEN_FILE"]));
        assert!(of(&["AWS_WEB_IDENTITY_TOKEN_FILE", PROFILE]));
    }

    #[test]
    fn credentials_are_renewed_before_they_end() {
        let credential =
            Arc::new(AwsCredential { key_id: String::new(), secret_key: String::new(), token: None });
        let kept = |expires_ms| CachedCredential { credential: credential.clone(), expires_ms };
        let ends_ms = 10 * RENEW_MS;
        assert!(kept(Some(ends_ms)).is_valid(ends_ms - RENEW_MS - 1));
        assert!(!kept(Some(ends_ms)).is_valid(ends_ms - RENEW_MS));
        assert!(kept(None).is_valid(u64::MAX));
    }
}
