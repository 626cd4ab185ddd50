//! Identifies users through a tenant's identity provider, whatever its protocol.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::model::{Protocol, Provider};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::time::TimestampMs;
use only1mcp_saml::IdentityProvider;
pub use only1mcp_saml::LoginRequest;

use crate::directory::Directories;
use crate::discovery::{self, Metadata};
use crate::error::ProviderError;
use crate::github::GitHub;
use crate::issuers::Fetch;
use crate::oauth::OAuth;
use crate::openid::OpenId;
use crate::person::Person;
use crate::recent::RecentCache;
use crate::saml::{self, Saml};

/// What is wrong with a provider that [`Provider::is_unfinished`].
pub const UNFINISHED: &str = "nobody can log in there while its issuer holds {tenant}: write the id of your directory \
                              in its place, or set AZURE_TENANT_ID, and apply the file again";

/// The values that bind a provider's response to the browser's request.
#[derive(Clone, PartialEq, Eq)]
pub struct LoginBinding {
    pub state: String,
    pub nonce: String,
    /// The PKCE verifier: 43 to 128 letters and digits.
    pub verifier: String,
    /// Set for the second attempt, after the provider rejected a scope. See [`RedirectProvider::has_optional_scopes`].
    pub without_optional_scopes: bool,
}

/// The redirect URI. Each provider has its own, which prevents mix-up attacks.
pub(crate) fn return_address(provider: &Provider) -> String {
    format!("{}/login/{}", provider.own_issuer(), provider.id)
}

/// A provider with a browser redirect flow.
pub enum RedirectProvider<'p> {
    OpenId(OpenId<'p>),
    OAuth(OAuth<'p>),
    GitHub(GitHub<'p>),
    Saml(Saml<'p>),
}

impl RedirectProvider<'_> {
    /// Returns the request that takes a browser to the provider's login page.
    pub fn login_request(
        &self,
        ties: &LoginBinding,
        now: TimestampMs,
    ) -> Result<LoginRequest, ProviderError> {
        match self {
            Self::OpenId(openid) => openid.login_address(ties).map(LoginRequest::Redirect),
            Self::OAuth(oauth) => Ok(LoginRequest::Redirect(oauth.login_address(ties))),
            Self::GitHub(github) => Ok(LoginRequest::Redirect(github.login_address(ties))),
            Self::Saml(saml) => saml.login_request(ties, now),
        }
    }

    /// Whether a login that failed with `invalid_scope` can be tried again with fewer scopes.
    pub fn has_optional_scopes(&self) -> bool {
        matches!(self, Self::OpenId(openid) if !openid.optional_scopes().is_empty())
    }

    /// Returns the address at which a user logs out, if there is one.
    pub fn logout_address(&self, id_token: Option<&str>) -> Option<String> {
        if let Self::OpenId(openid) = self { openid.logout_address(id_token) } else { None }
    }

    /// Returns who logged in. `answer` is what the browser brought back: a code, or a SAML response.
    pub fn person<'a>(
        &'a self,
        answer: &'a str,
        ties: &'a LoginBinding,
        now: TimestampMs,
    ) -> Pending<'a, Person> {
        match self {
            Self::OpenId(openid) => Box::pin(openid.person(answer, ties, now)),
            Self::OAuth(oauth) => Box::pin(oauth.person(answer, ties)),
            Self::GitHub(github) => Box::pin(github.person(answer, ties)),
            Self::Saml(saml) => Box::pin(saml.person(answer, ties, now)),
        }
    }

    /// Verifies the response of an IdP-initiated login. Also returns its id, which the caller must accept only once.
    pub fn unsolicited<'a>(&'a self, response: &'a str, now: TimestampMs) -> Pending<'a, (Person, String)> {
        match self {
            Self::Saml(saml) if saml.provider.idp_initiated => Box::pin(saml.unsolicited(response, now)),
            _ => {
                Box::pin(std::future::ready(Err(ProviderError::Refused("logins must begin here".to_owned()))))
            }
        }
    }
}

