//! Sets up model providers: their records, the discovery of their models, and the settings of clients.

mod connect;
mod names;
mod provider;
mod setup;
mod sync;

pub use connect::ModelClient;
pub use provider::{ModelRow, Provider};
pub use setup::{SetupError, new_provider, parse_model};
pub use sync::{Comparison, SyncOptions, Synced};
