//! The entry point for upstream tokens, and the state that all flows share.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, LazyLock};

use http::header::{ACCEPT, LOCATION, USER_AGENT};
use http::request::Builder;
use http::{Method, Request, Response, StatusCode};
use only1mcp_cluster::{NoToken, TokenRequest, UpstreamBinding};
use only1mcp_domain::model::{Flow, OAuth, Upstream};
use only1mcp_identity::{Fetch, OwnTokens};
use only1mcp_outbound::oauth::reported;
use only1mcp_outbound::{Requester, TlsOptions};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::{Duration, Instant};
use url::{Host, Url};

use super::client::Token;
use crate::Logins;
use crate::auth_request::short;
use crate::port::LoginPort;
use crate::routes::Shared;
use crate::store::LoginStore;

/// Above this number, unused entries are evicted.
const RENEWALS_MAX: usize = 20_000;
/// Below the time for which a node claims a refresh. An answer that is given up may hold the only new refresh token.
const ANSWER_WITHIN: Duration = Duration::from_secs(25);
const REDIRECTS_MAX: usize = 5;
const NOT_A_PERSON: &str = "it uses each caller's own account, which only callers of the tenant have, and not with a key \
    that somebody else has issued or holds: log in, or ask an administrator to rotate the key";

/// The delay before a failed renewal is retried while the upstream still accepts the token.
const RENEW_AFTER: Duration = Duration::from_secs(30);

/// The settings of a model provider that uses the node's identity.
static OF_NODE: LazyLock<OAuth> = LazyLock::new(|| OAuth::new(Flow::ClientCredentials));

/// The holder of the lock obtains or refreshes the token for all waiters.
type RenewalLock = Arc<tokio::sync::Mutex<Renewal>>;

#[derive(Default)]
pub(super) struct Renewal {
    /// A token that is kept only in this node's memory.
    pub(super) token: Option<Token>,
    /// The client authentication method by which that token was obtained, and whether it repeated the id.
    pub(super) method: Option<(String, bool)>,
    /// Where the upstream has said that its metadata is.
    pub(super) hint: String,
    /// The scopes that the upstream has asked that token to have, if none are configured.
    pub(super) scopes: BTreeSet<String>,
    /// A person's access token that the upstream has rejected, and that no refresh has replaced with a better one.
    pub(super) rejected: Option<String>,
    pub(super) failed: Option<(Instant, NoToken)>,
}

impl Renewal {
    /// Returns the last failure if no retry is due: it happened after `since`, or it is recent and no token `is_needed`.
    pub(super) fn failure(&self, since: Instant, is_needed: bool) -> Option<NoToken> {
        self.failed
            .clone()
            .filter(|(at, _)| *at >= since || (!is_needed && at.elapsed() < RENEW_AFTER))
            .map(|(_, why)| why)
    }
}

pub(crate) struct Upstreams {
    named: Arc<dyn Fetch>,
    strangers: Arc<dyn Fetch>,
    renewals: Mutex<HashMap<String, RenewalLock>>,
}

/// One upstream with OAuth or personal keys.
pub(super) struct ProtectedResource<'u> {
    all: &'u Upstreams,
    pub(super) upstream: &'u Upstream,
    pub(super) oauth: &'u OAuth,
}

impl Upstreams {
    pub(crate) fn new(named: Arc<dyn Fetch>, strangers: Arc<dyn Fetch>) -> Self {
        Self { named, strangers, renewals: Mutex::default() }
    }

    pub(super) fn protected<'u>(&'u self, upstream: &'u Upstream) -> Option<ProtectedResource<'u>> {
        let oauth = upstream
            .handling
            .oauth
            .as_deref()
            .or_else(|| upstream.uses_node_identity().then(|| &*OF_NODE))?;
        Some(ProtectedResource { all: self, upstream, oauth })
    }
}

