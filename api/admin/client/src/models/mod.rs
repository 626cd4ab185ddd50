//! Sets up model providers: their records, and the discovery of their models.

mod cloud;
mod health;
mod provider;
mod setup;
mod sync;

pub use cloud::CloudSetup;
pub use health::model_health;
pub use provider::{ModelRow, Provider};
pub use setup::{SetupError, new_provider, parse_model};
pub use sync::{Comparison, SyncOptions, Synced};
