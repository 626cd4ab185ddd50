//! Diagnoses a provider's configuration before a user tries to log in.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use http::header::{DATE, LOCATION};
use http::{Request, StatusCode};
use only1mcp_domain::model::{Protocol, Provider};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::time::TimestampMs;
use url::Url;

use crate::directory;
use crate::error::{ProviderError, reported};
use crate::issuers::{Fetch, Issuers};
use crate::providers::{LoginBinding, LoginRequest, Providers, RedirectProvider, return_address};

/// How far clocks may be apart.
const CLOCKS_S_MAX: i64 = 60;

/// The findings about a provider, each in a sentence.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Diagnosis {
    /// Logins would fail.
    pub problems: Vec<String>,
    /// Logins would work.
    pub warnings: Vec<String>,
}

/// Runs all checks that need no user interaction.
pub fn try_provider(
    provider: &Provider,
    fetch: Arc<dyn Fetch>,
    now: TimestampMs,
) -> BoxFuture<'_, Diagnosis> {
    Box::pin(async move {
        let failed =
            |error: ProviderError| Diagnosis { problems: vec![error.to_string()], warnings: Vec::new() };
        diagnose(provider, crate::for_tenant(&fetch, &provider.tenant), now).await.unwrap_or_else(failed)
    })
}

async fn diagnose(
    provider: &Provider,
    fetch: Arc<dyn Fetch>,
    now: TimestampMs,
) -> Result<Diagnosis, ProviderError> {
    provider.ensure_resolved().map_err(ProviderError::Unusable)?;
    let (mut problems, warnings) = match provider.protocol() {
        Protocol::Password => Default::default(),
        Protocol::Ldap => {
            let found = Box::pin(directory::of(provider).problems()).await;
            (found.errors, found.warnings)
        }
        Protocol::Tokens => {
            let keys = Issuers::new(fetch.clone()).keys(&provider.tenant, &provider.issuer, None).await;
            (keys.err().iter().map(ToString::to_string).collect(), Vec::new())
        }
        Protocol::OpenId | Protocol::OAuth | Protocol::Saml => {
            match Providers::new(fetch.clone()).open(provider).await? {
                RedirectProvider::Saml(saml) => {
                    saml.problems(now).map(|found| (found.errors, found.warnings))?
                }
                voucher => try_client(provider, &voucher, &*fetch, now).await,
            }
        }
    };
    if !provider.enabled {
        problems.push("it is not enabled".to_owned());
    }
    if let Some(ahead_s) =
        clock_difference_s(provider, &*fetch, now).await.filter(|by| by.abs() > CLOCKS_S_MAX)
    {
        let (by, how) = (ahead_s.abs(), if ahead_s > 0 { "ahead of" } else { "behind" });
        problems.push(format!("its clock is {by} s {how} this node's, so its tokens may not be valid here"));
    }
    Ok(Diagnosis { problems, warnings })
}

/// Returns problems and warnings.
async fn try_client(
    provider: &Provider,
    voucher: &RedirectProvider<'_>,
    fetch: &dyn Fetch,
    now: TimestampMs,
) -> (Vec<String>, Vec<String>) {
    let (mut problems, mut warnings) = (Vec::new(), Vec::new());
    if let RedirectProvider::OpenId(openid) = voucher {
        let listed = &openid.metadata.scopes;
        let unlisted = provider.scopes.iter().filter(|scope| !listed.is_empty() && !listed.contains(scope));
        problems.extend(unlisted.map(|scope| format!("it does not support the scope {scope:?}")));
        warnings.extend(openid.optional_scopes().iter().map(|scope| {
            format!("it does not list the preset's scope {scope:?}; if it rejects that, logins continue without it and may lack its claims")
        }));
        problems.extend(openid.verifier().problem().map(str::to_owned));
    }
    let filler = "x".repeat(43);
    let ties = LoginBinding {
        state: filler.clone(),
        nonce: filler.clone(),
        verifier: filler,
        without_optional_scopes: true,
    };
    if let Ok(LoginRequest::Redirect(url)) = voucher.login_request(&ties, now) {
        problems.extend(try_authorization(provider, fetch, &url).await);
    }
    // A provider that knows the client rejects the code; otherwise it rejects the client.
    if let Err(ProviderError::Unusable(why)) = voucher.person("none", &ties, now).await {
        problems.push(format!("it rejects this client_id and client_secret: {why}"));
    }
    (problems, warnings)
}

/// Begins a login as a browser would. Only a clear rejection counts, because a node need not reach what browsers reach.
async fn try_authorization(provider: &Provider, fetch: &dyn Fetch, url: &str) -> Option<String> {
    let response = fetch.send(Request::get(url).body(Vec::new()).ok()?).await.ok()?;
    if response.status() == StatusCode::BAD_REQUEST {
        let redirect = return_address(provider);
        return Some(format!(
            "it rejects the login request: check client_id, and register the redirect URI {redirect}"
        ));
    }
    let target = Url::parse(response.headers().get(LOCATION)?.to_str().ok()?).ok()?;
    let parameter =
        |wanted: &str| target.query_pairs().find(|(name, _)| name == wanted).map(|(_, value)| value);
    let error = parameter("error").filter(|_| target.as_str().starts_with(&return_address(provider)))?;
    let cause = reported(&error, &parameter("error_description").unwrap_or_default());
    Some(format!("it rejects the login request ({cause})"))
}

/// Returns how far the provider's clock is ahead, if it reports its time.
async fn clock_difference_s(provider: &Provider, fetch: &dyn Fetch, now: TimestampMs) -> Option<i64> {
    let address =
        [&provider.issuer, &provider.metadata_url].into_iter().find(|address| !address.is_empty())?;
    let request = Request::get(address).body(Vec::new()).ok()?;
    let answer = fetch.send(request).await.ok()?;
    let date = httpdate::parse_http_date(answer.headers().get(DATE)?.to_str().ok()?).ok()?;
    let theirs = date.duration_since(std::time::UNIX_EPOCH).ok()?.as_secs();
    Some(i64::try_from(theirs).ok()? - i64::try_from(now.0 / 1_000).ok()?)
}
