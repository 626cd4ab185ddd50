//! Prints the progress of provisioning, and formats nested errors.

use std::io::Write as _;

use anyhow::anyhow;
use tonic::Status;

use crate::error::code;

/// A terminal that was closed must not keep hooks from being undone.
pub(super) fn report_progress(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

/// Returns a failure with its causes, or with the server's code.
pub(super) fn why(failure: &anyhow::Error) -> String {
    match failure.downcast_ref::<Status>() {
        Some(status) => format!("{} ({})", status.message(), code(status)),
        None => format!("{failure:#}"),
    }
}

/// Of a server's error, `context` would be dropped when it is printed.
pub(super) fn within(place: &str, failure: &anyhow::Error) -> anyhow::Error {
    anyhow!("{place}: {}", why(failure))
}
