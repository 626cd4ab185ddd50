//! Assembles the login components and their routes.

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::routing::{any, get, post};
use only1mcp_identity::{Fetch, OwnTokens, Providers, Tokens};

use crate::browser::BrowserFlow;
use crate::console::{ConsoleLogins, ConsoleSite};
use crate::foreign::ForeignTokens;
use crate::lease::Leases;
use crate::own::{invitation, password};
use crate::port::LoginPort;
use crate::store::LoginStore;
use crate::token::TokenIssuer;
use crate::upstream::UpstreamTokens;
use crate::{
    account, answer, approval, authorize, branding, callback, console, continue_login, device, logout,
    register, scim, site, token, upstream,
};

/// The largest form or registration.
const BODY_BYTES_MAX: usize = 64 << 10;
/// The largest form with a SAML response: 1 MiB of base64, of which some characters are percent-encoded.
const SAML_BYTES_MAX: usize = 1_280 << 10;

/// The HTTP clients for outbound requests.
pub struct HttpClients {
    /// For the configured URLs of providers.
    pub providers: Arc<dyn Fetch>,
    /// For upstreams and their configured authorization servers.
    pub upstreams: Arc<dyn Fetch>,
    /// For untrusted URLs. It must reach public hosts only.
    pub untrusted: Arc<dyn Fetch>,
}

/// The dependencies from which components are built. A component keeps only those that it uses.
pub(crate) struct Shared {
    pub(crate) ways: HttpClients,
    pub(crate) port: Arc<dyn LoginPort>,
    pub(crate) providers: Arc<Providers>,
    pub(crate) own: Arc<OwnTokens>,
    pub(crate) tokens: Arc<Tokens>,
}

/// The logins of all tenants on one node.
pub struct Logins {
    pub(crate) store: Arc<LoginStore>,
    flow: Arc<BrowserFlow>,
    token_issuer: Arc<TokenIssuer>,
    pub(crate) foreign: Arc<ForeignTokens>,
    pub(crate) upstream_tokens: Arc<UpstreamTokens>,
}

impl Logins {
    /// `own` signs the tokens that clients get, `tokens` verifies those of providers.
    pub fn new(
        port: Arc<dyn LoginPort>,
        ways: HttpClients,
        (own, tokens): (Arc<OwnTokens>, Arc<Tokens>),
    ) -> Self {
        let providers = Arc::new(Providers::new(ways.providers.clone()));
        let shared = Shared { port, ways, providers, own, tokens };
        let store = LoginStore::new(&shared);
        let upstream_tokens = UpstreamTokens::new(&shared, &store);
        let foreign = ForeignTokens::new(&shared, &store);
        let token_issuer = TokenIssuer::new(&shared, &store, &foreign);
        let flow = BrowserFlow::new(&shared, &token_issuer, &upstream_tokens);
        Self { store, flow, token_issuer, foreign, upstream_tokens }
    }

    /// Makes the pages link to the console.
    pub fn with_console(self, site: ConsoleSite) -> Self {
        self.flow.console.get_or_init(|| site);
        self
    }

    /// Waits briefly for a key that another node may have just committed.
    pub async fn wait_for_key(&self, presented: &str) {
        self.store.wait_for_key(presented).await;
    }

    pub fn leases(&self) -> Leases {
        self.token_issuer.leases.clone()
    }

    pub fn console(&self) -> ConsoleLogins {
        ConsoleLogins::new(self.token_issuer.clone())
    }

    pub fn router(&self) -> Router {
        Router::new()
            .merge(store_routes().with_state(self.store.clone()))
            .merge(browser_routes().with_state(self.flow.clone()))
            .merge(token_routes().with_state(self.token_issuer.clone()))
            .merge(upstream_routes().with_state(self.upstream_tokens.clone()))
            .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
    }
}

fn store_routes() -> Router<Arc<LoginStore>> {
    // Browser-based clients send a CORS preflight first.
    Router::new()
        .route(
            "/.well-known/oauth-authorization-server/t/{tenant}",
            get(site::metadata).options(answer::preflight).fallback(site::metadata),
        )
        .route("/t/{tenant}/assets/page.css", get(branding::styles))
        .route("/t/{tenant}/assets/logo", get(branding::logo))
        .route("/t/{tenant}/saml/{provider}", get(site::saml_metadata))
        .route("/t/{tenant}/register", post(register::register).options(answer::preflight))
        .route("/t/{tenant}/scim/{provider}/{*path}", any(scim::serve))
}

fn browser_routes() -> Router<Arc<BrowserFlow>> {
    let callback =
        get(callback::with_code).post(callback::with_assertion).layer(DefaultBodyLimit::max(SAML_BYTES_MAX));
    Router::new()
        .route("/t/{tenant}/authorize", get(authorize::ask))
        .route("/t/{tenant}/device_authorization", post(device::authorize).options(answer::preflight))
        .route("/t/{tenant}/device", get(device::enter_code).post(device::enter_code))
        .route("/t/{tenant}/account", get(account::begin))
        .route("/t/{tenant}/console", get(console::begin))
        .route("/t/{tenant}/test-login", get(console::begin_test))
        .route("/t/{tenant}/approvals/new", get(approval::show_increase).post(approval::ask_for_increase))
        .route("/t/{tenant}/approvals/{id}", get(approval::open).post(approval::take))
        .route("/t/{tenant}/invitation", get(invitation::show).post(invitation::accept))
        .route("/t/{tenant}/login", post(authorize::submit_consent))
        .route("/t/{tenant}/login/{provider}", callback)
        .route("/t/{tenant}/password", post(password::check))
        .route("/t/{tenant}/me", get(continue_login::show).post(continue_login::act))
}

fn token_routes() -> Router<Arc<TokenIssuer>> {
    Router::new()
        .route("/t/{tenant}/jwks.json", get(token::keys).options(answer::preflight).fallback(token::keys))
        .route("/t/{tenant}/logout/{provider}", post(logout::logout))
        .route("/t/{tenant}/token", post(token::token).options(answer::preflight))
        .route("/t/{tenant}/revoke", post(token::revoke).options(answer::preflight))
}

fn upstream_routes() -> Router<Arc<UpstreamTokens>> {
    Router::new()
        .route("/t/{tenant}/upstreams/{upstream}", get(upstream::begin).post(upstream::with_key))
        .route("/t/{tenant}/upstreams/{upstream}/callback", get(upstream::callback))
        .route("/t/{tenant}/upstreams/{upstream}/key", post(upstream::save_key))
        .route("/t/{tenant}/upstreams/{upstream}/client.json", get(upstream::client_document))
        .route("/t/{tenant}/upstreams/{upstream}/jwks.json", get(upstream::keys))
}
