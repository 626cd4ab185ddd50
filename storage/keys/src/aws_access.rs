//! Resolves AWS credentials, region and endpoints like the AWS tools do. Credentials come from the environment, a
//! profile (keys, `credential_process`, single sign-on, roles), a web identity, a container, or the instance.

use std::error::Error;
use std::fmt;
use std::time::{Duration, UNIX_EPOCH};

use aws_config::meta::region::ProvideRegion as _;
use aws_config::profile::ProfileFileRegionProvider;
use aws_config::sts::AssumeRoleProvider;
use aws_config::{BehaviorVersion, ConfigLoader, Region, SdkConfig};
use aws_credential_types::Credentials;
use aws_credential_types::provider::SharedCredentialsProvider;
use aws_credential_types::provider::error::CredentialsError;
use aws_sdk_kms::config::{IdentityCache, ProvideCredentials as _, SharedHttpClient};
use aws_types::service_config::ServiceConfigKey;
use futures_util::future::BoxFuture;
use only1mcp_outbound::{Connector, Outbound, Requester};
use tokio::sync::Mutex;

use crate::aws_http::CONNECT_TIMEOUT;
pub(crate) use crate::aws_http::aws_http_client as http;
use crate::provider::KeyError;

const NAME: &str = "AWS";
/// The timeout for resolving credentials. It is long because a credential process may call another service.
pub(crate) const CREDENTIALS_TIMEOUT: Duration = Duration::from_secs(15);
/// The region when neither environment nor profile names one.
const DEFAULT_REGION: &str = "us-east-1";
/// Resolving credentials reads files and may start a process, which is too slow to do for each request.
const REUSE_MS: u64 = 5 * 60_000;

/// Returns the base configuration of every AWS client: the HTTP client, and the timeout for credentials.
pub(crate) fn loader(http: SharedHttpClient, region: Region) -> ConfigLoader {
    aws_config::defaults(BehaviorVersion::latest())
        .http_client(http)
        .identity_cache(IdentityCache::lazy().load_timeout(CREDENTIALS_TIMEOUT).build())
        .region(region)
}

pub(crate) fn unavailable(detail: String) -> KeyError {
    KeyError::Unavailable { provider: NAME, detail }
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Returns the name of the profile that AWS' own tools use.
fn profile() -> String {
    variable("AWS_PROFILE").unwrap_or_else(|| "default".to_owned())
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

/// The innermost error has the reason.
fn innermost(error: &CredentialsError) -> String {
    let last = std::iter::successors(error.source(), |error| (*error).source()).last();
    last.unwrap_or(error).to_string().trim().to_owned()
}

fn explain(error: &CredentialsError, profile: &str) -> String {
    let why = innermost(error);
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

/// Returns until when `credentials` are reused: at most for half of the time that they have left.
fn reuse_until_ms(credentials: &Credentials, now_ms: u64) -> u64 {
    let expires = credentials.expiry().map(|at| at.duration_since(UNIX_EPOCH).unwrap_or_default());
    let expires_ms = expires.and_then(|since| u64::try_from(since.as_millis()).ok()).unwrap_or(u64::MAX);
    now_ms.saturating_add(REUSE_MS.min(expires_ms.saturating_sub(now_ms) / 2))
}

/// Reads the environment and the profile. Boxed, so that the SDK's loader is not compiled again in each caller's crate.
fn load(region: Option<String>) -> BoxFuture<'static, SdkConfig> {
    Box::pin(loader(http(), region.map_or(Region::from_static(DEFAULT_REGION), Region::new)).load())
}

/// An IAM role to assume.
#[derive(Clone, Debug)]
pub struct AwsRole {
    pub arn: String,
    /// Empty for none.
    pub external_id: String,
    /// The region of the token service.
    pub region: String,
}

impl AwsRole {
    async fn provider(&self, config: &SdkConfig) -> SharedCredentialsProvider {
        let builder = AssumeRoleProvider::builder(&self.arn).session_name("only1mcp").configure(config);
        let builder =
            if self.external_id.is_empty() { builder } else { builder.external_id(&self.external_id) };
        SharedCredentialsProvider::new(builder.region(Region::new(self.region.clone())).build().await)
    }
}

/// Access to AWS services other than KMS.
pub struct AwsAccess {
    config: SdkConfig,
    region: Option<String>,
    role: Option<AwsRole>,
    /// The latest credentials, and until when they are reused.
    cached: Mutex<Option<(Credentials, u64)>>,
    pub(crate) http: Outbound,
}

impl fmt::Debug for AwsAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AwsAccess").field("region", &self.region).finish_non_exhaustive()
    }
}

