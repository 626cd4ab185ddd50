//! Maintains the policy history, so that decisions can be evaluated as of a past time. `keep.rs` records versions, and
//! `erase.rs` removes people from them.

mod erase;
mod keep;

pub(super) use self::keep::{Before, forget, keep, redate};
