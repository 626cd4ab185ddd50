//! Turns the syntax tree into a logical plan, with PostgreSQL's rules for names and types.
//!
//! DataFusion's own SQL planner has other rules, and ignores some clauses. This one refuses what it does not know.
//! Computed columns get generated names, so the names in a query never reach DataFusion. Start at `query.rs`.

mod calls;
mod casts;
mod correlation;
mod expressions;
mod from;
mod grouping;
mod operators;
mod output;
mod query;
mod relation;
mod scope;
mod select;
mod set_returning;
mod sets;
mod subqueries;
mod windows;
mod zones;

pub(crate) use correlation::explain;
pub(crate) use output::plan;
