//! The Policy service: shows the effect of a policy or a change before it is applied. It writes nothing, and all
//! decisions come from the evaluator. Start at `decided.rs` (decisions with unknown facts), then `rehearse.rs`.

pub(crate) mod cases;
mod decided;
mod impact;
mod inspected;
mod limited;
pub(crate) mod lint;
pub(crate) mod observed;
mod recorded;
pub(crate) mod rehearse;
mod scan;
mod shared;
mod tenant_records;
pub(crate) mod warnings;

pub(crate) use lint::{checker_warnings, checkers_of_change};
