//! Shares what `npx` and `uv` have installed for an upstream with the home directories of its users.
//!
//! The installation stays read-only for them, so that no user's process can change another's code. A launcher needs to
//! write its bookkeeping, and some servers keep their data beside their own code, so those files are copied. The
//! dependencies, which take the space, are linked. A launcher that does not accept this installs the server again.

mod data;
mod mirror;
mod npx;
#[cfg(test)]
mod tests;

pub(crate) use data::has_other_files;
pub(crate) use mirror::{are_installed, share};
