//! Membership operations: bootstrap, join, leave, leadership transfer, and request forwarding.

pub mod feature_level;
pub mod first_entry;
pub mod form;
pub mod identity;
pub mod join;
pub mod leadership;
pub mod leave;
pub mod log_damage;
pub mod node_record;
pub mod own;
pub mod peer_port;
pub mod recall;
pub mod timing_change;
