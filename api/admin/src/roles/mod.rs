//! The Roles service: roles, grants, tool restrictions and denies.

pub(crate) mod definitions;
pub(crate) mod grants;
pub(crate) mod rules;
