//! Chargeback: turns a month's cost records into one statement for each cost center.
//!
//! A month covers the records that were posted in it, and the corrections of its calls until it is closed. Later
//! corrections fall into a later month. Equal records and terms give equal statements on every node.
//!
//! This crate does no I/O, reads no clock and renders nothing. Start at `closing.rs`. `terms.rs` decides whether and how
//! a month can be closed, `tally.rs` adds up its records, `amounts.rs` converts and rounds, and `statement.rs` is the
//! stored form. `waiver.rs` finds the records that are not billed. `provider.rs` adds up the same records as a provider bills them.

mod amounts;
mod closing;
mod error;
mod groups;
mod month;
mod previews;
mod provider;
mod statement;
mod tally;
mod terms;
mod usage;
mod waiver;

pub use closing::Closing;
pub use error::ChargebackError;
pub use groups::StatementGroup;
pub use month::Month;
pub use previews::PreviewCache;
pub use provider::{ModelUsage, usage_by_model};
pub use statement::{Item, Line, LineKind, STATEMENT_FORMAT, Statement, StatementShare, sum_shares};
pub use tally::Tally;
pub use terms::{Purpose, Terms, next_open_month, zone_of};
pub use usage::{Progress, Usage};
pub use waiver::AuditSource;
