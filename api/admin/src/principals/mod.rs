//! The Principals service: persons, service accounts, and their API keys.

mod keys;
mod mail;
mod reset;
mod run_as;
pub(crate) mod service;
mod who_am_i;

pub(crate) use service::PrincipalsService;
