//! Queries about [`crate::model::Group`] records. Start at `membership.rs`.
//!
//! A group's role holds what it gives, so the evaluator sees only grants. Its members are those who are granted that role,
//! and those whom its provider reports. Budgets and attributions are bound to a group when they are written.

pub(crate) mod index;
mod mapping;
mod membership;
mod migration;
mod naming;
mod recorded;

pub use naming::slug;
pub use recorded::{CallGroups, GroupResolver};
