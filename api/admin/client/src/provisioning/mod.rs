//! The parts of provisioning a tenant that need no local file, hook or mail server. Start at `recipe.rs`.

mod addresses;
mod contents;
mod existing;
mod isolation;
pub mod quotas;
mod recipe;

pub use addresses::{mail_address, node_address, origin};
pub use contents::{administrator_records, monitoring_records};
pub use existing::{ExistingTenant, find, find_tenant, progress_note, run_source};
pub use isolation::{Isolation, check_nodes, mode};
pub use recipe::{Action, Recipe, Template, check_name, timeout_ms};
