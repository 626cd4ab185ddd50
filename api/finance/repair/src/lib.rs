//! Refunds, reprices, reassigns and restores cost records in bulk, and gives unpriced calls their first price. A repair
//! computes what each record should charge and plans the difference from what it does, so repeating it is safe.
//!
//! This crate does no I/O and reads no clock: records come from a [`RepairSource`], and the caller proposes the
//! corrections. Start at `plan.rs`.

mod balance;
mod counted;
mod difference;
mod first_price;
mod pace;
mod plan;
mod reprice;
mod source;
mod summary;
mod unpriced;

pub use balance::{Balance, Corrections, Prices, RecordKey, key_of};
pub use counted::{charged_tokens, opening_period};
pub use difference::Difference;
pub use pace::Pace;
pub use plan::{OwnerOf, Planned, Planner, Repair};
pub use source::{PeriodTooLong, RepairSource};
pub use summary::{Skip, Summary};
pub use unpriced::Counted;
