//! The functions, operators and casts that a query may use. What is not listed here is refused.
//!
//! `catalog.rs` chooses among the overloads in `numbers.rs`, `texts.rs`, `dates.rs` and `json.rs`. Most compute one row
//! at a time (`scalar.rs`). DataFusion's own are used only where they agree with PostgreSQL.

pub(crate) mod aggregates;
pub(crate) mod arrays;
pub(crate) mod casts;
mod catalog;
mod collect;
pub(crate) mod conditional;
mod date_format;
mod date_parts;
mod dates;
mod json;
mod number_format;
mod numbers;
pub(crate) mod patterns;
mod percentile;
mod regexp;
pub(crate) mod scalar;
pub(crate) mod set_returning;
mod special;
mod statistics;
mod sum;
mod texts;
mod typed;

pub(crate) use special::call;
pub(crate) use typed::Typed;
