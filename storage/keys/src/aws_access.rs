//! Resolves AWS credentials, region and endpoints like the AWS tools do. Credentials come from the environment, a
//! profile (keys, `credential_process`, single sign-on, roles), a web identity, a container, or the instance.

use std::error::Error;
use std::fmt;
use std::time::{Duration, UNIX_EPOCH};

use aws_config::profile::ProfileFileRegionProvider;
use aws_config::{BehaviorVersion, ConfigLoader, Region, SdkConfig};
use aws_credential_types::provider::error::CredentialsError;
use aws_sdk_kms::config::{IdentityCache, ProvideCredentials as _, SharedHttpClient};
use aws_smithy_http_client::Builder;
use aws_smithy_http_client::tls::Provider;
use aws_smithy_http_client::tls::rustls_provider::CryptoMode;
use aws_types::service_config::ServiceConfigKey;
use futures_util::future::BoxFuture;
use zeroize::Zeroizing;

use crate::provider::KeyError;

const NAME: &str = "AWS";
/// The timeout for resolving credentials. It is long because a credential process may call another service.
pub(crate) const CREDENTIALS_TIMEOUT: Duration = Duration::from_secs(15);
/// The region when neither environment nor profile names one.
const DEFAULT_REGION: &str = "us-east-1";

/// Returns the base configuration of every AWS client: the TLS stack, and the timeout for credentials.
pub(crate) fn loader(http: SharedHttpClient, region: Region) -> ConfigLoader {
    aws_config::defaults(BehaviorVersion::latest())
        .http_client(http)
        .identity_cache(IdentityCache::lazy().load_timeout(CREDENTIALS_TIMEOUT).build())
        .region(region)
}

pub(crate) fn http() -> SharedHttpClient {
    Builder::new().tls_provider(Provider::Rustls(CryptoMode::AwsLc)).build_https()
}

/// Returns the name of the profile that AWS' own tools use.
fn profile() -> String {
    let named = std::env::var("AWS_PROFILE").ok().filter(|name| !name.is_empty());
    named.unwrap_or_else(|| "default".to_owned())
}

/// Explains why there are no credentials and what to do; `None` for an error of another kind.
pub(crate) fn no_credentials(error: &(dyn Error + 'static)) -> Option<String> {
    let mut cause = Some(error);
    let failed = loop {
        let error = cause?;
        if let Some(found) = error.downcast_ref::<CredentialsError>() {
            break found;
        }
        cause = error.source();
    };
    Some(explain(failed, &profile()))
}

fn explain(error: &CredentialsError, profile: &str) -> String {
    let mut why = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        // The innermost error has the reason.
        why = error.to_string();
        cause = error.source();
    }
    let why = why.trim();
    match error {
        CredentialsError::CredentialsNotLoaded(_) => format!(
            "no credentials: neither the environment (AWS_ACCESS_KEY_ID) nor profile {profile} (AWS_PROFILE) nor the machine \
             has any"
        ),
        CredentialsError::ProviderTimedOut(_) => {
            format!("no credentials in time: check the credential process or service of profile {profile}")
        }
        _ => format!(
            "profile {profile} gives no credentials: try `aws sts get-caller-identity --profile {profile}`, and with single \
             sign-on `aws sso login --profile {profile}` first; {why}"
        ),
    }
}

/// Credentials that sign requests to AWS.
pub struct AwsCredentials {
    pub access_key_id: String,
    pub secret_access_key: Zeroizing<String>,
    pub session_token: Option<String>,
    /// When they expire; `None` for never. Units: milliseconds since the epoch.
    pub expires_ms: Option<u64>,
}

/// Access to AWS services other than KMS.
pub struct AwsAccess {
    config: SdkConfig,
    region: Option<String>,
}

impl fmt::Debug for AwsAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AwsAccess").field("region", &self.region).finish_non_exhaustive()
    }
}

impl AwsAccess {
    /// Reads the environment and the profile. Credentials are not requested yet.
    pub fn find() -> BoxFuture<'static, Self> {
        use aws_config::meta::region::ProvideRegion as _;
        // Boxed, so that the SDK's loader is compiled here and not again in the caller's crate.
        Box::pin(async {
            let region = ProfileFileRegionProvider::new().region().await;
            let config =
                loader(http(), region.clone().unwrap_or(Region::from_static(DEFAULT_REGION))).load().await;
            Self { config, region: region.map(|region| region.to_string()) }
        })
    }

    /// Returns the region of the profile.
    pub fn region(&self) -> Option<&str> {
        self.region.as_deref()
    }

    /// Returns the endpoint that the environment or the profile sets for a service, such as `s3`.
    pub fn endpoint(&self, service: &str) -> Option<String> {
        let key =
            ServiceConfigKey::builder().service_id(service).env("AWS_ENDPOINT_URL").profile("endpoint_url");
        self.config.service_config()?.load_config(key.build().ok()?)
    }

    /// Requests credentials.
    /// Errors: `Unavailable`, with the profile's name and what to do.
    pub async fn credentials(&self) -> Result<AwsCredentials, KeyError> {
        let unavailable = |detail| KeyError::Unavailable { provider: NAME, detail };
        let provider = self.config.credentials_provider();
        let provider = provider.ok_or_else(|| unavailable("no credentials".to_owned()))?;
        let late = |_| unavailable(format!("no credentials in time from profile {}", profile()));
        let found =
            tokio::time::timeout(CREDENTIALS_TIMEOUT, provider.provide_credentials()).await.map_err(late)?;
        let found = found.map_err(|error| unavailable(explain(&error, &profile())))?;
        let expires = found.expiry().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        Ok(AwsCredentials {
            access_key_id: found.access_key_id().to_owned(),
            secret_access_key: Zeroizing::new(found.secret_access_key().to_owned()),
            session_token: found.session_token().map(str::to_owned),
            expires_ms: expires.and_then(|since| u64::try_from(since.as_millis()).ok()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_error_names_profile_and_remedy() {
        let expired = CredentialsError::provider_error("the token has expired");
        let message = explain(&expired, "work");
        assert!(
            message.contains("profile work") && message.contains("aws sso login --profile work"),
            "{message}"
        );
        assert!(message.contains("the token has expired"), "{message}");
        let none = explain(&CredentialsError::not_loaded_no_source(), "work");
        assert!(none.contains("AWS_ACCESS_KEY_ID") && none.contains("profile work"), "{none}");
        assert!(no_credentials(&std::io::Error::other("reset")).is_none());
        assert!(no_credentials(&expired).is_some());
    }
}
