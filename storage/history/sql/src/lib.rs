//! The SQL engine, as the process that runs one query uses it. A query gets PostgreSQL's answer or an error.
//!
//! The engine has no keys, files or sockets. It asks its node for the rows of each table, and the node decides what it
//! may read. Start at `query.rs`. `statement.rs` accepts only a SELECT, and `planner` turns it into a plan of `functions`
//! and `values`, which Apache DataFusion optimizes and runs. `table.rs` fetches rows, and `summaries.rs` lets
//! aggregations over costs read sums in place of records.

mod arrays;
mod cells;
mod channel;
mod conditions;
mod errors;
mod functions;
mod planner;
mod prefetch;
mod query;
mod session;
mod statement;
mod summaries;
mod table;
mod values;
mod warm_up;

pub use query::run;
pub use warm_up::warm_up;
