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

pub(super) use change::RecordEdit;
pub(crate) use check::{Code, Lint};
pub(crate) use checkers::{CheckerUse, checkers_of_change};
pub(super) use item_list::item_list;
pub(super) use known::KnownTargets;
pub(super) use missing::model_base_name;
pub(crate) use patterns::RULE_COST_BYTES_MAX;
