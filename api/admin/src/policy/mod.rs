//! The Policy service: shows the effect of a policy or a change before it is applied. It writes nothing, and all
//! decisions come from the evaluator. Start at `decided.rs` (decisions with unknown facts), then `rehearse.rs`.

pub(crate) mod cases;
pub(crate) mod checkers;
mod decided;
mod impact;
mod inspected;
mod limited;
pub(crate) mod lint;
pub(crate) mod lint_request;
pub(crate) mod node;
pub(crate) mod observed;
mod port;
mod recorded;
pub(crate) mod rehearse;
mod replay;
mod scan;
mod shared;
pub(crate) mod tenant_records;
pub(crate) mod warnings;
pub(crate) mod write_warnings;
