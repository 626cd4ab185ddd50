//! The Approvals service. `visibility.rs` decides who may see an approval, `read.rs` returns it, `decide.rs` decides
//! and withdraws it, and `ask.rs` requests one for a role or a tool. The evaluator checks the request's context here;
//! `apply` repeats the checks that depend only on the state.

pub(crate) mod ask;
pub(crate) mod decide;
mod describe;
pub(crate) mod read;
mod visibility;
