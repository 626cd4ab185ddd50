//! The warnings of every configuration write: calls that it stops, and records that it leaves without effect. They never
//! prevent a write, and never repeat what was already wrong before it.
//!
//! Start at `review.rs`. `reach.rs` chooses the calls to try, and `outages.rs` tries them before and after the change.

mod budgets;
mod gained_denies;
mod kept_stops;
mod lifted_rules;
mod lost_roles;
mod outages;
mod overridden_prices;
mod reach;
mod review;
mod second_factors;
mod uncounted;
mod unpriced;
mod wording;

pub use budgets::{EarlierSpend, starts_counting};
pub(crate) use outages::follows_access;
pub use review::{Author, ChangeWarnings, NOT_CHECKED, Review, WARNINGS_MAX};
