//! Applies log entries to the replicated state. Nothing else changes it.
//!
//! All code here is deterministic: it uses no clock, randomness, file, socket or unordered map. Its results are hashed
//! into the audit chain, so they never change for a released feature level. Start at `dispatch.rs`: it takes one entry
//! and returns an outcome, rows, effects and audit events.

#![deny(clippy::float_arithmetic)]

mod activity;
mod activity_event;
mod approvals;
mod archive_key;
mod audit;
mod authority;
mod backup;
mod call_conditions;
mod change;
mod clock;
mod clock_adjustment;
mod clock_redating;
mod clock_rewind;
mod cluster;
mod corrections;
mod cost;
mod cost_retention;
mod data_event;
mod delivered_tokens;
mod describe;
mod dispatch;
mod earlier_usage;
mod epoch;
mod escalation;
mod event_text;
mod force_close;
mod grant_usage;
mod homes;
mod import;
mod json;
mod key_event;
mod kinds;
mod ledger;
mod ledger_defect;
mod member;
mod memory;
mod open_calls;
mod operator_limits;
mod past;
mod people;
mod purge;
mod recheck;
mod records;
mod retention;
mod reviews;
mod session;
mod singleton_job;
mod stops;
mod storage;
mod subject;
mod unlinked;
mod validate;

pub use approvals::offer_for;
pub use audit::{change_statement, statement};
pub use authority::{Required, required, required_for_change};
pub use cost_retention::ensure_cost_record_kept;
pub use dispatch::Apply;
pub use epoch::first_node_of_next_epoch;
pub use escalation::credentials::{check_address_change, check_inviter, check_key_reach};
pub use escalation::entitlement::limits_to_keep;
pub use escalation::offers::check_usable;
pub use escalation::rotation::successor_expiry_max;
pub use kinds::alert::check_for_replay;
pub use kinds::upstream::header_values;
pub use records::{KindSummary, dry_run, first_level_of, kind_summaries, since_level, would_sweep};
pub use unlinked::{HashedEvent, Unlinked, UnlinkedEvent};
