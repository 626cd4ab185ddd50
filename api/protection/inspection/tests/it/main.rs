//! Tests of inspection rules on JSON values, in one binary so that it links once.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod cached;
mod cost;
mod exemptions;
mod fuzz;
mod labels;
mod patterns;
mod placeholders;
mod recorded;
mod rules;
mod schema_patterns;
mod schemas;
