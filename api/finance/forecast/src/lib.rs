//! Forecasts of costs and budgets, and the detection of spikes, from a tenant's daily totals.
//!
//! Everything is integer arithmetic on whole UTC days. This crate does no I/O and reads no clock: totals come from an
//! [`only1mcp_totals::Source`], and the time from the state.
//!
//! Start at `profile.rs`, the model of a usual week. `history.rs` reads the days behind it, `costs.rs` and `budgets.rs`
//! make forecasts from it, and `spike.rs` compares today with those days.
#![deny(clippy::float_arithmetic)]

mod budgets;
mod costs;
mod history;
mod profile;
mod spike;

pub use budgets::{BudgetForecast, forecast_budgets};
pub use costs::{CostForecast, forecast_costs};
pub use history::History;
pub use profile::{Estimate, Method, Profile};
pub use spike::{Baseline, Cause, Spike, SpikeRule, Threshold};
