//! Lets people log in for MCP clients: an authorization server (OAuth 2.1) for each tenant, which asks the company's
//! provider who somebody is, or knows passwords itself.
//!
//! A login takes these steps, each on any node, because all that is between them is sealed and travels with the browser:
//! `register.rs` or `client_document.rs` (the client makes itself known), `authorize.rs` (the person agrees, and chooses
//! a provider), `arrive.rs` or `own/password.rs` (the person is recognised), `go_on.rs` (a second factor, then back to
//! the client), `token.rs` (the client gets tokens, and renews them). Without a page, providers vouch for people
//! (`vouched.rs`, `foreign.rs`), end logins (`logout.rs`), and tell who joins and leaves (`scim/`). The login itself is
//! an API key without a secret, see `only1mcp_domain::model::Login`.
//!
//! `upstream/` is the other side of OAuth: the gateway as a client, which gets tokens for upstreams. `approval/` is
//! what people log in for beside their account: to decide on what others wait for.

mod account;
mod answer;
mod approval;
mod arrive;
mod asked;
mod authorize;
mod browser;
mod client_document;
mod cookies;
mod foreign;
mod go_on;
mod let_in;
mod logout;
mod own;
mod page;
mod people;
mod port;
mod provider_session;
mod register;
mod routes;
mod scim;
mod seal;
mod site;
mod store;
mod token;
mod upstream;
mod visit;
mod vouched;

pub use self::port::{LoginPort, NotProposed, PolicyView};
pub use self::routes::{Logins, Ways};
pub use self::site::without_server;
