//! An initialized connection, and the requests on it. Start at `state.rs`.

mod affinity;
mod health;
mod held;
mod launch;
mod lists;
mod state;
mod task;

pub use affinity::Affinity;
pub use held::Received;
pub use lists::fetch;
pub use state::Connection;
pub use task::{Reconnect, outlives_session};
