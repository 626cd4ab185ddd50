//! Lints a tenant's policy. A contradiction is reported only if it is proven. Start at `check.rs`.

mod arguments;
mod check;
mod checkers;
mod conditions;
mod known;
mod patterns;
mod request;
mod roles;
mod rules;
mod schemas;
mod secrets;

pub(crate) use check::Lint;
pub(crate) use checkers::{checker_warnings, checkers_of_change};
pub(crate) use request::lint;
