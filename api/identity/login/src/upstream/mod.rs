//! Tokens for upstreams. `machine.rs` and `cloud.rs` get those that need no person, `pages.rs` lets a person log in at an upstream, and
//! `person.rs` keeps that login fresh. `personal_key.rs` takes an API key instead. A client's own credentials are never
//! passed on.

mod challenge;
mod client;
mod cloud;
mod discovery;
mod identity;
mod machine;
mod pages;
mod parameters;
mod person;
mod personal_key;
mod registration;
mod scopes;
mod tokens;

pub(crate) use pages::{begin, callback, client_document, keys, with_key};
pub(crate) use personal_key::save_key;
pub(crate) use scopes::LinkRequest;
pub(crate) use tokens::UpstreamTokens;
