//! The state of the pages on which people log in and manage their accounts.

use std::sync::atomic::AtomicU32;
use std::sync::{Arc, OnceLock};

use only1mcp_factors::Passwords;
use only1mcp_identity::{Fetch, Providers, RecentCache};

use crate::client_document::ClientDocuments;
use crate::console::ConsoleSite;
use crate::port::LoginPort;
use crate::routes::Shared;
use crate::store::LoginStore;
use crate::token::TokenIssuer;
use crate::upstream::UpstreamTokens;

/// Runs the interactive steps of a login.
pub(crate) struct BrowserFlow {
    /// Unset on a node without a console.
    pub(crate) console: OnceLock<ConsoleSite>,
    /// Sends text messages.
    pub(crate) fetch: Arc<dyn Fetch>,
    pub(crate) documents: ClientDocuments,
    pub(crate) passwords: Passwords,
    /// Failed LDAP password attempts, by name and source address, and wrong user codes, by source address.
    pub(crate) guesses: RecentCache<Arc<AtomicU32>>,
    pub(crate) port: Arc<dyn LoginPort>,
    pub(crate) providers: Arc<Providers>,
    pub(crate) store: Arc<LoginStore>,
    pub(crate) token_issuer: Arc<TokenIssuer>,
    pub(crate) upstream_tokens: Arc<UpstreamTokens>,
}

impl BrowserFlow {
    pub(crate) fn new(
        shared: &Shared,
        token_issuer: &Arc<TokenIssuer>,
        upstream_tokens: &Arc<UpstreamTokens>,
    ) -> Arc<Self> {
        Arc::new(Self {
            console: OnceLock::new(),
            fetch: shared.ways.providers.clone(),
            documents: ClientDocuments::new(shared.ways.untrusted.clone()),
            passwords: Passwords::default(),
            guesses: RecentCache::default(),
            port: shared.port.clone(),
            providers: shared.providers.clone(),
            store: token_issuer.store.clone(),
            token_issuer: token_issuer.clone(),
            upstream_tokens: upstream_tokens.clone(),
        })
    }
}
