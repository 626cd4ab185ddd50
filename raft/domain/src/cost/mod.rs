//! Cost records: one for each call that had a price, one for each amount that was posted without a call, and one for
//! each correction. Nothing else changes what is posted on an account of money or tokens, so the records add up to the
//! ledger.
//!
//! `attributed.rs` is the cost of a call as its node computed it, `owner.rs` who pays for it, `record.rs` the record
//! that `apply` writes, and `month.rs` the usage of each tenant in a month, which price tiers need.

mod adjustment;
mod attributed;
mod basis;
mod groups;
mod month;
mod owner;
mod parts;
mod record;

pub use adjustment::{Adjustment, AdjustmentKind, ChargeChange, CorrectCosts, Correction};
pub use attributed::{Cost, CostSource, PricedLine, RequestParts};
pub use basis::CostBasis;
pub use groups::matches_group;
pub(crate) use month::provider_scope;
pub use month::{MonthUsage, UsageKey, UsedBefore};
pub use owner::{CostOwner, Spender};
pub use parts::{parts_between, scaled_parts};
pub use record::{CostCharge, CostKind, CostPosition, CostRecord};
