//! `dist`: makes the packages of a release. The same commit and the same tools give the same bytes.
//!
//! Start reading at `release.rs`. Archives are written by GNU tar, gzip and dpkg-deb, so this needs Debian or a relative.

mod advisories;
mod clients;
mod compile;
mod crates;
mod deb;
mod image;
mod notices;
mod payload;
mod pgo;
#[cfg(test)]
mod profile_tests;
mod publish;
mod release;
pub mod runtime;
mod sbom;
mod signature;
mod tree;

pub use clients::{ClientsArgs, clients};
pub use notices::check_notices;
pub use publish::{PublishArgs, publish};
pub use release::{DistArgs, dist};
