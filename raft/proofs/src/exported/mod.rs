//! Exported audit files: one JSON line per record, verified without any server.
//!
//! `format.rs` defines the file. `read.rs` reads it, and `item.rs` checks each line by itself. `verify.rs` passes the
//! lines in order to `checks.rs`, which uses `signed.rs` (signatures), `exporter.rs` (trust in the exporter's key) and
//! `expired.rs` (dropped payloads).

mod checks;
mod error;
mod events;
mod expired;
mod exporter;
mod format;
mod item;
mod read;
mod report;
mod signed;
mod verify;

pub use error::ExportError;
pub use events::{Events, ExportedEvent};
pub use format::{Expired, ExportSigned, FORMAT, Head, Header, Line, Trailer, readable};
pub use read::ExportReadError;
pub use report::{Report, VerifyOptions};
pub use verify::{Verification, verify};

#[cfg(test)]
mod epoch_tests;
#[cfg(test)]
mod expired_tests;
#[cfg(test)]
mod forged_tests;
#[cfg(test)]
mod tests;
