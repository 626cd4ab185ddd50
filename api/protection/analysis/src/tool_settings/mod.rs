//! The settings of tools and models, one by one rather than by record. The finders read them. `plan.rs` turns a change
//! into ordinary records, and checks with the evaluator that they have the intended effect.

mod access;
mod approval;
mod callers;
mod draft;
mod error;
mod evaluator;
mod groups;
mod plan;
mod price;
mod rules;
mod safeguards;
mod scope;
mod status;

pub use callers::CallerFinder;
pub use draft::Plan;
pub use error::SettingsError;
pub use evaluator::{Evaluator, Simulation};
pub use plan::plan_change;
pub use price::{ToolPrice, price_in_force};
pub use rules::{Rule, RuleFinder, ToolRules};
pub use scope::{Scope, Tool};
pub use status::{STATUSES, StatusFinder};
