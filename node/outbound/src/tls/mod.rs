//! TLS towards other systems: which servers are trusted, and which client certificate they get.

mod client;
mod options;
mod verifier;

pub(crate) use client::{TlsClient, TlsClients};
pub use options::{ClientIdentity, Pin, TlsOptions, parse_certificates, read_certificates};
pub(crate) use verifier::Roots;
