//! Tests of the steps of a login, by the routes that browsers and clients use, with a state in memory. The provider is
//! the example company of `dev`, or the scripted one in `idp.rs`.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

mod addresses;
mod approvals;
mod assertions;
mod attacks;
mod branding;
mod browser;
mod clients;
mod console;
mod device;
mod factors;
mod idp;
mod leases;
mod oauth_clients;
mod openid;
mod openid_sessions;
mod passwords;
mod provider_test;
mod saml;
mod scim;
mod start;
mod steps;
mod test_login;
mod upstream_accounts;
mod upstream_discovery;
mod upstream_pkce;
mod upstream_scopes;
mod vendor;
mod world;

use only1mcp_domain_test_support::apply_records as records;
