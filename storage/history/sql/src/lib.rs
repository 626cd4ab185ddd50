//! The SQL engine, Apache DataFusion, as the process that runs one query uses it.
//!
//! The engine has no keys, files or sockets. It asks its node for the rows of each table, and the node decides what it
//! may read. Start at `query.rs`. `statement.rs` accepts only a SELECT, `table.rs` fetches rows, and `summaries.rs` lets
//! aggregations over costs read sums in place of records.

mod arithmetic;
mod arrays;
mod cells;
mod channel;
mod conditions;
mod json;
mod json_agg;
mod query;
mod session;
mod statement;
mod sum;
mod summaries;
mod table;

pub use query::run;
