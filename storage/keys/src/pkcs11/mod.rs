//! AES keys on a PKCS#11 token. `token.rs` has the operations, `module.rs` runs them in a session, `pin.rs` logs in, and
//! `gcm.rs` encrypts.

mod config;
mod error;
mod gcm;
mod module;
mod pin;
mod token;

pub use config::{IvSource, Pkcs11Config};
pub(crate) use token::Token;
