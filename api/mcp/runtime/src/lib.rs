//! What all layers of the MCP gateway run with: its bounds, its tasks and shutdown, and the way to other nodes.
//!
//! It knows nothing of MCP messages. Start at `config.rs`.

mod config;
mod lifecycle;
pub mod peer_rpc;
mod placement;
mod random;

pub use config::{Collector, Config, PAGES_MAX, SUBSCRIPTIONS_MAX, ms};
pub use lifecycle::Lifecycle;
pub use placement::Placement;
pub use random::random;
