//! Exported audit files: one JSON line per record, verified without any server.
//!
//! `format.rs` defines the file, `read.rs` reads it, and `verify.rs` checks it with the help of `signed.rs`
//! (signatures) and `expired.rs` (dropped payloads).

mod expired;
mod format;
mod read;
mod signed;
mod verify;

pub use format::{Expired, ExportSigned, FORMAT, Head, Header, Line, Trailer, readable};
pub use read::{ExportReadError, Reader};
pub use verify::{ExportError, Report, VerifyOptions, verify};

#[cfg(test)]
mod epoch_tests;
#[cfg(test)]
mod expired_tests;
#[cfg(test)]
mod forged_tests;
#[cfg(test)]
mod tests;
