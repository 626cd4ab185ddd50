//! Command output: progress on standard error, results on standard output.

use std::fmt::Display;
use std::process::ExitCode;

/// Prints a line about progress.
pub fn progress(text: impl Display) {
    eprintln!("{text}");
}

/// Prints an error with all its causes, and returns the exit code of a failure.
pub fn failure(error: &anyhow::Error) -> ExitCode {
    eprintln!("error: {error}");
    for cause in error.chain().skip(1) {
        eprintln!("  because: {cause}");
    }
    ExitCode::FAILURE
}
