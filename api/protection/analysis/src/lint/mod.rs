//! Lints a tenant's policy. A contradiction is reported only if it is proven. Start at `check.rs`.

mod arguments;
mod change;
mod check;
mod checkers;
mod conditions;
mod item_list;
mod known;
mod missing;
mod patterns;
mod references;
mod roles;
mod rules;
mod schemas;
mod secrets;

pub(crate) use change::RecordEdit;
pub use check::{Code, Lint, Warning};
pub use checkers::{CheckerUse, checkers_of_change};
pub(crate) use item_list::item_list;
pub use known::KnownTargets;
pub(crate) use missing::model_base_name;
pub use patterns::RULE_COST_BYTES_MAX;
