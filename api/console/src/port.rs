//! What the console needs of its node, apart from the admin services.

use std::net::IpAddr;

use http::Extensions;

/// How a tenant's pages look. It is public, like the tenant's login page.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Appearance {
    pub name: String,
    /// As `#1f5fbf`; empty for the default.
    pub color: String,
    /// A path on this host, or a `data:` URL.
    pub logo_url: Option<String>,
}

pub trait ConsolePort: Send + Sync + 'static {
    /// Returns the wall clock.
    fn now_ms(&self) -> u64;

    /// Returns `None` if there is no such tenant.
    fn appearance(&self, tenant: &str) -> Option<Appearance>;

    /// Returns the address of the client, given the extensions of its request.
    fn source(&self, request: &Extensions) -> Option<IpAddr>;

    /// Marks an admin request as coming from `source`, for network conditions and the audit trail.
    fn set_source(&self, request: &mut Extensions, source: IpAddr);
}
