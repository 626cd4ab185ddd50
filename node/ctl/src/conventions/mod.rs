//! What all commands have in common: verbs, time flags, the default tenant, and the layout of the help.
//!
//! Start at `tree.rs`, which applies the conventions to the definition of each command.

pub(crate) mod default_tenant;
mod headings;
mod invocation;
pub(crate) mod time;
mod tree;
pub(crate) mod verbs;

pub(crate) use invocation::Invocation;
pub(crate) use tree::Lazy;
