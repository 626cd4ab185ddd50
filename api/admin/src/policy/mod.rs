//! The handlers of the Policy service, which shows the effect of a policy or a change before it is applied, and the
//! warnings of writes. They write nothing. The analysis itself is in `only1mcp-analysis`.

pub(crate) mod cases;
pub(crate) mod checkers;
pub(crate) mod lint;
pub(crate) mod observed;
mod port;
pub(crate) mod rehearse;
mod scan;
mod shared;
pub(crate) mod warnings;
