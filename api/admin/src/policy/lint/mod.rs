//! Lints a tenant's policy. A contradiction is reported only if it is proven. Start at `check.rs`.

mod arguments;
mod check;
mod conditions;
mod known;
mod patterns;
mod request;
mod roles;
mod rules;

pub(crate) use check::Lint;
pub(crate) use request::lint;
