//! The Principals service: persons, service accounts, and their API keys.

pub(crate) mod definitions;
pub(crate) mod groups;
mod key_order;
pub(crate) mod keys;
pub(crate) mod list;
mod mail;
pub(crate) mod reset;
pub(crate) mod revoke;
pub(crate) mod run_as;
pub(crate) mod sessions;
pub(crate) mod who_am_i;