/// Boxed, so that the code is generated once, in this crate.
pub(crate) type Pending<'a, T> = BoxFuture<'a, Result<T, ProviderError>>;

/// Opens providers and caches their metadata.
pub struct Providers {
    fetch: Arc<dyn Fetch>,
    openid: RecentCache<Arc<Metadata>>,
    saml: RecentCache<Arc<IdentityProvider>>,
    pub directories: Directories,
}

impl Providers {
    pub fn new(fetch: Arc<dyn Fetch>) -> Self {
        Self {
            fetch,
            openid: RecentCache::default(),
            saml: RecentCache::default(),
            directories: Directories::default(),
        }
    }

    pub fn open<'a>(&'a self, provider: &'a Provider) -> Pending<'a, RedirectProvider<'a>> {
        Box::pin(self.discover(provider))
    }

    async fn discover<'p>(&self, provider: &'p Provider) -> Result<RedirectProvider<'p>, ProviderError> {
        provider.ensure_resolved().map_err(ProviderError::Unusable)?;
        let fetch = crate::for_tenant(&self.fetch, &provider.tenant);
        match provider.protocol() {
            _ if provider.is_unfinished() => Err(ProviderError::Unusable(UNFINISHED.to_owned())),
            _ if provider.is_github() => Ok(RedirectProvider::GitHub(GitHub(OAuth { provider, fetch }))),
            Protocol::OAuth => Ok(RedirectProvider::OAuth(OAuth { provider, fetch })),
            Protocol::OpenId => {
                let issuer = provider.realm();
                let discovery = async { discovery::discover(&issuer, &*fetch).await.map(Arc::new) };
                let metadata = self.openid.get(&issuer, discovery).await?;
                Ok(RedirectProvider::OpenId(OpenId { provider, fetch, metadata }))
            }
            Protocol::Saml => {
                let name =
                    if provider.metadata.is_empty() { &provider.metadata_url } else { &provider.metadata };
                let known = self.saml.get(name, saml::discover(provider, &*fetch)).await?;
                Ok(RedirectProvider::Saml(Saml { provider, known }))
            }
            Protocol::Ldap | Protocol::Password | Protocol::Tokens => {
                Err(ProviderError::Refused("nobody is sent to that provider".to_owned()))
            }
        }
    }

    /// Queries the user again with [`Person::refresh_token`]. Fails with `Refused` if the provider no longer accepts
    /// the user. `token` is replaced as soon as the provider rotates it, even if a later step fails, because the old
    /// one is consumed. With [`Person::entry_id`], a directory also finds a user who was renamed.
    pub fn refresh_person<'a>(
        &'a self,
        provider: &'a Provider,
        token: &'a mut String,
        entry_id: Option<&'a str>,
        now: TimestampMs,
    ) -> Pending<'a, Person> {
        Box::pin(self.refresh(provider, token, entry_id, now))
    }

    async fn refresh(
        &self,
        provider: &Provider,
        token: &mut String,
        entry_id: Option<&str>,
        now: TimestampMs,
    ) -> Result<Person, ProviderError> {
        if provider.protocol() == Protocol::Ldap {
            let found = match entry_id {
                Some(id) => self.directories.ask_again(provider, token, id).await?,
                None => self.directories.ask(provider, token, None).await?,
            };
            return found
                .ok_or_else(|| ProviderError::Refused("the directory knows the person no more".to_owned()));
        }
        match self.open(provider).await? {
            RedirectProvider::OpenId(openid) => openid.refresh_person(token, now).await,
            RedirectProvider::OAuth(oauth) => oauth.refresh_person(token).await,
            RedirectProvider::GitHub(_) | RedirectProvider::Saml(_) => {
                Err(ProviderError::Refused("the provider is another one now".to_owned()))
            }
        }
    }
}
