//! One session at its home node, and the slots that hold its upstream connections. Start at `state.rs`.

mod backoff;
mod idle_timeout;
mod leases;
mod listeners;
mod listings;
mod rotation;
mod slot;
mod state;
mod stateful;

pub use idle_timeout::IdleTimeout;
pub(crate) use leases::Lease;
pub use listeners::tagged;
pub(crate) use listings::{Fetched, Listing, Recovery};
pub use slot::{ActiveCall, Slot};
pub(crate) use state::ServerRequest;
pub use state::{SERVER_REQUESTS_MAX, Session};
