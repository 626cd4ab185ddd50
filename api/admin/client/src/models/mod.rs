//! Sets up model providers: their records, the discovery of their models, and the settings of clients.

mod cloud;
mod connect;
mod health;
mod names;
mod provider;
mod setup;
mod sync;

pub use cloud::CloudSetup;
pub use connect::ModelClient;
pub use health::model_health;
pub use provider::{ModelRow, Provider};
pub use setup::{SetupError, new_provider, parse_model};
pub use sync::{Comparison, SyncOptions, Synced};
