//! The tables that SQL queries read: their columns, how records become rows, and the messages between a node and the
//! process that runs a query.
//!
//! This crate contains no SQL engine, does no I/O and authorizes nothing. Start at `schema.rs`. `batch.rs` is the
//! columnar form of rows, and `costs/` keeps cost records in that form so that queries need not decode them again.

mod audit_log;
mod batch;
mod calls;
pub mod costs;
mod delivered_tokens;
mod directory;
mod findings;
pub mod protocol;
mod schema;
mod value;

pub use audit_log::CONTEXT_PERMISSION;
pub use audit_log::{AUDIT_LOG, AuditRow};
pub use batch::{Batch, BatchBuilder, Malformed, Vector};
pub use calls::{CALLS, CallRow, Completion, USER_ACCESS_SUMMARY};
pub use costs::COST_RECORDS;
pub use delivered_tokens::{DELIVERED_TOKENS, DeliveredRow};
pub use directory::{GRANTS, PRINCIPALS, UPSTREAMS};
pub use findings::{FINDINGS, FindingRow};
pub use schema::{Column, MONEY_DIGITS, MONEY_SCALE, Row, TABLES, TIME_COLUMN, Table, Type, table};
pub use value::Value;
