//! Asks a company's directory, by LDAP, whether a password is right and which groups somebody is in.
//!
//! It never speaks without TLS, follows no referral, writes nothing, and keeps no connection between two questions.
//! Start reading at [`Directory::log_in`].
//! Source: RFC 4511, RFC 4513 and RFC 2696; MS-ADTS for Active Directory.

mod account;
mod bind;
mod connection;
mod directory;
mod dn;
mod entry;
mod error;
mod filter;
#[cfg(test)]
mod fuzz_tests;
mod groups;
mod problems;
mod recheck;

pub use account::Account;
pub use directory::Directory;
pub use error::{AMBIGUOUS_NAME, LdapError};
pub use problems::Problems;
