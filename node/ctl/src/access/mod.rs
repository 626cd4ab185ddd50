//! Access control: `ctl role`, `grant`, `deny` and `restriction`, and the conditions that they share.

mod call_conditions;
pub(crate) mod conditions;
pub(crate) mod deny;
pub(crate) mod grant;
pub(crate) mod restriction;
pub(crate) mod role;