impl AwsAccess {
    /// Reads the environment and the profile. Credentials are not requested yet.
    pub fn find() -> BoxFuture<'static, Self> {
        Box::pin(async {
            let region = match variable("AWS_REGION").or_else(|| variable("AWS_DEFAULT_REGION")) {
                None => ProfileFileRegionProvider::new().region().await.map(|region| region.to_string()),
                named => named,
            };
            let http = Outbound::with(Connector::new(CONNECT_TIMEOUT).on_behalf_of(Requester::Operator));
            Self { config: load(region.clone()).await, region, role: None, cached: Mutex::default(), http }
        })
    }

    /// Uses the credentials of `role`, which is assumed with those that are found.
    pub fn assuming(self, role: Option<AwsRole>) -> Self {
        Self { role, cached: Mutex::default(), ..self }
    }

    /// Returns the region of the environment, or else of the profile.
    pub fn region(&self) -> Option<&str> {
        self.region.as_deref()
    }

    /// Returns the endpoint that the environment or the profile sets for a service, such as `s3`.
    pub fn endpoint(&self, service: &str) -> Option<String> {
        let key =
            ServiceConfigKey::builder().service_id(service).env("AWS_ENDPOINT_URL").profile("endpoint_url");
        self.config.service_config()?.load_config(key.build().ok()?)
    }

    /// Returns credentials. If renewing them fails, the previous ones serve until they expire.
    /// Errors: `Unavailable`, with the profile's name and what to do.
    pub async fn credentials(&self) -> Result<Credentials, KeyError> {
        let mut cached = self.cached.lock().await;
        let now_ms = only1mcp_platform::now_ms;
        if let Some((credentials, _)) = cached.as_ref().filter(|(_, until_ms)| now_ms() < *until_ms) {
            return Ok(credentials.clone());
        }
        let credentials = self.resolve().await.or_else(|error| {
            let previous = cached.take().map(|(credentials, _)| credentials);
            let now = UNIX_EPOCH + Duration::from_millis(now_ms());
            previous.filter(|previous| previous.expiry().is_some_and(|expiry| now < expiry)).ok_or(error)
        })?;
        *cached = Some((credentials.clone(), reuse_until_ms(&credentials, now_ms())));
        Ok(credentials)
    }

    async fn resolve(&self) -> Result<Credentials, KeyError> {
        // A provider reads the profile's files only once, and would miss rotated keys.
        let config = load(self.region.clone()).await;
        let provider = match &self.role {
            Some(role) => Some(Box::pin(role.provider(&config)).await),
            None => config.credentials_provider(),
        };
        let provider = provider.ok_or_else(|| unavailable("no credentials".to_owned()))?;
        let late = |_| unavailable(format!("no credentials in time from profile {}", profile()));
        let found =
            tokio::time::timeout(CREDENTIALS_TIMEOUT, provider.provide_credentials()).await.map_err(late)?;
        found.map_err(|error| match &self.role {
            Some(role) => unavailable(format!("role {} cannot be assumed: {}", role.arn, innermost(&error))),
            None => unavailable(explain(&error, &profile())),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_renewed_before_they_expire() {
        let until = |expires_s: Option<u64>| {
            let expiry = expires_s.map(|seconds| UNIX_EPOCH + Duration::from_secs(seconds));
            reuse_until_ms(&Credentials::new("id", "sample", None, expiry, "test"), 10_000)
        };
        assert_eq!([None, Some(3_600), Some(70), Some(5)].map(until), [310_000, 310_000, 40_000, 10_000]);
    }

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
