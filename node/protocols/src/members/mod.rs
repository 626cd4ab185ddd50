//! Membership operations: bootstrap, join, leave, leadership transfer, timing changes, raising old clusters,
//! and recalls of allowances.

pub mod feature_level;
pub mod first_entry;
pub mod form;
pub mod identity;
pub mod join;
pub mod leadership;
pub mod leave;
pub mod node_record;
pub mod own;
pub mod raise;
pub mod recall;
pub mod timing_change;
