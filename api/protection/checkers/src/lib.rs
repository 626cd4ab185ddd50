//! The protocols of external checkers: Presidio's analyzer, and the gateway's own webhook.
//!
//! It builds requests and turns responses into findings and changes. It opens no connection and reads no clock: the
//! gateway sends the requests and enforces their timeouts. Start at [`Check`].

mod check;
mod error;
mod presidio;
mod webhook;

pub use check::{Check, Checked, Subject, record_failure, record_gap};
pub use error::CheckError;
pub use presidio::{SupportGap, support_request};
