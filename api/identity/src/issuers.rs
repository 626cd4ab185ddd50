//! Fetches and caches the public keys of issuers. The URL comes from the issuer's OpenID configuration.

use std::collections::BTreeMap;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use futures_util::future::BoxFuture;
use http::header::{ACCEPT, USER_AGENT};
use http::{Request, Response};
use only1mcp_domain::ids::TenantId;
use only1mcp_outbound::Requester;
use parking_lot::Mutex;
use serde_json::{Map, Value};
use tokio::sync::OwnedMutexGuard;
use tokio::time::{Duration, Instant};

use crate::keys::KeySet;
use crate::token::TokenError;

/// How long keys are used before they are fetched again.
const FRESH: Duration = Duration::from_secs(600);
/// How long keys are used while their issuer cannot be reached.
const KEPT: Duration = Duration::from_secs(24 * 3_600);
/// Minimum interval between fetches, so that tokens with unknown keys cannot flood the issuer with requests.
const PAUSE: Duration = Duration::from_secs(10);
/// The cache is cleared when it exceeds this number of issuers.
const ISSUERS_MAX: usize = 1_000;

/// Sends requests to issuers and providers.
pub trait Fetch: Send + Sync + 'static {
    /// Returns the response. The request has a deadline, follows no redirects and limits the response size.
    /// Errors: the reason, as text for the caller.
    fn send(&self, request: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>>;
}

/// Returns a client whose requests may present the client certificates that the node grants to `tenant`.
pub fn for_tenant(fetch: &Arc<dyn Fetch>, tenant: &TenantId) -> Arc<dyn Fetch> {
    Arc::new(TenantFetch(fetch.clone(), Requester::tenant(tenant.as_str())))
}

struct TenantFetch(Arc<dyn Fetch>, Requester);

impl Fetch for TenantFetch {
    fn send(&self, mut request: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>> {
        request.extensions_mut().insert(self.1.clone());
        self.0.send(request)
    }
}

/// Returns the body of a successful response.
pub(crate) async fn get(fetch: &dyn Fetch, request: Request<Vec<u8>>) -> Result<Vec<u8>, String> {
    let answer = fetch.send(request).await?;
    let status = answer.status();
    if status.is_success() { Ok(answer.into_body()) } else { Err(format!("HTTP status {}", status.as_u16())) }
}

pub(crate) async fn document(fetch: &dyn Fetch, url: &str) -> Result<Vec<u8>, String> {
    let request =
        Request::get(url).header(ACCEPT, "application/json").header(USER_AGENT, "only1mcp").body(Vec::new());
    get(fetch, request.map_err(|error| error.to_string())?).await
}

pub(crate) struct Issuers {
    fetch: Arc<dyn Fetch>,
    known: Mutex<BTreeMap<String, Arc<Issuer>>>,
}

#[derive(Default)]
struct Issuer {
    found: ArcSwapOption<Found>,
    /// Locked during an attempt.
    attempt: Arc<tokio::sync::Mutex<Attempts>>,
}

/// When each tenant last tried, and why that failed. A tenant that lacks the client certificate which the issuer
/// demands must not keep the others from trying.
type Attempts = BTreeMap<TenantId, (Instant, String)>;

struct Found {
    keys: Arc<KeySet>,
    at: Instant,
}

impl Issuers {
    pub(crate) fn new(fetch: Arc<dyn Fetch>) -> Self {
        Self { fetch, known: Mutex::default() }
    }

