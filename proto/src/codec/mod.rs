//! Encodes and decodes domain values: entries of the log, stored rows, outcomes, batches, and the records of the model.
//!
//! Encoding cannot fail, and equal values give equal bytes on every node. Decoding any input gives a value or a
//! [`DecodeError`]. It never panics, and needs no more memory than the length of the input justifies. It refuses only
//! bytes that no domain value encodes to, and sizes above the bounds of `limits`, which a proposer checks before it
//! proposes. No other rules are checked here: a rule that changed later would make accepted entries unreadable.

mod activity;
mod alert_evaluation;
mod approval;
mod archive_key;
mod audit_read;
mod calls;
mod clock;
mod command;
mod controls;
mod corrections;
mod cost;
mod data_protection;
mod entry;
mod epoch;
mod error;
mod fields;
mod flow;
mod form;
mod framework;
mod group;
mod homes;
mod ledger;
mod login;
mod messages;
mod model;
mod network;
mod outcome;
mod parts;
mod people;
mod plain;
mod record;
mod rejection;
mod retention;
mod reviews;
mod row;
mod schedule;
mod singleton_job;
mod statements;
mod subject;
mod tokens;
mod upstreams;
mod wire;

pub use activity::{decode_records, encode_records};
pub use entry::{append_origin, decode_entry, encode_batch_entry, encode_command, encode_entry};
pub use error::{DecodeError, Problem};
pub use outcome::{decode_outcome, encode_outcome};
pub use plain::{HIDDEN_SECRET, write_plain};
pub use record::encode_change;
pub use row::{decode_row, encode_row};
pub use subject::{read_erased, write_erased};