/// Parses a URL that is safe for secrets and redirects: HTTPS, or HTTP on loopback.
pub(super) fn safe_url(text: &str) -> Result<Url, String> {
    let is_safe = |url: &Url| match (url.scheme(), url.host()) {
        ("https", _) | ("http", Some(Host::Domain("localhost"))) => true,
        ("http", Some(Host::Ipv4(ip))) => ip.is_loopback(),
        ("http", Some(Host::Ipv6(ip))) => ip.is_loopback(),
        _ => false,
    };
    Url::parse(text).ok().filter(is_safe).ok_or_else(|| {
        format!("its authorization server needs an https address, and has \"{}\"", reported(text, ""))
    })
}

fn is_same_host(one: &Url, other: &Url) -> bool {
    let is_local = |url: &Url| matches!(url.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"));
    one.host() == other.host() || (is_local(one) && is_local(other))
}

impl ProtectedResource<'_> {
    /// Changes with everything that says where tokens come from and go to, so that no change of the record diverts them.
    pub(super) fn binding(&self) -> String {
        UpstreamBinding::of(self.upstream).fingerprint()
    }

    /// Returns the configured scopes, or else that of a model provider's cloud.
    pub(super) fn scope(&self) -> String {
        let of_cloud = self.upstream.model_provider().and_then(|provider| provider.preset.token_scope());
        of_cloud
            .filter(|_| self.oauth.scopes.is_empty())
            .map_or_else(|| self.oauth.scopes.join(" "), str::to_owned)
    }

    /// The URLs of all replicas, without their queries, which may hold secrets.
    pub(super) fn urls(&self) -> impl Iterator<Item = Url> {
        self.upstream.urls().filter_map(|url| Url::parse(url.split('?').next()?).ok())
    }

    pub(super) fn renewal(&self, request: &TokenRequest) -> RenewalLock {
        let caller = request.caller.as_ref().filter(|_| self.upstream.is_personal());
        // A referenced secret changes without a change of the record.
        let client_key = self.upstream.handling.tls.as_ref().map_or("", |tls| &tls.client_key);
        let secrets = short(&[self.oauth.client_secret.as_str(), client_key].join("\n"));
        let Upstream { tenant, id, updated_at, .. } = self.upstream;
        let key = format!("{tenant} {id} {} {} {secrets} {caller:?}", self.binding(), updated_at.0);
        let mut renewals = self.all.renewals.lock();
        if renewals.len() >= RENEWALS_MAX {
            renewals.retain(|_, renewal| Arc::strong_count(renewal) > 1);
        }
        renewals.entry(key).or_default().clone()
    }

    /// Sends a request to `url`, and leaves there where redirects have led. A body may hold secrets, so it stays within
    /// its origin.
    pub(super) async fn fetch(
        &self,
        mut request: Request<Vec<u8>>,
        url: &mut Url,
    ) -> Result<Response<Vec<u8>>, String> {
        for _ in 0..=REDIRECTS_MAX {
            *request.uri_mut() = url.as_str().parse().map_err(|_| "has an invalid address")?;
            let response = self.fetch_once(request.clone(), url).await?;
            let (status, is_get) = (response.status(), request.method() == Method::GET);
            let is_followed = |next: &Url| match next.origin() == url.origin() {
                true => matches!(status.as_u16(), 307 | 308) || (is_get && status.is_redirection()),
                false => is_get && status.is_redirection() && safe_url(next.as_str()).is_ok(),
            };
            let location = response.headers().get(LOCATION).and_then(|to| url.join(to.to_str().ok()?).ok());
            let Some(next) = location.filter(is_followed) else { return Ok(response) };
            *url = next;
        }
        // Web applications send unknown paths to their login page, which may loop without cookies.
        let mut absent = Response::new(Vec::new());
        *absent.status_mut() = StatusCode::PERMANENT_REDIRECT;
        Ok(absent)
    }

    /// Hosts that only the upstream has named must be public ones, and get no client certificate of the tenant. The
    /// upstream's TLS settings apply to its own origins.
    async fn fetch_once(
        &self,
        mut request: Request<Vec<u8>>,
        url: &Url,
    ) -> Result<Response<Vec<u8>>, String> {
        // The node's environment has named the host.
        if self.upstream.uses_node_identity() {
            request.extensions_mut().insert(Requester::Operator);
            return self.all.named.send(request).await;
        }
        request.extensions_mut().insert(ANSWER_WITHIN);
        let servers = [&self.oauth.issuer, &self.oauth.token_url]
            .into_iter()
            .filter_map(|named| Url::parse(named).ok());
        if !self.urls().chain(servers).any(|named| is_same_host(&named, url)) {
            let advice = "if it is on a private network, an administrator can name it with --issuer";
            return self.all.strangers.send(request).await.map_err(|why| format!("{why}; {advice}"));
        }
        request.extensions_mut().insert(Requester::tenant(self.upstream.tenant.as_str()));
        if let Some(tls) = self.upstream.handling.tls.as_deref()
            && self.urls().any(|own| own.origin() == url.origin())
        {
            let options = TlsOptions::from_record(
                &tls.certificate_authority,
                &tls.pins,
                &tls.client_certificate,
                &tls.client_key,
            );
            request.extensions_mut().insert(options.map_err(|error| error.to_string())?);
        }
        self.all.named.send(request).await
    }

    /// Returns the response's status and JSON. Errors: the server is unavailable for the moment.
    pub(super) async fn send(
        &self,
        request: Builder,
        url: &mut Url,
        body: String,
    ) -> Result<(StatusCode, Value), String> {
        let request =
            request.header(ACCEPT, "application/json").header(USER_AGENT, "only1mcp").body(body.into_bytes());
        let answer = self
            .fetch(request.map_err(|error| error.to_string())?, url)
            .await
            .map_err(|why| format!("its authorization server: {why}"))?;
        if matches!(answer.status().as_u16(), 429 | 503 | 504) {
            return Err(format!("its authorization server returned {}", answer.status()));
        }
        Ok((answer.status(), serde_json::from_slice(answer.body()).unwrap_or_default()))
    }
}

