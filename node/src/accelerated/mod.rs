//! A node in this process, on a clock that its caller moves. It writes months of history in seconds, into a data
//! directory that `serve` continues. `dev --sample-data` and the simulated company of `chaos/company` use it.
//!
//! Enforcement, consensus, `apply`, encryption and the stores are real. The node listens on no port: commands enter at
//! consensus (`commands.rs`), and calls at the enforcer (`call.rs`). Start at `node.rs`.

mod call;
mod clock;
mod commands;
mod network;
mod node;

pub use call::Call;
pub use clock::Clock;
pub use commands::Account;
pub use network::Network;
pub use node::{Environment, Node, deadline};
