//! Key-encryption keys in AWS KMS. GenerateDataKey, Decrypt and Encrypt are each bound to the key's context.
//!
//! Locations (a region with a key, and optionally an endpoint) are tried in order, moving on when one is unreachable
//! or refuses. A multi-region key can unwrap in every region what it wrapped in one.
//!
//! `kms_calls.rs` has the calls for data keys. `kms_dedicated_keys.rs` creates and deletes KMS keys, `kms_key_list.rs`
//! finds them, and `kms_errors.rs` converts errors.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use aws_config::Region;
use aws_config::retry::RetryConfig;
use aws_config::timeout::TimeoutConfig;
use aws_sdk_kms::Client;
use aws_sdk_kms::config::Credentials;
use futures_util::future::BoxFuture;
use only1mcp_storage::Key32;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use crate::aws_access::{CREDENTIALS_TIMEOUT, http, loader};
use crate::context::KeyContext;
use crate::kms_calls::{decrypt, encrypt, generate};
use crate::kms_errors::{NAME, choose_error, unavailable, with_hint};
use crate::kms_region::{KmsRegion, arn_region, key_in, plain_id};
use crate::provider::{CreateKeyError, DedicatedKey, KeyError, KeyProvider, NewKey, ProviderKind, Wrapped};
use crate::{kms_dedicated_keys, kms_key_list};

/// Timeouts and retries for each place, and settings of dedicated keys.
#[derive(Clone, Debug)]
pub struct AwsKmsOptions {
    pub connect: Duration,
    pub attempt: Duration,
    pub operation: Duration,
    pub attempts_max: u32,
    /// How long after its creation a key may be unknown to KMS, or listed without its tags.
    pub settles_in: Duration,
    /// Whether each generation key is wrapped by a dedicated KMS key.
    pub dedicated_keys: bool,
    /// Credentials to use instead of those that AWS' own tools find.
    pub credentials: Option<Credentials>,
}

impl Default for AwsKmsOptions {
    fn default() -> Self {
        Self {
            connect: Duration::from_secs(2),
            attempt: Duration::from_secs(4),
            operation: Duration::from_secs(10),
            attempts_max: 3,
            settles_in: Duration::from_secs(5 * 60),
            dedicated_keys: true,
            credentials: None,
        }
    }
}

/// Key-encryption keys in AWS KMS.
pub struct AwsKms {
    /// Never empty.
    places: Vec<(KmsRegion, Client)>,
    options: AwsKmsOptions,
    /// The dedicated keys that this process created, and when.
    new: Arc<Mutex<BTreeMap<String, Instant>>>,
}

impl fmt::Debug for AwsKms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.places.iter().map(|(place, _)| place)).finish()
    }
}

impl AwsKms {
    /// Connects to the places. Unless `options` has credentials, they come from where AWS' own tools take them:
    /// environment, profile, web identity, container, instance. No request is sent to KMS yet.
    /// Errors: `Refused` when there is no place.
    pub async fn new(places: Vec<KmsRegion>, options: AwsKmsOptions) -> Result<Self, KeyError> {
        if places.is_empty() {
            return Err(KeyError::Refused { provider: NAME, detail: "no key is configured".into() });
        }
        let http = http();
        // An attempt includes finding credentials, which has its own timeout.
        let timeouts = TimeoutConfig::builder()
            .connect_timeout(options.connect)
            .read_timeout(options.attempt)
            .operation_attempt_timeout(options.attempt.saturating_add(CREDENTIALS_TIMEOUT))
            .operation_timeout(options.operation.saturating_add(CREDENTIALS_TIMEOUT))
            .build();
        let retries = RetryConfig::standard().with_max_attempts(options.attempts_max);
        let mut out = Vec::new();
        for place in places.into_iter().map(KmsRegion::in_its_region) {
            let shared = loader(http.clone(), Region::new(place.region.clone()))
                .timeout_config(timeouts.clone())
                .retry_config(retries.clone())
                .load()
                .await;
            let mut config = aws_sdk_kms::config::Builder::from(&shared);
            if let Some(credentials) = &options.credentials {
                config = config.credentials_provider(credentials.clone());
            }
            if let Some(endpoint) = &place.endpoint {
                config = config.endpoint_url(endpoint);
            }
            out.push((place, Client::from_conf(config.build())));
        }
        Ok(Self { places: out, options, new: Arc::default() })
    }

    /// Returns the same provider with another wrapping key, in those of its regions that have the key.
    /// Errors: `Refused` when no region has it.
    pub fn under(&self, key_id: &str) -> Result<Self, KeyError> {
        let under = |(place, client): &(KmsRegion, Client)| {
            let key_id = key_in(&place.region, key_id)?;
            Some((KmsRegion { key_id, ..place.clone() }, client.clone()))
        };
        let places: Vec<_> = self.places.iter().filter_map(under).collect();
        if places.is_empty() {
            let detail = format!("no configured region has the key {key_id}");
            return Err(KeyError::Refused { provider: NAME, detail });
        }
        Ok(Self { places, options: self.options.clone(), new: self.new.clone() })
    }

    /// The timeout for one place, in case the SDK's own timeouts fail.
    fn place_timeout(&self) -> Duration {
        self.options.operation.saturating_mul(2).saturating_add(CREDENTIALS_TIMEOUT)
    }

