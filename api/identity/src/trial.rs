//! Finds out whether people could log in at a provider, before one of them has to.

use std::sync::Arc;

use http::Request;
use http::header::DATE;
use only1mcp_domain::apply::{Protocol, Provider};
use only1mcp_domain::time::TimestampMs;

use crate::directory;
use crate::issuers::{Fetch, Issuers};
use crate::providers::{ProviderError, Providers, Ties, Voucher};

/// How far clocks may be apart.
const CLOCKS_S_MAX: i64 = 60;

/// Returns what is wrong, each in a sentence.
pub async fn try_provider(provider: &Provider, fetch: Arc<dyn Fetch>, now: TimestampMs) -> Vec<String> {
    let mut problems = match provider.protocol() {
        Protocol::Password => Vec::new(),
        Protocol::Ldap => Box::pin(directory::of(provider).problems()).await,
        Protocol::Tokens => {
            let keys = Issuers::new(fetch.clone()).keys(&provider.issuer, None).await;
            keys.err().iter().map(ToString::to_string).collect()
        }
        Protocol::OpenId | Protocol::OAuth | Protocol::Saml => {
            match Providers::new(fetch.clone()).open(provider).await {
                Ok(Voucher::Saml(saml)) => saml.known.problems(now.0),
                Ok(voucher) => try_client(provider, &voucher, now).await,
                Err(error) => return vec![error.to_string()],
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
    problems
}

async fn try_client(provider: &Provider, voucher: &Voucher<'_>, now: TimestampMs) -> Vec<String> {
    let known: &[String] = if let Voucher::OpenId(openid) = voucher { &openid.scopes } else { &[] };
    let lacking = provider.scopes.iter().filter(|scope| !known.is_empty() && !known.contains(scope));
    let mut problems: Vec<String> =
        lacking.map(|scope| format!("it does not know the scope {scope:?}")).collect();
    // A provider that knows the client refuses the code, and any other the client.
    let ties = Ties { state: String::new(), nonce: String::new(), verifier: "x".repeat(43) };
    if let Err(ProviderError::Unusable(why)) = voucher.person("none", &ties, now).await {
        problems.push(format!("it does not take this client_id and client_secret: {why}"));
    }
    problems
}

/// Returns how far the provider's clock is ahead, if it tells its time.
async fn clock_difference_s(provider: &Provider, fetch: &dyn Fetch, now: TimestampMs) -> Option<i64> {
    let address =
        [&provider.issuer, &provider.metadata_url].into_iter().find(|address| !address.is_empty())?;
    let request = Request::get(address).body(Vec::new()).ok()?;
    let answer = fetch.send(request).await.ok()?;
    let date = httpdate::parse_http_date(answer.headers().get(DATE)?.to_str().ok()?).ok()?;
    let theirs = date.duration_since(std::time::UNIX_EPOCH).ok()?.as_secs();
    Some(i64::try_from(theirs).ok()? - i64::try_from(now.0 / 1_000).ok()?)
}
