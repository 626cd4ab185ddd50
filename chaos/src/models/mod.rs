//! Model calls in a world: agents call the real proxy on every node, and a simulated provider keeps its own bills.

mod agents;
mod answers;
mod clients;
mod gateway;
pub mod log;
mod provider;
pub mod records;
mod watched_port;

pub use agents::{SPENDERS, start_agents};
pub use clients::Revoked;
pub use watched_port::ModelBug;
