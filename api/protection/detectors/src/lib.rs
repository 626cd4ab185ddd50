//! Finds secrets, personal data and a tenant's own patterns in text, and masks them.
//!
//! It does no I/O and decides nothing: a match is a kind and a byte range, never a copy of the value. Start at
//! [`DetectorSet`]. The built-in patterns are in `formats`. [`Redactor`] removes the secrets that the gateway itself sends.

mod budgeted;
mod clean_names;
mod connection_strings;
mod cost;
mod error;
mod formats;
mod mask;
mod matches;
mod numbers;
mod passes;
mod pattern_filter;
mod patterns;
mod prefix_filter;
mod redactor;
mod search;
mod set;
mod simulation;
mod supplied;
mod upstream_secrets;

pub use budgeted::{BudgetedRegex, NOT_CHECKED, RegexError};
pub use cost::compile_cost;
pub use error::CompileError;
pub use mask::{mask, placeholder};
pub use matches::{Found, Match};
pub use pattern_filter::{Candidates, PatternFilter};
pub use patterns::Pattern;
pub use redactor::Redactor;
pub use search::JointSearch;
pub use set::DetectorSet;
pub use upstream_secrets::unsearched_settings;
