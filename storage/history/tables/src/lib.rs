//! The tables that SQL queries read: their columns, how records become rows, and the messages between a node and the
//! process that runs a query.
//!
//! This crate contains no SQL engine, does no I/O and authorizes nothing. Start at `schema.rs`. `batch.rs` is the
//! columnar form of rows, and `costs/` keeps cost records in that form so that queries need not decode them again.
//! `trail/` does the same for audit events.

mod audit_log;
mod batch;
mod calls;
pub mod costs;
mod delivered_tokens;
mod dictionary;
mod directory;
mod findings;
pub mod protocol;
mod schema;
pub mod trail;
mod value;
mod vector;

pub use audit_log::CONTEXT_PERMISSION;
pub use audit_log::{AUDIT_LOG, AuditRow};
pub use batch::{Batch, BatchBuilder, Malformed, NULL, Vector, VectorBuilder};
pub use calls::{CALLS, CallRow, Completion, USER_ACCESS_SUMMARY};
pub use costs::COST_RECORDS;
pub use delivered_tokens::{DELIVERED_TOKENS, DeliveredRow};
pub use dictionary::Dictionary;
pub use directory::{GRANTS, PRINCIPALS, UPSTREAMS};
pub use findings::{FINDINGS, FindingRow};
pub use schema::{Column, MONEY_DIGITS, MONEY_SCALE, Row, TABLES, TIME_COLUMN, Table, Type, table};
pub use value::Value;
