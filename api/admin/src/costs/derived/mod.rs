//! Cost totals and the columns of `cost_records` as kinds of derived data. A unit is one day of one tenant.
//!
//! Both have the life cycle of `kind.rs`; `sets.rs` has what differs. `tenant.rs` knows which days need work.
//! Requests do not depend on any of this: they build what they lack.

mod kind;
mod sets;
mod source;
mod tenant;

pub use sets::{maintain_cost_columns, maintain_cost_totals};
