//! Tests of the steps of a login, by the routes that browsers and clients use, with a state in memory. The provider is
//! the example company of `dev`, or the scripted one in `idp.rs`.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

mod approvals;
mod assertions;
mod attacks;
mod branding;
mod browser;
mod clients;
mod console;
mod factors;
mod idp;
mod oauth_clients;
mod openid;
mod openid_sessions;
mod passwords;
mod provider_test;
#[path = "../../../../../raft/domain/tests/it/apply_records.rs"]
#[expect(dead_code, reason = "shared with the tests of the domain, which need more of it")]
mod records;
mod saml;
mod scim;
mod steps;
mod test_login;
mod upstream_accounts;
mod upstream_pkce;
mod world;

/// Where the shared records find their time.
mod apply_world {
    pub use crate::world::START_MS;
}
