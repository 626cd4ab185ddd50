//! `dist`: makes the packages of a release. The same commit and the same tools give the same bytes.
//!
//! Start reading at `release.rs`. Archives are written by GNU tar, gzip and dpkg-deb, so this needs Debian or a relative.

mod advisories;
mod compile;
mod crates;
mod deb;
mod image;
mod notices;
mod payload;
mod pgo;
#[cfg(test)]
mod profile_tests;
mod release;
pub mod runtime;
mod sbom;
mod signature;
mod tree;

pub use notices::check_notices;
pub use release::{DistArgs, dist};
