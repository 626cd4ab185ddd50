//! An OAuth 2.1 authorization server for each tenant. It authenticates people through an identity provider or with
//! built-in credentials.
//!
//! Any node can serve any step of a login, because the state between steps is encrypted and held by the browser:
//! `register.rs` or `client_document.rs` (client registration), `authorize.rs` (consent and choice of provider),
//! `callback.rs` or `own/password.rs` (authentication), `continue_login.rs` (second factor, then the redirect to the
//! client), `token.rs` (token issuance and renewal). Without a browser, providers assert identities (`jwt_bearer.rs`,
//! `foreign.rs`), end logins (`logout.rs`), and provision users (`scim/`). A login is stored as an API key without a
//! secret, see `only1mcp_domain::model::Login`.
//!
//! `device/` logs in clients that have no browser of their own.
//! `lease/` keeps asking providers about people. `upstream/` is the OAuth client that obtains tokens for upstreams.
//! `approval/` serves the pages on which people decide approval requests. `console/` holds the sessions of the web
//! console. `start/` is the page for developers. `routes.rs` assembles the components, each of which owns its state.

mod account;
mod address;
mod answer;
mod approval;
mod auth_request;
mod authorize;
mod branding;
mod browser;
mod callback;
mod cipher;
mod client_document;
mod complete_login;
mod console;
mod continue_login;
mod cookies;
mod device;
mod foreign;
mod form;
#[cfg(test)]
mod fuzz_tests;
mod http_request;
mod jwt_bearer;
mod lease;
mod logout;
mod own;
mod page;
mod people;
mod port;
mod provider_session;
mod register;
mod routes;
mod run;
mod run_scope;
mod scim;
mod site;
mod start;
mod store;
mod tenant_gate;
mod token;
mod upstream;

pub use self::approval::{ApprovalDecision, ApprovalView, EarlierCall, words as approval_words};
pub use self::branding::Branding;
pub use self::console::{
    Browser, ConsoleLogins, ConsoleReturn, ConsoleSession, ConsoleSite, FormCipher, LoginOptions,
    ProviderOption, SessionAccess, SessionError, TestReport, Tester,
};
pub use self::cookies::{cookie_values, set_cookie};
pub use self::lease::{LeaseWarning, Leases, SendWarning};
pub use self::port::{LoginPort, PolicyView, ProposalError};
pub use self::routes::{HttpClients, Logins};
pub use self::site::split_virtual_server;
pub use self::start::StartOptions;
