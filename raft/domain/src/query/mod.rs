//! Read-only questions about the state, which both `apply` and the layers above ask. Most are methods of `State`.

pub mod addresses;
pub mod administrators;
pub mod approvals;
pub mod clock;
pub mod costs;
pub mod grant_usage;
pub mod holdings;
pub mod keys;
pub mod leaks;
mod legal_holds;
mod logins;
mod members;
pub mod model_names;
mod retention;
pub mod reviews;