    /// Sends a request to one place after another, until one succeeds. Skips places for which `of` returns `None`.
    async fn try_places<'a, T, F>(&'a self, of: F) -> Result<T, KeyError>
    where
        F: Fn(&'a KmsRegion, &'a Client) -> Option<BoxFuture<'a, Result<T, KeyError>>>,
    {
        let mut last = None;
        for (place, client) in &self.places {
            let Some(asking) = of(place, client) else { continue };
            match timeout(self.place_timeout(), asking).await {
                Ok(Ok(value)) => return Ok(value),
                Ok(Err(error)) => last = choose_error(last, error),
                Err(_) => last = choose_error(last, timed_out(place)),
            }
        }
        Err(last.unwrap_or_else(|| KeyError::Refused {
            provider: NAME,
            detail: "no configured region holds the key that wrapped it".into(),
        }))
    }

    /// Creates a dedicated key in the first region that answers. If the answer is lost, the key may exist, so no other
    /// region is tried.
    async fn make_dedicated(&self, context: &KeyContext) -> Result<Option<String>, CreateKeyError> {
        if !self.options.dedicated_keys {
            return Ok(None);
        }
        let mut last = None;
        for (place, client) in &self.places {
            let answers =
                timeout(self.place_timeout(), Box::pin(kms_dedicated_keys::check_reachable(place, client)))
                    .await;
            if let Err(error) = answers.unwrap_or_else(|_| Err(timed_out(place))) {
                last = choose_error(last, error);
                continue;
            }
            let made =
                timeout(self.place_timeout(), Box::pin(kms_dedicated_keys::create(place, client, context)))
                    .await;
            match made.unwrap_or_else(|_| Err(CreateKeyError { error: timed_out(place), may_exist: true })) {
                Ok(key) => {
                    self.new.lock().insert(key.clone(), Instant::now());
                    return Ok(Some(key));
                }
                Err(lost @ CreateKeyError { may_exist: true, .. }) => return Err(lost),
                Err(CreateKeyError { error, .. }) => last = choose_error(last, error),
            }
        }
        Err(last.unwrap_or_else(|| unavailable("no region was asked".into())).into())
    }

    fn is_new(&self, key: &str) -> bool {
        let mut new = self.new.lock();
        new.retain(|_, made| made.elapsed() < self.options.settles_in);
        new.contains_key(key)
    }
}

fn timed_out(place: &KmsRegion) -> KeyError {
    unavailable(format!("{}: no answer in time", place.region))
}

impl KeyProvider for AwsKms {
    fn kind(&self) -> ProviderKind {
        ProviderKind::AwsKms
    }

    fn generate<'a>(&'a self, context: &'a KeyContext) -> BoxFuture<'a, Result<NewKey, KeyError>> {
        Box::pin(self.try_places(move |place, client| Some(Box::pin(generate(place, client, context)))))
    }

    fn unwrap<'a>(
        &'a self,
        wrapped: &'a Wrapped,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Key32, KeyError>> {
        Box::pin(self.try_places(move |place, client| {
            let key = key_in(&place.region, &wrapped.key)?;
            Some(Box::pin(decrypt(place, client, (key, &wrapped.bytes), context)))
        }))
    }

    fn wrap<'a>(
        &'a self,
        plain: &'a Key32,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Wrapped, KeyError>> {
        Box::pin(self.try_places(move |place, client| Some(Box::pin(encrypt(place, client, plain, context)))))
    }

    fn make_dedicated_key<'a>(
        &'a self,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Option<String>, CreateKeyError>> {
        Box::pin(self.make_dedicated(context))
    }

    fn wrap_under<'a>(
        &'a self,
        key: &'a str,
        plain: &'a Key32,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Wrapped, KeyError>> {
        Box::pin(async move {
            let hint = "a new key may be unknown for minutes, and is tried again; also allow kms:Encrypt and kms:Decrypt on the keys \
                        that the node makes";
            let wrapped = self.under(key)?;
            wrapped.wrap(plain, context).await.map_err(|error| with_hint(error, &format!("{hint}: {key}")))
        })
    }

    fn settles_in(&self) -> Duration {
        self.options.settles_in
    }

    fn is_gone<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<bool, KeyError>> {
        Box::pin(self.try_places(move |place, client| {
            let id = key_in(&place.region, key)?;
            Some(Box::pin(async move {
                let since = kms_key_list::created_ms(place, client, &id).await;
                since.map(|since| since.is_none())
            }))
        }))
    }

    fn destroy<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<u64, KeyError>> {
        let wraps = self.places.iter().any(|(place, _)| plain_id(&place.key_id) == plain_id(key));
        if wraps || arn_region(key).is_none() {
            let detail = format!("{key} is not a key for a single generation");
            return Box::pin(async move { Err(KeyError::Refused { provider: NAME, detail }) });
        }
        let is_new = self.is_new(key);
        Box::pin(self.try_places(move |place, client| {
            let id = plain_id(key).filter(|_| arn_region(key) == Some(place.region.as_str()))?;
            Some(Box::pin(kms_dedicated_keys::schedule_deletion(place, client, id, is_new)))
        }))
    }

    fn list_dedicated_keys(&self, ring: [u8; 16]) -> BoxFuture<'_, Result<Vec<DedicatedKey>, KeyError>> {
        Box::pin(async move {
            let mut made = BTreeSet::new();
            for (place, client) in &self.places {
                made.extend(kms_key_list::list_for_ring(place, client, ring).await?);
            }
            Ok(made.into_iter().collect())
        })
    }

    fn renew(&self) -> BoxFuture<'_, Result<(), KeyError>> {
        Box::pin(async { Ok(()) })
    }

    fn reload(&self) -> Result<(), KeyError> {
        Ok(())
    }
}
