//! Asks identity providers whether people are still entitled. `job.rs` decides when, and `check.rs` asks.

mod check;
mod job;

pub use self::check::Leases;
pub(crate) use self::check::secrets_of;
pub use self::job::{LeaseWarning, SendWarning};
