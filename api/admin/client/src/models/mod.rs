//! Sets up model providers: their records, the discovery of their models, and the settings of clients.

mod connect;
mod provider;
mod sync;

pub use connect::ModelClient;
pub use provider::{ModelRow, Provider, new_provider};
pub use sync::{Comparison, SyncOptions, Synced};
