//! The Sql service: runs one SELECT in a process of its own, and supplies it with the rows that the caller may read.
//!
//! Start at `query.rs`, which other services can use too. `access.rs` authorizes and audits each scan, and `source.rs`
//! reads the tables. The engine is behind the port in `port.rs`.

mod access;
mod costs;
mod error;
mod events;
pub(crate) mod handlers;
mod port;
mod query;
mod slots;
mod source;
mod table_reader;
mod trail;

pub use error::SqlError;
pub use port::{EngineExit, EngineProcess, SqlPort};
pub(crate) use query::{Query, RunningQuery};
pub use slots::SqlSlots;
pub(crate) use table_reader::TableReader;
