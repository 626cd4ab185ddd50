//! Decides who may do what. The same evaluator serves calls and lists. It is pure: policy and context in, decision out.
//!
//! Start at `evaluate.rs`; `compiled.rs` is the index it reads; `explain.rs` says why in words.

mod alternatives;
mod changes;
mod compiled;
mod evaluate;
mod explain;
mod found;
mod guard;
mod index;
mod items;
mod path_filter;
mod permissions;
mod reason;
mod remedy;
mod request;
mod roles;
mod rules;
mod scan;
mod tenant;

pub use compiled::CompiledPolicy;
pub use explain::{Explanation, PathReport, explain};
pub use found::Found;
pub use items::{split_item, upstream_in};
pub use reason::Reason;
pub use request::{Action, Context, Decision, Denial, Evidence, Request, RolePath};
pub use tenant::CompiledTenant;
