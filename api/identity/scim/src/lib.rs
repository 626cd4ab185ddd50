//! SCIM 2.0 as Entra ID and Okta implement it, for provisioning and deprovisioning users and groups. It parses
//! leniently and passes only schema attributes to the [`Store`]. It never authenticates, stores nothing and reads no
//! clock. Start at `routes.rs`.
//! Source: RFC 7643, RFC 7644.

mod answer;
mod apply;
mod bulk;
mod change;
mod discovery;
mod filter;
mod grammar;
mod removals;
mod routes;
mod schema;
mod search;
mod store;
mod values;
mod view;
mod write;

pub use answer::refusal;
pub use routes::{BODY_BYTES_MAX, Request, serve};
pub use store::{Group, Stamp, Store, StoreError, User};