impl Logins {
    /// Returns the token for a request to an upstream; `None` if it is to go without one.
    pub async fn upstream_token(&self, request: TokenRequest) -> Result<Option<String>, NoToken> {
        let upstream_tokens = self.upstream_tokens.clone();
        // Spawned, because a canceled refresh would lose the new refresh token.
        let work = tokio::spawn(async move {
            let protected =
                upstream_tokens.upstreams.protected(&request.upstream).ok_or("it takes no tokens")?;
            match (protected.oauth.flow, &request.caller) {
                (Flow::Login, Some(person)) => {
                    Box::pin(upstream_tokens.token_of_person(&protected, person, &request)).await
                }
                (Flow::TokenExchange, Some(_)) | (Flow::ClientCredentials | Flow::ServiceAccount, _) => {
                    Box::pin(upstream_tokens.machine_token(&protected, &request)).await.map(Some)
                }
                (Flow::PersonalKey, Some(person)) => {
                    Box::pin(upstream_tokens.key_of_person(&protected, person, &request)).await.map(Some)
                }
                (Flow::PersonalKey | Flow::Login | Flow::TokenExchange, None) => Err(NOT_A_PERSON.into()),
            }
        });
        work.await.unwrap_or_else(|_| Err("the node is stopping".into()))
    }
}

/// Obtains and refreshes the OAuth tokens for upstreams.
pub(crate) struct UpstreamTokens {
    pub(super) upstreams: Upstreams,
    pub(super) port: Arc<dyn LoginPort>,
    pub(super) own: Arc<OwnTokens>,
    pub(super) store: Arc<LoginStore>,
}

impl UpstreamTokens {
    pub(crate) fn new(shared: &Shared, store: &Arc<LoginStore>) -> Arc<Self> {
        Arc::new(Self {
            upstreams: Upstreams::new(shared.ways.upstreams.clone(), shared.ways.untrusted.clone()),
            port: shared.port.clone(),
            own: shared.own.clone(),
            store: store.clone(),
        })
    }
}