    /// Returns the issuer's keys. If the key `id` is not among those known, they are fetched again.
    pub(crate) async fn keys(
        &self,
        tenant: &TenantId,
        name: &str,
        id: Option<&str>,
    ) -> Result<Arc<KeySet>, TokenError> {
        let issuer = self.issuer(name);
        if let Some(keys) = issuer.keys(id, FRESH) {
            return Ok(keys);
        }
        // Runs in its own task, so that a canceled caller does not abort the fetch for the others.
        let fetch = |attempt| {
            tokio::spawn(issuer.clone().fetch(self.fetch.clone(), tenant.clone(), name.to_owned(), attempt))
        };
        // A known key stays valid during the refresh, so that no call waits for an unavailable issuer.
        if let Some(keys) = issuer.keys(id, KEPT) {
            issuer.attempt.clone().try_lock_owned().ok().map(fetch);
            return Ok(keys);
        }
        let attempt = issuer.attempt.clone().lock_owned().await;
        // Another call may have fetched them meanwhile.
        if let Some(keys) = issuer.keys(id, FRESH) {
            return Ok(keys);
        }
        let why = fetch(attempt).await.unwrap_or_else(|error| error.to_string());
        issuer.keys(None, KEPT).ok_or(TokenError::NoKeys(why))
    }

    fn issuer(&self, name: &str) -> Arc<Issuer> {
        let mut known = self.known.lock();
        if let Some(issuer) = known.get(name) {
            return issuer.clone();
        }
        if known.len() >= ISSUERS_MAX {
            known.clear();
        }
        known.entry(name.to_owned()).or_default().clone()
    }
}

impl Issuer {
    /// Returns the keys if they are not older than `age` and the key `id` is among them.
    fn keys(&self, id: Option<&str>, age: Duration) -> Option<Arc<KeySet>> {
        let found = self.found.load_full()?;
        (found.at.elapsed() < age && found.keys.has(id)).then(|| found.keys.clone())
    }

    /// Fetches the keys, unless that was tried a moment ago. Returns why it failed; empty if it did not.
    async fn fetch(
        self: Arc<Self>,
        client: Arc<dyn Fetch>,
        tenant: TenantId,
        name: String,
        mut attempts: OwnedMutexGuard<Attempts>,
    ) -> String {
        attempts.retain(|_, (at, _)| at.elapsed() < PAUSE);
        let succeeded = attempts.values().find(|(_, why)| why.is_empty());
        if let Some((_, why)) = succeeded.or_else(|| attempts.get(&tenant)) {
            return why.clone();
        }
        let why = match fetch_keys(&*for_tenant(&client, &tenant), &name).await {
            Ok(keys) => {
                self.found.store(Some(Arc::new(Found { keys: Arc::new(keys), at: Instant::now() })));
                String::new()
            }
            Err(why) => {
                tracing::warn!(issuer = name, why, "failed to fetch the keys of a token issuer");
                why
            }
        };
        attempts.insert(tenant, (Instant::now(), why.clone()));
        why
    }
}

/// Compares issuer URLs. Some end in a slash, which administrators often leave out or add.
pub fn same_issuer(one: &str, other: &str) -> bool {
    one.strip_suffix('/').unwrap_or(one) == other.strip_suffix('/').unwrap_or(other)
}

/// Fetches the OpenID configuration of an issuer, and checks that it is that issuer's.
pub(crate) async fn configuration(fetch: &dyn Fetch, issuer: &str) -> Result<Map<String, Value>, String> {
    let address = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
    let text = document(fetch, &address).await.map_err(|why| format!("{address}: {why}"))?;
    let configuration: Map<String, Value> =
        serde_json::from_slice(&text).map_err(|_| "its OpenID configuration cannot be read".to_owned())?;
    let named = configuration.get("issuer").and_then(Value::as_str).unwrap_or_default();
    if !same_issuer(named, issuer) {
        return Err(format!("its OpenID configuration is that of {named:?}"));
    }
    Ok(configuration)
}

async fn fetch_keys(fetch: &dyn Fetch, issuer: &str) -> Result<KeySet, String> {
    let configuration = configuration(fetch, issuer).await?;
    let url = configuration.get("jwks_uri").and_then(Value::as_str);
    let url = url.ok_or_else(|| "its OpenID configuration has no jwks_uri".to_owned())?;
    if issuer.starts_with("https://") && !url.starts_with("https://") {
        return Err("its keys are not at an https address".to_owned());
    }
    KeySet::parse(&document(fetch, url).await?)
}
