//! The cluster's private certificate authority, which certifies nodes and administrators.
//!
//! A certificate identifies its holder by one URI (`urn:only1mcp:…`, see `identity`). It also has host names, for
//! clients that check them. `authority` issues certificates, `files` stores them, `rotate` replaces the root while the
//! cluster runs, `node_certificate` checks a node's own certificate, `command` is `only1mcp pki`.

mod authority;
mod command;
mod describe;
mod error;
mod files;
mod identity;
mod join_secret;
mod node_certificate;
mod rotate;

pub use authority::{Authority, ClientSubject, Issued, NodeSubject, Validity};
pub use command::{PkiArgs, run};
pub use describe::{Description, describe, expires_at_ms};
pub use error::PkiError;
pub use files::{CA_BUNDLE_FILE, CA_KEY_FILE, CertificateFiles, Overwrite, PkiDirectory, write_private};
pub use identity::{CertIdentity, node_urn};
pub use join_secret::JoinSecret;
pub use node_certificate::{check_node_certificate, issued_at_ms, valid_from_ms};

#[cfg(test)]
mod tests;
