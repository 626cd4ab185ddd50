//! The lifecycle of an approval: `ask.rs` creates it, `decide.rs` approves or denies it, `grants.rs` grants temporary
//! access, and `expiry.rs` consumes or expires it. Nodes check the actor's request context; only the state is checked
//! here.

mod ask;
mod decide;
mod dependencies;
mod expiry;
pub(crate) mod grants;
mod increase;
mod step;

pub use ask::offer_for;
pub(super) use dependencies::Dependencies;
pub(super) use expiry::{are_open, expire_due, use_up};
pub(super) use grants::{remove_requested_texts, remove_unused_role};
pub(super) use step::take_step;
