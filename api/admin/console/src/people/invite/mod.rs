//! Invites a person: creates the account with a role, and a way to log in.

mod form;
mod send;

pub(super) use form::show;
pub(super) use send::{link, submit};
