//! Applies log entries to the state. Nothing else changes it. Start at `dispatch.rs`: it takes one entry and returns an
//! outcome, rows, effects and audit events.

mod activity;
mod activity_event;
mod approvals;
mod audit;
mod authority;
mod call_conditions;
mod change;
mod clock;
mod cluster;
mod cost;
mod cost_retention;
mod describe;
mod dispatch;
mod epoch;
mod force_close;
mod holdings;
mod json;
mod key_event;
mod kinds;
mod ledger;
mod ledger_defect;
mod member;
mod memory;
mod open_calls;
mod past;
mod people;
mod recheck;
mod records;
mod retention;
mod rows;
mod session;
mod singleton_job;
mod storage;
mod store;
mod subject;
mod validate;

pub use approvals::CallRule;
pub use audit::{change_statement, statement};
pub use authority::{Required, required, required_for_change};
pub use epoch::first_node_of_next_epoch;
pub use holdings::Holdings;
pub use kinds::upstream::header_values;
pub use people::own_key::{OwnKeyRefusal, OwnKeyTerms};
pub use records::{KindSummary, NamedRecords, RecordUsage};
pub use rows::StateHasher;
